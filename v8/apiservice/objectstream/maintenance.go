package objectstream

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"gostore/common/httpd"
	"gostore/common/peer"
)

// maxNames limits the length of a reply, in bytes. A list of 10,000 shard names fits.
const maxNames = 1 << 20

// Clock returns the current time of a data service. Pass it to Remove.
func (c *Client) Clock(ctx context.Context, address string) (string, error) {
	clock, _, err := c.maintain(ctx, http.MethodGet, address, "clock", peer.StallTimeout)
	return clock, err
}

// Date returns what the wall clock of a data service says. net/http puts that into every response.
func (c *Client) Date(ctx context.Context, address string) (time.Time, error) {
	_, header, err := c.maintain(ctx, http.MethodGet, address, "clock", peer.StallTimeout)
	if err != nil {
		return time.Time{}, err
	}
	return http.ParseTime(header.Get("Date"))
}

// List returns up to n shard names of a data service, sorted, starting after the given one.
func (c *Client) List(ctx context.Context, address, after string, n int) ([]string, error) {
	query := fmt.Sprintf("?after=%s&n=%d", after, n)
	names, _, err := c.maintain(ctx, http.MethodGet, address, query, peer.StallTimeout)
	return strings.Fields(names), err
}

// Scrub tells a data service to verify a shard of about size bytes, at rate bytes per second. It returns how many
// bytes were read, and the shard's encoding, or "" if the shard is corrupt. The error wraps peer.ErrNotFound if there
// is no such shard.
func (c *Client) Scrub(ctx context.Context, address, name string, size, rate int64) (int64, string, error) {
	timeout := peer.TimeoutOf(size) + time.Duration(float64(size)/float64(rate)*float64(time.Second))
	_, header, err := c.maintain(ctx, http.MethodGet, address, fmt.Sprintf("%s?rate=%d", name, rate), timeout)
	if err != nil {
		return 0, "", err
	}
	read, err := strconv.ParseInt(header.Get("Bytes"), 10, 64)
	return read, header.Get("Encoding"), err
}

// Lease protects up to 1,000 shards from removal. A hash in hex stands for all shards of that blob. Lease returns the
// names of those that the data service holds, and for how long they are protected, or an error if it holds none.
func (c *Client) Lease(ctx context.Context, address string, wanted ...string) ([]string, time.Duration, error) {
	body := strings.NewReader(strings.Join(wanted, "\n"))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/maintenance/", body)
	if err != nil {
		return nil, 0, err
	}
	names, header, err := readAll(c.Do(request, peer.StallTimeout))
	age, malformed := time.ParseDuration(header.Get("Leased"))
	if err != nil || malformed != nil || names == "" {
		return nil, 0, cmp.Or(err, malformed, error(peer.ErrNotFound))
	}
	return strings.Fields(names), age, nil
}

// Remove deletes a shard permanently and returns how many bytes that frees. clock is the time, from Clock, when the
// caller decided to remove the shard. If the shard was in use then, the data service refuses; see IsInUse.
func (c *Client) Remove(ctx context.Context, address, name, clock, reason string) (int64, error) {
	query := url.Values{"decided": {clock}, "reason": {reason}}
	_, header, err := c.maintain(ctx, http.MethodDelete, address, name+"?"+query.Encode(), peer.StallTimeout)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(header.Get("Bytes"), 10, 64)
}

// IsInUse reports whether err means that a data service refused to remove a shard because it may be in use.
func IsInUse(err error) bool {
	var refusal *httpd.Error
	return errors.As(err, &refusal) && refusal.Status == http.StatusConflict
}

// maintain sends a request and returns the body and the header of the response.
func (c *Client) maintain(ctx context.Context, method, address, path string, timeout time.Duration) (
	string, http.Header, error) {
	return readAll(c.Ask(ctx, method, address, "maintenance/"+path, timeout))
}

func readAll(response *http.Response, err error) (string, http.Header, error) {
	if err != nil {
		return "", nil, err
	}
	defer response.Body.Close() // ignore the error: the body has been read by then
	text, err := io.ReadAll(io.LimitReader(response.Body, maxNames))
	return string(text), response.Header, err
}
