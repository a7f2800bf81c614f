package s3

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// scanRepairsPieces stores every kind of object that has pieces, and replaces three disks, one after the other. If
// maintenance skips a piece, the object is lost. Then it corrupts one, which only a scan sees.
func scanRepairsPieces(t *testing.T, s *suite.Store) {
	s = s.Maintained(t, "SCAN_RATE=1000000000")
	s.AwaitSix(t)
	client, bucket := NewClient(t, s, 0)
	large := func() []byte { return suite.NewText(suite.MaxPiece + 1000) }
	want := map[string][]byte{"put": large(), "copy": large(), "one part": suite.NewBody(10), "open": large()}

	resumable := s.BeginUpload(t, large())
	s.RequirePatch(t, s.API[0], resumable, 0, len(resumable.Body))
	put(t, client, bucket, "put", want["put"])
	put(t, client, bucket, "original", want["copy"])
	move(t, client, bucket, "original", "copy")
	putParts(t, client, bucket, "one part", want["one part"])()
	first, second, third := large(), suite.NewBody(10), suite.NewBody(10)
	putParts(t, client, bucket, "parts", first, second)()
	putParts(t, client, bucket, "original", first, third)()
	move(t, client, bucket, "original", "copy of parts")
	want["parts"], want["copy of parts"] = slices.Concat(first, second), slices.Concat(first, third)
	complete := putParts(t, client, bucket, "open", want["open"])

	restarted := time.Now()
	s.RestartMaintenance(t, "SCAN_INTERVAL=1s")
	s.AwaitMaintenance(t, func(m suite.Maintenance) error { // this pass turns the lists of the parts into orphans
		if m.LastPass.Before(restarted) {
			return errors.New("no pass since the restart")
		}
		return nil
	})
	for _, p := range s.Cluster.Data[:3] {
		s.ReplaceDisk(t, p)
	}
	corruptDisk(t, s, s.Cluster.Data[2]) // it is new, so it has no orphans, which a scan would skip
	complete()
	s.RequireObject(t, resumable.Name, resumable.Body)
	for key, body := range want {
		requireS3Object(t, client, bucket, key, body)
	}
}

// putParts begins a multipart upload and sends its parts.
func putParts(t *testing.T, client *minio.Core, bucket, key string, parts ...[]byte) (complete func()) {
	t.Helper()
	id, err := client.NewMultipartUpload(t.Context(), bucket, key, minio.PutObjectOptions{})
	require.NoError(t, err)
	var sent []minio.CompletePart
	for i, body := range parts {
		part, err := client.PutObjectPart(t.Context(), bucket, key, id, i+1, bytes.NewReader(body), int64(len(body)),
			minio.PutObjectPartOptions{})
		require.NoError(t, err)
		sent = append(sent, minio.CompletePart{PartNumber: i + 1, ETag: part.ETag})
	}
	return func() {
		_, err := client.CompleteMultipartUpload(t.Context(), bucket, key, id, sent, minio.PutObjectOptions{})
		require.NoError(t, err)
	}
}

// move copies an object and deletes the original.
func move(t *testing.T, client *minio.Core, bucket, from, to string) {
	t.Helper()
	_, err := client.Client.CopyObject(t.Context(), minio.CopyDestOptions{Bucket: bucket, Object: to},
		minio.CopySrcOptions{Bucket: bucket, Object: from})
	require.NoError(t, err)
	require.NoError(t, client.RemoveObject(t.Context(), bucket, from, minio.RemoveObjectOptions{}))
}

// corruptDisk flips a bit in every shard of a data service, and waits until each has an intact copy again. That
// may be on another one: a shard that moves has two copies until ORPHAN_AGE has passed, and one intact copy is enough.
func corruptDisk(t *testing.T, s *suite.Store, p *cluster.Process) {
	t.Helper()
	intact := map[string][]byte{}
	for _, file := range s.ObjectFiles(t, p) {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		intact[file] = content
		require.NoError(t, suite.Flip(file, len(intact[file])/2))
	}
	for file, want := range intact {
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			for _, holder := range s.Cluster.Data {
				got, _ := os.ReadFile(s.PathOf(holder.Root, filepath.Base(file))) // most have none
				if bytes.Equal(want, got) {
					return nil
				}
			}
			return fmt.Errorf("%s is corrupt, and no data service has an intact copy", file)
		})
	}
}
