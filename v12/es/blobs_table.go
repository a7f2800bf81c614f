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

	defaultSnapshotBytes = 256 << 20
)

// Snapshot holds the references to a range of hashes, in sorted slices. After Sort it is safe for
// concurrent use.
type Snapshot struct {
	From string // the hashes in hex are at least From,
	To   string // and less than To

	// Many short slices can grow without a copy of everything, and be dropped one by one.
	partitions [numPartitions][numOrigins][]Blob
	first, end int // the partitions that the range touches; end is exclusive

	numBlobs int
	maxBlobs int
}

// NewSnapshot returns an empty snapshot for up to maxBlobs blobs. Call Add for each, and then Sort.
func NewSnapshot(scope Scope, maxBlobs int) *Snapshot {
	first, end := partitionsOf(scope.From, scope.To)
	return &Snapshot{From: scope.From, To: scope.To, first: first, end: end, maxBlobs: maxBlobs}
}

// Add adds a blob, if it is in the range. If the snapshot is full, Add lowers To.
func (s *Snapshot) Add(origin Origin, blob Blob) {
	partition := int(blob.Hash[0])
	if partition < s.first || partition >= s.end {
		return
	}

	s.partitions[partition][origin] = append(s.partitions[partition][origin], blob)
	s.numBlobs++
	if s.numBlobs > s.maxBlobs {
		s.shrink()
	}
}

// shrink frees an eighth of the snapshot, so that not every further blob causes a sort. It drops
// duplicates, and then the last partitions.
func (s *Snapshot) shrink() {
	s.Sort()

	target := s.maxBlobs - s.maxBlobs/8
	for s.numBlobs > target && s.end > s.first+1 {
		s.end--
		s.To = partitionStart(s.end)
		s.numBlobs -= s.numBlobsIn(s.end)
		clear(s.partitions[s.end][:])
	}

	if s.numBlobs > target {
		s.maxBlobs = 2 * s.numBlobs // the first partition must fit, or a pass would get no further
	}
}

// Sort sorts the blobs, and drops duplicates.
func (s *Snapshot) Sort() {
	s.numBlobs = 0
	for partition := s.first; partition < s.end; partition++ {
		for origin, blobs := range s.partitions[partition] {
			slices.SortFunc(blobs, compareBlobs)
			s.partitions[partition][origin] = slices.Clone(slices.Compact(blobs)) // frees the rest
		}
		s.numBlobs += s.numBlobsIn(partition)
	}
}

func compareBlobs(a, b Blob) int {
	return cmp.Or(bytes.Compare(a.Hash[:], b.Hash[:]), cmp.Compare(a.Size, b.Size))
}

func (s *Snapshot) numBlobsIn(partition int) int {
	count := 0
	for _, blobs := range s.partitions[partition] {
		count += len(blobs)
	}
	return count
}

// Between returns the blobs with from ≤ hash < to, in hex. That must lie within the snapshot's
// range. A set takes more memory than the snapshot does, so use PageEnd to choose to.
func (s *Snapshot) Between(from, to string) (referenced, removed BlobSet) {
	referenced = BlobSet{}
	removed = BlobSet{}

	first, end := partitionsOf(from, to)
	for partition := first; partition < end; partition++ {
		for origin := range numOrigins {
			set := referenced
			if origin.isRemoved() {
				set = removed
			}

			for _, blob := range blobsBetween(s.partitions[partition][origin], from, to) {
				set.add(origin, blob)
			}
		}
	}
	return referenced, removed
}

// Referenced returns those of the hashes that the snapshot knows as referenced.
func (s *Snapshot) Referenced(hashes []hash.Hash) BlobSet {
	found := BlobSet{}
	for _, blobHash := range hashes {
		for _, origin := range []Origin{InUpload, InSegment, InVersion} {
			blobs := s.partitions[blobHash[0]][origin]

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
func (s *Snapshot) PageEnd(from string, size int) string {
	to := s.To
	first, end := partitionsOf(from, to)

	for origin := range numOrigins {
		left := size
		for partition := first; partition < end; partition++ {
			blobs := blobsBetween(s.partitions[partition][origin], from, to)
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
