package es

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sort"

	"gostore/common/hash"
)

const (
	numPartitions = 256 // the first byte of a hash is its partition
	bytesPerBlob  = 40  // of memory

	defaultTableBytes = 256 << 20
)

// ReferenceTable holds the references to a range of hashes, as they were when ReadTable read them.
// It exists only in memory. After Sort it is safe for concurrent use.
type ReferenceTable struct {
	From string // the hashes in hex are at least From,
	To   string // and less than To

	// Many short slices can grow without a copy of everything, and be dropped one by one.
	partitions [numPartitions][numOrigins][]Blob
	first, end int // the partitions that the range touches; end is exclusive

	numBlobs int
	maxBlobs int
}

// NewReferenceTable returns an empty table for up to maxBlobs blobs. Call Add for each, and then
// Sort.
func NewReferenceTable(scope Scope, maxBlobs int) *ReferenceTable {
	first, end := partitionsOf(scope.From, scope.To)
	return &ReferenceTable{From: scope.From, To: scope.To, first: first, end: end, maxBlobs: maxBlobs}
}

// Add adds a blob, if it is in the range. If the table is full, Add lowers To.
func (t *ReferenceTable) Add(origin Origin, blob Blob) {
	partition := int(blob.Hash[0])
	if partition < t.first || partition >= t.end {
		return
	}

	t.partitions[partition][origin] = append(t.partitions[partition][origin], blob)
	t.numBlobs++
	if t.numBlobs > t.maxBlobs {
		t.shrink()
	}
}

// shrink frees an eighth of the table, so that not every further blob causes a sort. It drops
// duplicates, and then the last partitions.
func (t *ReferenceTable) shrink() {
	t.Sort()

	target := t.maxBlobs - t.maxBlobs/8
	for t.numBlobs > target && t.end > t.first+1 {
		t.end--
		t.To = partitionStart(t.end)
		t.numBlobs -= t.numBlobsIn(t.end)
		clear(t.partitions[t.end][:])
	}

	if t.numBlobs > target {
		t.maxBlobs = 2 * t.numBlobs // the first partition must fit, or a pass would get no further
	}
}

// Sort sorts the blobs, and drops duplicates.
func (t *ReferenceTable) Sort() {
	t.numBlobs = 0
	for partition := t.first; partition < t.end; partition++ {
		for origin, blobs := range t.partitions[partition] {
			slices.SortFunc(blobs, compareBlobs)
			t.partitions[partition][origin] = slices.Clone(slices.Compact(blobs)) // frees the rest
		}
		t.numBlobs += t.numBlobsIn(partition)
	}
}

func compareBlobs(a, b Blob) int {
	return cmp.Or(bytes.Compare(a.Hash[:], b.Hash[:]), cmp.Compare(a.Size, b.Size))
}

func (t *ReferenceTable) numBlobsIn(partition int) int {
	count := 0
	for _, blobs := range t.partitions[partition] {
		count += len(blobs)
	}
	return count
}

// Between returns the blobs with from ≤ hash < to, in hex. That must lie within the table's
// range. A set takes more memory than the table does, so use PageEnd to choose to.
func (t *ReferenceTable) Between(from, to string) (referenced, removed BlobSet) {
	referenced = BlobSet{}
	removed = BlobSet{}

	first, end := partitionsOf(from, to)
	for partition := first; partition < end; partition++ {
		for origin := range numOrigins {
			set := referenced
			if origin.isRemoved() {
				set = removed
			}

			for _, blob := range blobsBetween(t.partitions[partition][origin], from, to) {
				set.add(origin, blob)
			}
		}
	}
	return referenced, removed
}

// Referenced returns those of the hashes that the table knows as referenced.
func (t *ReferenceTable) Referenced(hashes []hash.Hash) BlobSet {
	found := BlobSet{}
	for _, blobHash := range hashes {
		for _, origin := range []Origin{InUpload, InSegment, InVersion} {
			blobs := t.partitions[blobHash[0]][origin]

			start, _ := slices.BinarySearchFunc(blobs, Blob{Hash: blobHash}, compareBlobs)
			for i := start; i < len(blobs) && blobs[i].Hash == blobHash; i++ {
				found.add(origin, blobs[i])
			}
		}
	}
	return found
}

// PageEnd returns where a page that begins at from must end, to have at most size blobs of each
// origin. The result is above from, and at most To.
func (t *ReferenceTable) PageEnd(from string, size int) string {
	to := t.To
	first, end := partitionsOf(from, to)

	for origin := range numOrigins {
		left := size
		for partition := first; partition < end; partition++ {
			blobs := blobsBetween(t.partitions[partition][origin], from, to)
			if len(blobs) > left && blobs[left].Hash.Hex() > from {
				to = blobs[left].Hash.Hex()
				break
			}
			left = max(left-len(blobs), 0)
		}
	}
	return to
}

// blobsBetween returns those of the sorted blobs with from ≤ hash < to, in hex.
func blobsBetween(sorted []Blob, from, to string) []Blob {
	start := sort.Search(len(sorted), func(i int) bool { return sorted[i].Hash.Hex() >= from })
	end := sort.Search(len(sorted), func(i int) bool { return sorted[i].Hash.Hex() >= to })
	return sorted[start:end]
}

// partitionsOf returns the partitions that have hashes with from ≤ hash < to. end is exclusive.
func partitionsOf(from, to string) (first, end int) {
	// "g" sorts after all hex digits.
	first = sort.Search(numPartitions, func(p int) bool { return partitionStart(p)+"g" > from })
	end = sort.Search(numPartitions, func(p int) bool { return partitionStart(p) >= to })
	return first, end
}

// partitionStart returns the text that all hashes of a partition begin with.
func partitionStart(partition int) string {
	return fmt.Sprintf("%02x", partition)
}
