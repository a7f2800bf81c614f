package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// pageKeys is how many keys a listing returns at most.
const pageKeys = 1000

// s3Client accesses an S3 endpoint. It uses its own bucket.
type s3Client struct {
	core     *minio.Core
	bucket   string
	unsigned bool
}

func newS3Client(ctx context.Context, endpoint *url.URL, keys *credentials.Credentials, o options) (*s3Client, error) {
	core, err := newS3Core(endpoint, keys, o)
	if err != nil {
		return nil, err
	}
	c := &s3Client{core: core, bucket: "bench-" + strings.ToLower(rand.Text())}
	if err := core.MakeBucket(ctx, c.bucket, minio.MakeBucketOptions{}); err != nil {
		return nil, fmt.Errorf("make a bucket on %s: %w", endpoint, err)
	}
	return c, nil
}

// scheme returns that of the S3 API of the stores that the run starts.
func (o options) scheme() string {
	if o.links != nil {
		return "https"
	}
	return "http"
}

func newS3Core(endpoint *url.URL, keys *credentials.Credentials, o options) (*minio.Core, error) {
	transport := newTransport()
	if o.links != nil {
		transport.DialContext = o.links.Network().Dial
		transport.TLSClientConfig = o.links.secure
	}

	return minio.NewCore(endpoint.Host, &minio.Options{
		Creds:        keys,
		Secure:       endpoint.Scheme == "https",
		Region:       "us-east-1", // otherwise it queries the bucket's location
		BucketLookup: minio.BucketLookupPath,
		Transport:    transport,
		MaxRetries:   1, // a failure is counted, not hidden
	})
}

// put sends an object in one request. A header announces its SHA-256, which the server checks, as with a chapter. By
// default, minio-go would hash the body while it sends it.
func (c *s3Client) put(ctx context.Context, key string, b body) error {
	digest := b.hex()
	if c.unsigned {
		digest = "" // minio-go writes UNSIGNED-PAYLOAD
	}
	_, err := c.core.PutObject(ctx, c.bucket, key, bytes.NewReader(b.bytes), int64(len(b.bytes)), "", digest,
		minio.PutObjectOptions{DisableContentSha256: true})
	return err
}

func (c *s3Client) get(ctx context.Context, key string) (io.ReadCloser, error) {
	object, _, _, err := c.core.GetObject(ctx, c.bucket, key, minio.GetObjectOptions{})
	return object, err
}

// versionedBucket returns the name of a second bucket, which exists only while a job needs it.
func (c *s3Client) versionedBucket() string { return c.bucket + "-versions" }

func (c *s3Client) makeVersionedBucket(ctx context.Context) error {
	if err := c.core.MakeBucket(ctx, c.versionedBucket(), minio.MakeBucketOptions{}); err != nil {
		return fmt.Errorf("make a bucket for versions: %w", err)
	}
	if err := c.core.EnableVersioning(ctx, c.versionedBucket()); err != nil {
		return fmt.Errorf("enable versioning: %w", err)
	}
	return nil
}

func (c *s3Client) removeVersionedBucket(ctx context.Context) error {
	if err := c.core.RemoveBucket(ctx, c.versionedBucket()); err != nil {
		return fmt.Errorf("remove the bucket for versions: %w", err)
	}
	return nil
}
