package scan

import (
	"slices"

	"gostore/chapter8/maintenance/inventory"
	"gostore/chapter8/rs"
	"gostore/common/hash"
)

// storedBlob is what the data services hold of a blob.
type storedBlob struct {
	rs.Blob
	files      shardFiles
	intact     shardFiles // those of files that count
	responding []string   // the data services that have responded; others may hold more
	unchecked  bool       // a file could not be verified, so it may be intact too
}

// isRedundant reports whether every shard is intact, on a data service of its own.
func (b storedBlob) isRedundant() bool {
	return b.intact.numSpread() >= rs.Shards
}

// isReadable reports whether enough shards are intact to decode the blob.
func (b storedBlob) isReadable() bool {
	return b.intact.numShards() >= rs.DataShards
}

// shardFiles are files of one blob. A shard may have several copies, for example if it was rebuilt
// while its data service was down.
type shardFiles []inventory.Shard

// numShards returns how many different shards there are.
func (files shardFiles) numShards() int {
	numbers := map[int]bool{}
	for _, file := range files {
		numbers[file.Number] = true
	}
	return len(numbers)
}

// numSpread returns the most files that can be chosen so that no two are the same shard, or are on
// the same data service.
func (files shardFiles) numSpread() int {
	if len(files) == 0 {
		return 0
	}

	first, rest := files[0], files[1:]
	compatible := rest.without(func(file inventory.Shard) bool {
		return file.Number == first.Number || file.Address == first.Address
	})

	withFirst := 1 + compatible.numSpread()
	if withFirst == files.numShards() {
		return withFirst // the usual case: no other choice can be better
	}
	return max(withFirst, rest.numSpread())
}

// without returns a copy of files without those that match.
func (files shardFiles) without(matches func(inventory.Shard) bool) shardFiles {
	return slices.DeleteFunc(slices.Clone(files), matches)
}

func hexHash(blob rs.Blob) string {
	return hash.Hash(blob.Hash()).Hex()
}
