package objects

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"gostore/chapter12/apiservice/erasure"
	"gostore/chapter12/apiservice/locate"
	"gostore/chapter12/apiservice/members"
	"gostore/chapter12/apiservice/placement"
	"gostore/chapter12/rs"
	"gostore/common/hash"
	"gostore/common/httpd"
)

// Blobs stores blobs on the data services and reads them by hash. It does not know names and versions. It is
// safe for concurrent use.
type Blobs struct {
	locator      *locate.Locator
	dataServices *members.Members
	shards       *erasure.Client
	repairer     *erasure.Repairer
}

// NewBlobs returns the blobs on the data services known to dataServices.
func NewBlobs(
	locator *locate.Locator, dataServices *members.Members, shards *erasure.Client, repairer *erasure.Repairer,
) *Blobs {
	return &Blobs{locator, dataServices, shards, repairer}
}

// Put stores content as a blob and returns its hash.
func (c *Blobs) Put(ctx context.Context, content []byte) (hash.Hash, error) {
	sum := hash.Of(content)
	b := rs.NewBlob(int64(len(content)), sum)
	located, err := c.locator.LocateForWrite(ctx, b)
	if err != nil {
		return sum, err
	}
	return sum, c.store(ctx, b, bytes.NewReader(content), located)
}

// store reads the whole body even if the blob is already stored, because the body returns an error if its hash is
// wrong. Otherwise a client could send the hash of somebody else's blob and then read it. Equal content is
// stored once: each shard goes to its home, which keeps its old file if it has one.
func (c *Blobs) store(ctx context.Context, b rs.Blob, body io.Reader, located placement.Locations) error {
	order, err := c.order(b)
	if err != nil {
		return err
	}
	stripes, to := c.shards.Encoded(ctx, b, body, located), placement.Locations{}.PlanWrite(b.Layout, order)
	_, _, err = c.shards.Write(ctx, b, stripes, to, order, erasure.WriteQuorum(b.Layout))
	return err
}

// order returns the data services that may store an object, best first. Even a tiny object needs four live ones, so
// that a store accepts either every size or none.
func (c *Blobs) order(b rs.Blob) (placement.Order, error) {
	candidates, err := c.dataServices.Order(b, rs.DataShards)
	if err == nil && len(candidates.Addresses) < rs.DataShards {
		err = httpd.Unavailable("%d data services are alive, need %d: try again", len(candidates.Addresses), rs.DataShards)
	}
	return candidates, err
}

// CheckSpace returns an error if the disks have no space for an object of size bytes. A large object has many pieces,
// spread over all n data services. So each data service stores about 6/n times the size of a shard.
func (c *Blobs) CheckSpace(size int64) error {
	live, err := c.dataServices.Live()
	if err != nil {
		return err
	}
	share := rs.NewLayout(size).MaxShardSize() / int64(max(len(live), rs.Shards)) * rs.Shards
	candidates, err := c.dataServices.Choose(share, 0)
	if err == nil && len(candidates) < rs.DataShards {
		err = httpd.Errorf(http.StatusInsufficientStorage, "the disks have no space for %d bytes", size)
	}
	return err
}

// Open returns a reader for the byte range [from, to) of b. It reads the first stripe at once, so most errors occur
// before the response starts. The caller must close the reader.
func (c *Blobs) Open(ctx context.Context, b rs.Blob, from, to int64) (io.ReadCloser, error) {
	search := c.locator.Retrying(b)
	located, err := search(ctx, placement.Locations{})
	if err != nil {
		return nil, err
	}
	reader := &inspected{c.shards.OpenRange(ctx, b, located, from, to), c.repairer}
	reader.Search = search
	_, err = reader.Read(nil)
	if errors.Is(err, hash.ErrMismatch) && b.Stripes() == 1 { // a shard has other content
		_ = reader.Close() // never fails
		reader = &inspected{c.shards.OpenRange(ctx, b, c.shards.FindValid(ctx, b, reader.Locations()), from, to), c.repairer}
		_, err = reader.Read(nil)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		_ = reader.Close() // never fails
		return nil, err
	}
	return reader, nil
}

// inspected is a Reader that queues the object for repair if it finds damage.
type inspected struct {
	*erasure.Reader
	repairer *erasure.Repairer
}

// Read returns a 503 if it can read too few shards. The metadata says that the blob exists, so some data services
// are probably down.
func (r *inspected) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if errors.Is(err, rs.ErrTooFewShards) || errors.Is(err, hash.ErrMismatch) {
		unreadable := httpd.Unavailable("too few shards of this object can be read: try again")
		err = fmt.Errorf("%w: %w", unreadable, err)
	}
	return n, err
}

// Close never fails.
func (r *inspected) Close() error {
	r.repairer.Inspect(r.Reader)
	r.Reader.Close()
	return nil
}
