package app

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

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

	// Only noBucket has it. Beside the buckets, a script would take it for one of them.
	Store *footprint `json:"store,omitempty"`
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
	return newCommand("usage", "Count objects and bytes by bucket, and the space on the disks", noArgs, a.runUsage)
}

// runUsage prints the objects and bytes of each bucket, and what the store takes on the disks.
func (a *admin) runUsage(cmd *cobra.Command, _ []string) error {
	metadata, err := a.openMetadata()
	if err != nil {
		return err
	}
	defer metadata.Close()

	if err := checkIndex(cmd.Context(), metadata); err != nil {
		return err
	}

	var total *footprint
	var measuring sync.WaitGroup
	ctx, cancel := context.WithCancel(cmd.Context())
	defer measuring.Wait()
	defer cancel()
	measuring.Go(func() { total = a.measureDisks(ctx, metadata) })

	byBucket, err := a.countUsage(ctx, metadata)
	if err != nil {
		return err
	}

	measuring.Wait()
	if err := ctx.Err(); err != nil {
		return err
	}

	total.UploadedBytes = byBucket.sum()
	byBucket[noBucket].Store = total
	return a.printUsage(byBucket)
}

// printUsage prints the totals to standard error. Scripts read the table, and compare two of them,
// but the disks change even while no client writes.
func (a *admin) printUsage(byBucket storeUsage) error {
	if err := a.print(byBucket, byBucket.describe()...); err != nil || a.asJSON {
		return err
	}

	_, err := fmt.Fprintf(a.stderr, "\n%s\n", strings.Join(byBucket[noBucket].Store.describe(), "\n"))
	return err
}

// sum returns the bytes of all objects, old versions and open uploads.
func (u storeUsage) sum() uint64 {
	var bytes uint64
	for _, usage := range u {
		bytes += usage.Bytes + usage.OldBytes + usage.UploadBytes
	}
	return bytes
}

// describe returns a table with a row for each bucket.
func (u storeUsage) describe() []string {
	lines := []string{"BUCKET\tOBJECTS\tSIZE\tOLD VERSIONS\tOLD SIZE\tOPEN UPLOADS\tUPLOADED"}
	names := slices.Sorted(maps.Keys(u))
	for _, name := range names {
		usage := u[name]
		if name == noBucket {
			name = "(no bucket)"
		}

		line := fmt.Sprintf("%s\t%d\t%s\t%d\t%s\t%d\t%s", name,
			usage.Objects, humanize.IBytes(usage.Bytes),
			usage.OldVersions, humanize.IBytes(usage.OldBytes),
			usage.Uploads, humanize.IBytes(usage.UploadBytes))
		lines = append(lines, line)
	}
	return lines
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
