package gc

import (
	"bytes"
	"slices"

	"gostore/chapter8/maintenance/inventory"
)

// A data service accepts a reading of its clock for an hour. These limits keep the time for one
// batch far below that, however long the pass takes.
const (
	batchOrphans = 1000      // to remove
	batchBlobs   = 1_000_000 // to search: all from the first orphan to the last
)

// numPartitions is the number of partitions. The first byte of a hash is its partition.
const numPartitions = 256

// batches returns the candidates that may be removed in batches, sorted by hash. In a small store a
// batch may span all partitions, and in a very large one only one.
func (c *Collector) batches(found candidates) [][]inventory.Blob {
	orphans := c.removable(found)
	slices.SortFunc(orphans, func(a, b inventory.Blob) int {
		return bytes.Compare(a.Hash[:], b.Hash[:])
	})

	var batches [][]inventory.Blob
	for len(orphans) > 0 {
		size := firstBatchSize(orphans, found.numBlobs)
		batches = append(batches, orphans[:size])
		orphans = orphans[size:]
	}
	return batches
}

// firstBatchSize returns how many of the sorted orphans fit into the first batch, in a store
// with numBlobs blobs.
func firstBatchSize(orphans []inventory.Blob, numBlobs int64) int {
	blobsPerPartition := numBlobs / numPartitions

	for i, orphan := range orphans {
		partitionsApart := int64(orphan.Hash[0] - orphans[0].Hash[0])
		if i == batchOrphans || partitionsApart*blobsPerPartition > batchBlobs {
			return i
		}
	}
	return len(orphans)
}
