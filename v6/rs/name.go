package rs

import (
	"fmt"
	"strconv"
	"strings"

	"gostore/common/hash"
)

// Name returns the name of a shard's file: the blob's hash in hexadecimal, a dot, and the shard's
// number.
func Name(blobHash hash.Hash, shard int) string {
	return blobHash.Hex() + "." + strconv.Itoa(shard)
}

// ParseName parses a name that Name returned. It rejects anything else.
func ParseName(name string) (blobHash hash.Hash, shard int, err error) {
	hexHash, number, _ := strings.Cut(name, ".")
	blobHash, err = hash.ParseHex(hexHash)
	if err != nil {
		return hash.Hash{}, 0, fmt.Errorf("shard name: %w", err)
	}

	// strconv.Atoi would also accept "01" and "+1", but a shard must have only one name.
	for shard := range Shards {
		if number == strconv.Itoa(shard) {
			return blobHash, shard, nil
		}
	}
	return hash.Hash{}, 0, fmt.Errorf("%w: shard name: %.20q is not a number from 0 to %d",
		hash.ErrInvalid, number, Shards-1)
}
