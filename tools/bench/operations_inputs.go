package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"mime/multipart"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"gostore/common/hash"
)

// No size is a whole number of blocks or pieces.
const (
	smallSize  = 3000
	partSize   = 5_300_000 // S3 demands 5 MiB of each part but the last
	folderKeys = 10
)

// inputs has the sizes that -volume scales.
type inputs struct {
	largeSize int64
	manyKeys  int // in a bucket; whole folders, and at most a page
	batch     int // keys of a DeleteObjects, and uploads in a list
	manyParts int

	lockedKeys int // in the bucket that gostore-admin changes
}

func inputsFor(volume int64) inputs {
	folders := min(max(scaled(100, volume), 2), pageKeys/folderKeys)
	return inputs{
		largeSize: max(scaled(20_000_000, volume), smallSize),
		manyKeys:  int(folders) * folderKeys,
		batch:     int(folders),
		manyParts: int(max(scaled(12, volume), 2)),

		lockedKeys: 3 * int(folders),
	}
}

// scaled takes a number for the default volume, and returns it for another one.
func scaled(n, volume int64) int64 { return int64(float64(n) * float64(volume) / defaultVolume) }

func (in inputs) String() string {
	return fmt.Sprintf("Small is %d bytes, and large %d. Many are %d keys in folders of %d, or %d parts. "+
		"A batch has %d. lock extend and rewind change %d keys.",
		smallSize, in.largeSize, in.manyKeys, folderKeys, in.manyParts, in.batch, in.lockedKeys)
}

func bodyOf(content []byte) body { return body{bytes: content, digest: hash.Of(content)} }

// newBody returns random bytes, which are valid until the next call.
func (c *caller) newBody(size int64) body { return c.bodies.make(1, size)[0] }

// newName returns a name that no bucket or key has yet.
func (c *caller) newName() string {
	c.numNames++
	return fmt.Sprintf("name-%06d", c.numNames)
}

// once returns what create has returned for the first call with this name. So a run sets up only
// what its cases need.
func (c *caller) once(name string, create func() string) string {
	if _, exists := c.fixtures[name]; !exists {
		c.fixtures[name] = create()
	}
	return c.fixtures[name]
}

func (c *caller) newBucket() string {
	bucket := c.newName()
	c.do(s3Call("PUT", bucket))
	return bucket
}

// bucket returns a bucket that all cases with this purpose share.
func (c *caller) bucket(purpose string) string { return c.once(purpose, c.newBucket) }

// lockedBucket is like bucket, with versioning and object lock.
func (c *caller) lockedBucket(purpose string) string {
	return c.once(purpose, func() string {
		bucket := c.newName()
		c.do(s3Call("PUT", bucket).with("X-Amz-Bucket-Object-Lock-Enabled", "true"))
		return bucket
	})
}

// configured returns a bucket with a setting such as "?tagging".
func (c *caller) configured(setting, document string) string {
	return c.once(setting, func() string {
		bucket := c.newBucket()
		c.do(s3Call("PUT", bucket+setting).sendingText(document))
		return bucket
	})
}

// fullBucket returns a bucket with many keys, which no case changes.
func (c *caller) fullBucket() string {
	return c.once("full", func() string {
		bucket := c.newBucket()
		c.fill(bucket, c.manyKeys)
		return bucket
	})
}

func keyInFolder(i int) string { return fmt.Sprintf("%03d/%d", i/folderKeys, i%folderKeys) }

// fill stores n small objects, named by keyInFolder.
func (c *caller) fill(bucket string, n int) {
	if c.err != nil {
		return
	}

	client := &s3Client{core: c.s3.core, bucket: bucket}
	made := c.bodies.make(n, smallSize)
	m := drive(c.ctx, fillers, n, func(ctx context.Context, i int, _ []byte) (int64, error) {
		return putOp(ctx, client, keyInFolder(i), made[i])
	})
	c.err = errors.Join(m.firstErr, c.ctx.Err())
}

// newPath returns BUCKET/KEY for an object that does not exist yet.
func (c *caller) newPath() string { return c.s3.bucket + "/" + c.newName() }

// newObject stores random bytes, and returns their path and the bytes as newBody does.
func (c *caller) newObject(size int64) (path string, content []byte) {
	path = c.newPath()
	b := c.newBody(size)
	c.do(s3Call("PUT", path).sending(b))
	return path, b.bytes
}

// object returns the path of an object that all cases with this size share.
func (c *caller) object(size int64) string {
	return c.once("object "+strconv.FormatInt(size, 10), func() string {
		path, content := c.newObject(size)
		c.fixtures[path] = string(content)
		return path
	})
}

// contentOf returns the bytes of a shared object.
func (c *caller) contentOf(path string) []byte { return []byte(c.fixtures[path]) }

// newVersion stores a small object in a bucket with object lock, and returns its path and version ID.
func (c *caller) newVersion() (path, id string) {
	path = c.lockedBucket("versions") + "/" + c.newName()
	stored := c.do(s3Call("PUT", path).sending(c.newBody(smallSize)))
	return path, stored.header.Get("X-Amz-Version-Id")
}

// requireSize checks that a write has had its effect.
func (c *caller) requireSize(path string, size int64) {
	c.do(s3Call("HEAD", path).want(fmt.Sprintf("Content-Length: %d\r", size)))
}

func (c *caller) requireMissing(path string) {
	c.do(s3Call("GET", path).wantStatus(http.StatusNotFound))
}

// newUpload begins a multipart upload, and returns the path with its ID.
func (c *caller) newUpload(path string) string {
	return path + "?uploadId=" + c.do(s3Call("POST", path+"?uploads")).element("UploadId")
}

// uploadParts stores n parts, of which the last is small. It returns the body of their completion.
func (c *caller) uploadParts(upload string, n int) string {
	var parts strings.Builder
	for number := 1; number <= n; number++ {
		size := int64(partSize)
		if number == n {
			size = smallSize
		}

		stored := c.do(s3Call("PUT", upload+"&partNumber="+strconv.Itoa(number)).sending(c.newBody(size)))
		etag := stored.header.Get("ETag")
		fmt.Fprintf(&parts, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", number, etag)
	}
	return "<CompleteMultipartUpload>" + parts.String() + "</CompleteMultipartUpload>"
}

// newForm returns the call with which a browser uploads a file.
func (c *caller) newForm(path string, file []byte) call {
	bucket, key, _ := strings.Cut(path, "/")

	// The setters fail only for empty values, and the writer's buffer never fails.
	policy := minio.NewPostPolicy()
	_ = policy.SetBucket(bucket)
	_ = policy.SetKey(key)
	_ = policy.SetExpires(time.Now().UTC().Add(time.Hour))
	_, fields, err := c.s3.core.PresignedPostPolicy(c.ctx, policy)
	c.err = errors.Join(c.err, err)

	var encoded bytes.Buffer
	form := multipart.NewWriter(&encoded)
	for name, value := range fields {
		_ = form.WriteField(name, value)
	}
	part, _ := form.CreateFormFile("file", key)
	_, _ = part.Write(file)
	_ = form.Close()

	return s3Call("POST", bucket).with("Content-Type", form.FormDataContentType()).sending(body{bytes: encoded.Bytes()})
}
