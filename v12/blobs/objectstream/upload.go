package objectstream

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gostore/common/peer"
)

// dropTimeout is short, because a data service drops an abandoned upload by itself.
const dropTimeout = 2 * time.Second

// Upload is an unfinished upload to a data service. Finish it with Commit or Drop. It is not safe
// for concurrent use.
type Upload struct {
	client  *Client
	address string // of the data service
	id      string // chosen by the data service
	size    int64  // maximum, in bytes
}

// Begin starts an upload of up to size bytes to the data service at address.
// Commit stores it as name.
func (c *Client) Begin(ctx context.Context, address, name string, size int64) (*Upload, error) {
	// Wait for the upload's ID even if ctx is done, because Drop needs it.
	ctx = context.WithoutCancel(ctx)

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, tempURL(address, name), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Size", strconv.FormatInt(size, 10))
	if c.reserve != "" {
		request.Header.Set("Reserve", string(c.reserve))
	}

	response, err := c.Do(request, peer.StallTimeout)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() // ignore the error: the body has been read by then

	body := bufio.NewReader(io.LimitReader(response.Body, peer.MaxAnswer))
	line, err := body.ReadString('\n')
	if err != nil {
		return nil, err
	}

	id := strings.TrimSpace(line)
	return &Upload{client: c, address: address, id: id, size: size}, nil
}

// Send sends the whole body. If it fails, call Drop.
func (u *Upload) Send(ctx context.Context, body io.Reader) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPatch, tempURL(u.address, u.id), body)
	if err != nil {
		return err
	}
	request.ContentLength = -1 // unknown: compressed content is shorter than u.size

	_, err = u.client.Finish(request, peer.StallTimeout)
	return err
}

// Commit makes the uploaded file durable and readable.
// isNew is false if the data service already had the same file.
func (u *Upload) Commit(ctx context.Context) (isNew bool, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, tempURL(u.address, u.id), nil)
	if err != nil {
		return false, err
	}

	status, err := u.client.Finish(request, peer.DiskTimeout(u.size))
	if err != nil {
		return false, err
	}
	return status == http.StatusOK, nil // 204 if it already had the file
}

// Drop discards the upload, even if ctx is done. If the data service cannot be reached, it discards
// the upload itself when the connection breaks, or after a timeout.
func (u *Upload) Drop(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	request, err := http.NewRequestWithContext(ctx, http.MethodDelete, tempURL(u.address, u.id), nil)
	if err != nil {
		return
	}

	_, _ = u.client.Finish(request, dropTimeout) // if this fails, the upload times out
}

// tempURL returns the URL of an upload. The request that starts it has the name of the file, and
// all later ones have the ID of the upload.
func tempURL(address, nameOrID string) string {
	return "http://" + address + "/temp/" + nameOrID
}
