package objectstream

import (
	"bytes"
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
	// maxTextBytes limits the length of a response. The shard names of 1,000 blobs fit.
	maxTextBytes = 1 << 20

	// listTimeout is how long a data service may be silent while it lists its shards.
	listTimeout = 20 * time.Second
)

// List returns the names of a data service's shards that sort after the given text, one per line,
// sorted. Empty lines between them only show that a slow disk makes progress. The line
// "unreadable ab" stands for the unknown names in that partition. If the list is incomplete in any
// other way, reading it ends with an error. The caller must close it.
func (c *Client) List(ctx context.Context, address, after string) (io.ReadCloser, error) {
	return c.Stream(ctx, address, "maintenance/?after="+after, listTimeout)
}

// Shards returns the numbers of the shards that a data service holds of a blob.
func (c *Client) Shards(ctx context.Context, address string, blobHash hash.Hash) ([]int, error) {
	body, err := c.Locate(ctx, address, blobHash.Hex())
	if err != nil {
		return nil, err
	}

	var reply struct{ Shards []int }
	if err := json.Unmarshal(body, &reply); err != nil {
		return nil, err
	}

	isInvalid := func(shard int) bool {
		return shard < 0 || shard >= rs.Shards
	}
	return slices.DeleteFunc(reply.Shards, isInvalid), nil
}

// Scrub tells a data service to verify a shard of about size bytes, at rate bytes per second. It
// returns how many bytes were read, and the shard's encoding: a hash that is equal for shards that
// can be decoded together, or "" if the shard is corrupt. The error wraps peer.ErrNotFound if there
// is no such shard.
func (c *Client) Scrub(ctx context.Context, address, name string, size, rate int64) (
	bytesRead int64, encoding string, err error) {
	secondsToRead := float64(size) / float64(rate)
	timeout := peer.DiskTimeout(size) + time.Duration(secondsToRead*float64(time.Second))

	path := fmt.Sprintf("maintenance/%s?rate=%d", name, rate)
	_, header, err := c.requestText(ctx, http.MethodGet, address, path, timeout)
	if err != nil {
		return 0, "", err
	}

	bytesRead, err = strconv.ParseInt(header.Get("Bytes"), 10, 64)
	if err != nil {
		return 0, "", err
	}
	return bytesRead, header.Get("Encoding"), nil
}

// Lease protects up to 1,000 shards from removal. Each of wanted is the name of a shard, or a hash
// in hex, which stands for all shards of that blob. Lease returns the names of those that the data
// service holds, and for how long they are protected, or an error if it holds none.
func (c *Client) Lease(ctx context.Context, address string, wanted ...string) ([]string, time.Duration, error) {
	body := strings.NewReader(strings.Join(wanted, "\n"))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/maintenance/", body)
	if err != nil {
		return nil, 0, err
	}

	response, err := c.Do(request, peer.StallTimeout)
	if err != nil {
		return nil, 0, err
	}
	names, err := readAndClose(response.Body)
	if err != nil {
		return nil, 0, err
	}

	leasedFor, err := time.ParseDuration(response.Header.Get("Leased"))
	if err != nil {
		return nil, 0, err
	}
	if names == "" {
		return nil, 0, peer.ErrNotFound
	}
	return strings.Fields(names), leasedFor, nil
}

// Remove deletes a shard permanently and returns how many bytes that frees. clock is the time, from
// Clock, when the caller decided to remove the shard. If the shard was in use then, the data
// service refuses, and IsInUse is true for the error.
func (c *Client) Remove(ctx context.Context, address, name, clock, reason string) (int64, error) {
	query := url.Values{"decided": {clock}, "reason": {reason}}
	path := "maintenance/" + name + "?" + query.Encode()

	_, header, err := c.requestText(ctx, http.MethodDelete, address, path, peer.StallTimeout)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(header.Get("Bytes"), 10, 64)
}

// IsInUse reports whether err means that a data service refused to remove a shard because it may be
// in use.
func IsInUse(err error) bool {
	var refusal *httpd.Error
	return errors.As(err, &refusal) && refusal.Status == http.StatusConflict
}

// MayRemove returns nil if the data service would remove a shard now: it is not in use, and the
// disk is writable.
func (c *Client) MayRemove(ctx context.Context, address, name string) error {
	path := "maintenance/" + name + "?removable"
	_, _, err := c.requestText(ctx, http.MethodGet, address, path, peer.StallTimeout)
	return err
}

// Counter returns the highest number that SetCounter has stored on a data service, or 0.
// The metadata index keeps this counter too. A lower number there reveals that the index is
// outdated.
func (c *Client) Counter(ctx context.Context, address string) (int64, error) {
	text, _, err := c.requestText(ctx, http.MethodGet, address, "counter/", peer.StallTimeout)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(text, 10, 64)
}

// SetCounter stores a number durably on a data service, unless its counter is already higher.
func (c *Client) SetCounter(ctx context.Context, address string, number int64) error {
	path := fmt.Sprintf("counter/?n=%d", number)
	_, _, err := c.requestText(ctx, http.MethodPatch, address, path, peer.DiskTimeout(0))
	return err
}

// Invite binds a data service to this store, unless it belongs to another one. It returns the ID of
// the data service's directory (STORE_ROOT).
func (c *Client) Invite(ctx context.Context, address string) (string, error) {
	response, err := c.Ask(ctx, http.MethodPost, address, "join/", peer.StallTimeout)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() // ignore the error: the body has been read by then

	id, err := io.ReadAll(io.LimitReader(response.Body, peer.MaxAnswer))
	if err != nil {
		return "", err
	}
	return string(id), nil
}

// Copy sends a shard file of size bytes to a data service. The data service stores it if it is
// intact, and if there is no file with that name yet.
func (c *Client) Copy(ctx context.Context, address, name string, file io.Reader, size int64) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, "http://"+address+"/maintenance/"+name, file)
	if err != nil {
		return err
	}
	request.ContentLength = size

	// Twice the size, because the data service reads the file again before it syncs it.
	timeout := peer.DiskTimeout(2 * size)
	response, err := c.Do(request, timeout)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// Used returns the bytes in use on the disk of a data service.
func (c *Client) Used(ctx context.Context, address string) (int64, error) {
	text, _, err := c.requestText(ctx, http.MethodGet, address, "used/", peer.StallTimeout)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(text, 10, 64)
}

// Pointer reads a data service's pointer to the journal, and decodes that JSON into result. If the
// data service has no pointer, result stays unchanged.
//
// The journal is a log of the metadata's changes, stored as blobs. The pointer is a small file that
// names the newest of those blobs.
func (c *Client) Pointer(ctx context.Context, address string, result any) error {
	text, _, err := c.requestText(ctx, http.MethodGet, address, "pointer/", peer.StallTimeout)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), result)
}

// SetPointer stores a pointer to the journal durably on a data service, unless the one that is
// there has the same or a higher number.
func (c *Client) SetPointer(ctx context.Context, address string, pointer any) error {
	encoded, err := json.Marshal(pointer)
	if err != nil {
		return err
	}

	body := bytes.NewReader(encoded)
	request, err := http.NewRequestWithContext(ctx, http.MethodPatch, "http://"+address+"/pointer/", body)
	if err != nil {
		return err
	}

	response, err := c.Do(request, peer.DiskTimeout(0))
	if err != nil {
		return err
	}
	_, err = readAndClose(response.Body)
	return err
}

// requestText sends a request without a body, and returns the body and the header of the response.
func (c *Client) requestText(ctx context.Context, method, address, path string,
	timeout time.Duration) (string, http.Header, error) {
	response, err := c.Ask(ctx, method, address, path, timeout)
	if err != nil {
		return "", nil, err
	}

	text, err := readAndClose(response.Body)
	if err != nil {
		return "", nil, err
	}
	return text, response.Header, nil
}

// readAndClose returns up to maxTextBytes of a response's body, and closes it.
func readAndClose(body io.ReadCloser) (string, error) {
	defer body.Close() // ignore the error: the body has been read by then

	text, err := io.ReadAll(io.LimitReader(body, maxTextBytes))
	if err != nil {
		return "", err
	}
	return string(text), nil
}
