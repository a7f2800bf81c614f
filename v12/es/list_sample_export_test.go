package es

import "time"

// SetSample makes listings use these sorted names as their sample, until ExpireSample is called.
func (c *Client) SetSample(names ...string) {
	c.sample.names.Store(&names)
	c.sample.checkedAt = time.Now().Add(time.Hour)
}

// ExpireSample makes the next listing check whether the sample is stale.
func (c *Client) ExpireSample() {
	c.sample.checkedAt = time.Time{}
}

// HoldSample acts like an update of the sample that lasts until release is called.
func (c *Client) HoldSample() (release func()) {
	c.sample.mu.Lock()
	return c.sample.mu.Unlock
}
