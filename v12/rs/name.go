package rs

import (
	"fmt"
	"strconv"
	"strings"

	"gostore/common/hash"
)

// Name returns the name of a shard's file: the blob's hash in hexadecimal, a dot, and the shard's number.
func Name(blob hash.Hash, shard int) string {
	return blob.Hex() + "." + strconv.Itoa(shard)
}

// ParseName parses a name that Name returned. It rejects anything else.
func ParseName(name string) (blob hash.Hash, shard int, err error) {
	sum, number, _ := strings.Cut(name, ".")
	blob, err = hash.ParseHex(sum)
	if err != nil {
		return blob, 0, fmt.Errorf("shard name: %w", err)
	}
	for shard := range Shards {
		if number == strconv.Itoa(shard) {
			return blob, shard, nil
		}
	}
	return blob, 0, fmt.Errorf("%w: shard name: %.20q is not a number from 0 to %d", hash.ErrInvalid, number,
		Shards-1)
}
