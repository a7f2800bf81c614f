package objectstream

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/peer"
)

const (
	// maxNames limits the length of a reply, in bytes. The shard names of 1,000 blobs fit.
	maxNames = 1 << 20
	// listTimeout is how long a data service may take to read one partition.
	listTimeout = 20 * time.Second
)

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

// List returns the names of a data service's shards that sort after the given text, one per line, sorted. If the list
// is incomplete, reading it ends with an error. The caller must close it.
func (c *Client) List(ctx context.Context, address, after string) (io.ReadCloser, error) {
	response, err := c.Ask(ctx, http.MethodGet, address, "maintenance/?after="+after, listTimeout)
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

// Shards returns the numbers of the shards that a data service holds of a blob.
func (c *Client) Shards(ctx context.Context, address string, blob hash.Hash) ([]int, error) {
	var answer struct{ Shards []int }
	body, err := c.Locate(ctx, address, blob.Hex())
	err = cmp.Or(err, json.Unmarshal(body, &answer))
	return slices.DeleteFunc(answer.Shards, func(n int) bool { return n < 0 || n >= rs.Shards }), err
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

// MayRemove returns nil if the data service would remove a shard now: it is not in use, and the disk is writable.
func (c *Client) MayRemove(ctx context.Context, address, name string) error {
	_, _, err := c.maintain(ctx, http.MethodGet, address, name+"?removable", peer.StallTimeout)
	return err
}

// Counter returns the highest number that SetCounter has stored on a data service, or 0.
func (c *Client) Counter(ctx context.Context, address string) (int64, error) {
	text, _, err := readAll(c.Ask(ctx, http.MethodGet, address, "counter/", peer.StallTimeout))
	n, malformed := strconv.ParseInt(text, 10, 64)
	return n, cmp.Or(err, malformed)
}

// SetCounter stores a number durably on a data service, unless that has a higher one.
func (c *Client) SetCounter(ctx context.Context, address string, n int64) error {
	_, _, err := readAll(c.Ask(ctx, http.MethodPatch, address, fmt.Sprint("counter/?n=", n), peer.TimeoutOf(0)))
	return err
}

// Used returns the bytes in use on the disk of a data service.
func (c *Client) Used(ctx context.Context, address string) (int64, error) {
	text, _, err := readAll(c.Ask(ctx, http.MethodGet, address, "used/", peer.StallTimeout))
	n, malformed := strconv.ParseInt(text, 10, 64)
	return n, cmp.Or(err, malformed)
}

// Pointer decodes a data service's pointer to the journal into v. If it has none, v stays unchanged.
func (c *Client) Pointer(ctx context.Context, address string, v any) error {
	text, _, err := readAll(c.Ask(ctx, http.MethodGet, address, "pointer/", peer.StallTimeout))
	return cmp.Or(err, json.Unmarshal([]byte(text), v))
}

// SetPointer stores a pointer durably on a data service, unless the one that is there has the same or a higher number.
func (c *Client) SetPointer(ctx context.Context, address string, v any) error {
	body, malformed := json.Marshal(v)
	request, err := http.NewRequestWithContext(ctx, http.MethodPatch, "http://"+address+"/pointer/", bytes.NewReader(body))
	if err = cmp.Or(malformed, err); err == nil {
		_, _, err = readAll(c.Do(request, peer.TimeoutOf(0)))
	}
	return err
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

// Invite binds a data service to this store, unless it belongs to another one. It returns the ID of its STORE_ROOT.
func (c *Client) Invite(ctx context.Context, address string) (string, error) {
	response, err := c.Ask(ctx, http.MethodPost, address, "join/", peer.StallTimeout)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() // ignore the error: the body has been read by then
	id, err := io.ReadAll(io.LimitReader(response.Body, peer.MaxAnswer))
	return string(id), err
}

// Copy sends a shard file of size bytes to a data service. It stores the file if that is intact, and if it has no file
// with that name.
func (c *Client) Copy(ctx context.Context, address, name string, file io.Reader, size int64) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+address+"/maintenance/"+name, file)
	if err != nil {
		return err
	}
	request.ContentLength = size
	response, err := c.Do(request, peer.TimeoutOf(2*size)) // it reads the file again before it syncs it
	if err != nil {
		return err
	}
	return response.Body.Close()
}
