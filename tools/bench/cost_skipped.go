package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

// The buckets of shapeSkipped. A listing has to skip nearly all of their keys.
const (
	photoBucket   = "photos"   // many small folders
	archiveBucket = "archives" // a few very large folders
	backupBucket  = "backups"  // has versioning; all keys but the last few are deleted
)

const (
	maxSkippedKeys = 100_000
	photosInFolder = 100
	archiveFolders = 5
	liveBackups    = 10
)

// skippedKeys returns the number of keys in each of these buckets. It does not grow with the store.
func (r *costRun) skippedKeys() int {
	return min(r.options.scale[0], maxSkippedKeys)
}

func numberedFolder(n int) string { return fmt.Sprintf("folder-%04d/", n) }

func numberedFolders(n int) (folders []string) {
	for i := range n {
		folders = append(folders, numberedFolder(i))
	}
	return folders
}

// loadSkipped creates the buckets, and fills them. Their blobs do not exist.
func (r *costRun) loadSkipped(ctx context.Context) error {
	for _, bucket := range []string{photoBucket, archiveBucket, backupBucket} {
		if err := r.s3.core.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}); err != nil {
			return err
		}
	}
	if err := r.s3.core.EnableVersioning(ctx, backupBucket); err != nil {
		return err
	}

	keys := r.skippedKeys()
	return addDocuments(ctx, r.target, 0, keys, func(w io.Writer, i int) {
		writeSmall(w, photoBucket+"/"+numberedFolder(i/photosInFolder)+keyOf(i), i, nullID)
		writeSmall(w, archiveBucket+"/"+numberedFolder(i%archiveFolders)+keyOf(i), i, nullID)

		backup := backupBucket + "/" + keyOf(i)
		writeSmall(w, backup, i, "")
		if i < keys-liveBackups {
			writeMarker(w, backup, i)
		}
	})
}

// writeMarker writes the lines of a bulk request for a delete marker, as the second version of a name.
func writeMarker(w io.Writer, name string, i int) {
	const format = `{"name":"%s","version":2,"size":0,"hash":"",` +
		`"headers":{"Last-Modified":"%s","X-Amz-Delete-Marker":"true"},"added":%d}` + "\n"

	added := firstAdded + int64(maxSkippedKeys+i)
	printTo(w, createLine, name, 2)
	printTo(w, format, name, time.UnixMilli(added).UTC().Format(http.TimeFormat), added)
}

// listSkipped measures the listings of these buckets.
func (r *costRun) listSkipped(ctx context.Context) {
	keys := r.skippedKeys()

	photos := pageRequest{bucket: photoBucket, delimiter: "/", want: numberedFolders(keys / photosInFolder)}
	r.record(r.list(ctx, "small folders", photos))

	archives := pageRequest{bucket: archiveBucket, delimiter: "/", want: numberedFolders(archiveFolders)}
	r.record(r.list(ctx, "large folders", archives))

	live := keysIn("", keys-liveBackups, liveBackups)
	r.record(r.list(ctx, "keys after deleted", pageRequest{bucket: backupBucket, want: live}))
	r.record(r.list(ctx, "one key after deleted", pageRequest{bucket: backupBucket, want: live[:1]}))
}
