// Package placement chooses the data services that store an object.
package placement

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// Order returns the data services in the order in which they should store a blob, best first. It uses rendezvous
// hashing (highest random weight; Thaler and Ravishankar, 1996). All API services compute the same order without
// talking to each other, so equal objects that are uploaded at the same time end up in the same place. Objects spread
// evenly. When a data service joins or leaves, the order of the others stays the same.
func Order(blob string, addresses []string) []string {
	return slices.SortedFunc(slices.Values(addresses), func(a, b string) int {
		return bytes.Compare(weight(blob, b), weight(blob, a))
	})
}

func weight(blob, address string) []byte {
	sum := sha256.Sum256([]byte(blob + " " + address))
	return sum[:]
}
