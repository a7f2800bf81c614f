package es

import "time"

// SetSample makes listings use these sorted names as their sample, until ExpireSample is called.
func (c *Client) SetSample(names ...string) {
	c.sample.names = names
	c.sample.checkedAt = time.Now().Add(time.Hour)
}

// ExpireSample makes the next listing check whether the sample is stale.
func (c *Client) ExpireSample() {
	c.sample.checkedAt = time.Time{}
}
