package inventory

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"gostore/chapter12/blobs/objectstream"
	"gostore/common/hash"
)

// unreadablePrefix begins the line of a list that stands for a partition whose names are unknown.
const unreadablePrefix = "unreadable "

// Unreadable has the partitions that data services cannot list, sorted, by address. A partition is
// the directory for all hashes with the same first two hex digits. It may hold any shards or none,
// so it is evidence neither that a shard exists nor that it is gone.
type Unreadable map[string][]string

// Split returns the clocks in the statuses of data services, and the partitions that these know to
// be unreadable. Each data service gets an entry, which is usually empty. Only a list finds all of
// these partitions.
func Split(statuses map[string]objectstream.Status) (Clocks, Unreadable) {
	clocks := Clocks{}
	unreadable := Unreadable{}
	for address, status := range statuses {
		clocks[address] = status.Clock
		unreadable[address] = status.Unreadable
	}
	return clocks, unreadable
}

// Any reports whether some data service has an unreadable partition.
func (u Unreadable) Any() bool {
	for _, partitions := range u {
		if len(partitions) > 0 {
			return true
		}
	}
	return false
}

// Hides reports whether the data service at address cannot list the partition of a blob.
func (u Unreadable) Hides(address string, blobHash hash.Hash) bool {
	partitions := u[address]
	return len(partitions) > 0 && slices.Contains(partitions, hex.EncodeToString(blobHash[:1]))
}

// Includes reports whether u has all partitions of other.
func (u Unreadable) Includes(other Unreadable) bool {
	for address, partitions := range other {
		for _, partition := range partitions {
			if !slices.Contains(u[address], partition) {
				return false
			}
		}
	}
	return true
}

// Add adds the partitions of other to u, which must not be nil.
func (u Unreadable) Add(other Unreadable) {
	for address, partitions := range other {
		all := slices.Concat(u[address], partitions)
		slices.Sort(all)
		u[address] = slices.Compact(all)
	}
}

// noteUnreadable records the partition that a line of the list names.
func (l *shardList) noteUnreadable(line string) error {
	partition := strings.TrimPrefix(line, unreadablePrefix)

	firstByte, err := hex.DecodeString(partition)
	if err != nil || len(firstByte) != 1 {
		return fmt.Errorf("the line %.80q names no partition", line)
	}

	if !slices.Contains(l.unreadable, partition) {
		l.unreadable = append(l.unreadable, partition)
	}
	return nil
}
