package app

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

const (
	// noBucket stands for the names outside of all buckets, which the native API allows.
	noBucket = ""
	// progressEvery is how many versions are read between two lines of progress, at least.
	progressEvery = 1000
)

// bucketUsage is what clients have stored in a bucket, before compression, deduplication and parity.
type bucketUsage struct {
	Objects     uint64 `json:"objects"`
	Bytes       uint64 `json:"bytes"`
	OldVersions uint64 `json:"oldVersions"`
	OldBytes    uint64 `json:"oldBytes"`
	Uploads     uint64 `json:"uploads"` // begun, but neither completed nor ended
	UploadBytes uint64 `json:"uploadBytes"`
}

// storeUsage has the usage of each bucket, and of noBucket.
type storeUsage map[string]*bucketUsage

// of returns the usage of the bucket that an object belongs to.
func (u storeUsage) of(objectName string) *bucketUsage {
	bucket, _, hasSlash := strings.Cut(objectName, "/")
	if !hasSlash || u[bucket] == nil {
		return u[noBucket]
	}
	return u[bucket]
}

func (a *admin) usageCommand() *cobra.Command {
	return newCommand("usage", "Count objects and bytes by bucket", noArgs, a.runUsage)
}

// runUsage prints the objects and bytes of each bucket.
func (a *admin) runUsage(cmd *cobra.Command, _ []string) error {
	metadata, err := a.openMetadata()
	if err != nil {
		return err
	}
	defer metadata.Close()

	if err := checkIndex(cmd.Context(), metadata); err != nil {
		return err
	}

	byBucket, err := a.countUsage(cmd.Context(), metadata)
	if err != nil {
		return err
	}

	lines := []string{"BUCKET\tOBJECTS\tSIZE\tOLD VERSIONS\tOLD SIZE\tOPEN UPLOADS\tUPLOADED"}
	names := slices.Sorted(maps.Keys(byBucket))
	for _, name := range names {
		usage := byBucket[name]
		if name == noBucket {
			name = "(no bucket)"
		}

		line := fmt.Sprintf("%s\t%d\t%s\t%d\t%s\t%d\t%s", name,
			usage.Objects, humanize.IBytes(usage.Bytes),
			usage.OldVersions, humanize.IBytes(usage.OldBytes),
			usage.Uploads, humanize.IBytes(usage.UploadBytes))
		lines = append(lines, line)
	}
	return a.print(byBucket, lines...)
}

// countUsage reads all versions, and adds them up by bucket. Its memory grows only with the number
// of buckets and of open multipart uploads.
func (a *admin) countUsage(ctx context.Context, metadata *es.Client) (storeUsage, error) {
	store := &buckets.Store{Metadata: metadata}
	allBuckets, err := store.All(ctx)
	if err != nil {
		return nil, err
	}
	if err := metadata.RefreshVersions(ctx); err != nil {
		return nil, err
	}

	byBucket := storeUsage{noBucket: {}}
	for name := range allBuckets {
		byBucket[name] = &bucketUsage{}
	}

	if err := byBucket.countMultipart(ctx, store, allBuckets); err != nil {
		return nil, err
	}
	if err := byBucket.countResumable(ctx, metadata.Uploads()); err != nil {
		return nil, err
	}

	const anyPrefix = ""
	afterUploads := &es.Position{Name: "\x01"} // the names of multipart uploads sort before this
	numRead := 0
	for version, err := range store.Versions(ctx, anyPrefix, afterUploads) {
		if err != nil {
			return nil, err
		}

		byBucket.of(version.Name).add(version)

		numRead++
		if numRead%progressEvery == 0 {
			a.progress("%d versions read, now at %.40q", numRead, version.Name)
		}
	}
	return byBucket, nil
}

// add counts a version, unless it marks a deletion.
func (u *bucketUsage) add(version buckets.Entry) {
	if version.Hash == "" {
		return
	}

	if version.IsLatest {
		u.Objects++
		u.Bytes += uint64(version.Size)
	} else {
		u.OldVersions++
		u.OldBytes += uint64(version.Size)
	}
}
