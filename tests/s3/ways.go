package s3

import (
	"bytes"
	"context"
	"path"
	"slices"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// AllWays returns the native ways to store an object, an S3 PUT, a multipart upload, and a copy of each of those two.
// From chapter 12 on, it adds a PUT that overwrites an object.
func AllWays(t *testing.T, s *suite.Store) []suite.Way {
	first, second := newS3Writer(t, s, 0), newS3Writer(t, s, 1)
	ways := append(suite.NativeWays(t, s),
		first.put, second.multipart, second.copyOf(second.put), first.copyOf(first.multipart))
	if s.Chapter() >= 12 {
		ways = append(ways, second.overwrite)
	}
	return ways
}

type s3Writer struct {
	client *minio.Core
	bucket string
}

// newS3Writer returns a writer that never retries, because a retry would hide what a failed request leaves behind.
func newS3Writer(t *testing.T, s *suite.Store, api int) s3Writer {
	_, bucket := NewClient(t, s, api)
	account, err := s.Cluster.Account()
	require.NoError(t, err)
	client, err := minio.NewCore(s.Cluster.API[api].S3, &minio.Options{
		Creds: credentials.NewStaticV4(account.Key, account.Secret, ""), Secure: s.TLS != nil,
		Transport: s.HTTP.Transport, Region: "us-east-1", MaxRetries: 1,
	})
	require.NoError(t, err)
	return s3Writer{client, bucket}
}

func (w s3Writer) put(ctx context.Context, body []byte) (string, error) {
	key := suite.NewName()
	_, err := w.client.PutObject(ctx, w.bucket, key, bytes.NewReader(body), int64(len(body)), "", "",
		minio.PutObjectOptions{})
	return w.bucket + "/" + key, err
}

// overwrite puts the same body twice. The bucket has no versioning, so the sweep must remove the first version.
func (w s3Writer) overwrite(ctx context.Context, body []byte) (string, error) {
	name, err := w.put(ctx, body)
	if err != nil {
		return "", err
	}
	_, err = w.client.PutObject(ctx, w.bucket, path.Base(name), bytes.NewReader(body), int64(len(body)), "", "",
		minio.PutObjectOptions{})
	return name, err
}

// multipart abandons the upload at the first error.
func (w s3Writer) multipart(ctx context.Context, body []byte) (string, error) {
	key := suite.NewName()
	id, err := w.client.NewMultipartUpload(ctx, w.bucket, key, minio.PutObjectOptions{})
	if err != nil {
		return "", err
	}
	var sent []minio.CompletePart
	for chunk := range slices.Chunk(body, 5<<20) {
		part, err := w.client.PutObjectPart(ctx, w.bucket, key, id, len(sent)+1, bytes.NewReader(chunk),
			int64(len(chunk)), minio.PutObjectPartOptions{})
		if err != nil {
			return "", err
		}
		sent = append(sent, minio.CompletePart{PartNumber: part.PartNumber, ETag: part.ETag})
	}
	_, err = w.client.CompleteMultipartUpload(ctx, w.bucket, key, id, sent, minio.PutObjectOptions{})
	return w.bucket + "/" + key, err
}

// copyOf stores an object and copies it. It deletes the original, so that only the copy needs the content.
func (w s3Writer) copyOf(store suite.Way) suite.Way {
	return func(ctx context.Context, body []byte) (string, error) {
		name, err := store(ctx, body)
		if err != nil {
			return "", err
		}
		from, to := path.Base(name), suite.NewName()
		_, err = w.client.Client.CopyObject(ctx, minio.CopyDestOptions{Bucket: w.bucket, Object: to},
			minio.CopySrcOptions{Bucket: w.bucket, Object: from})
		if err != nil {
			return "", err
		}
		return w.bucket + "/" + to, w.client.RemoveObject(ctx, w.bucket, from, minio.RemoveObjectOptions{})
	}
}
