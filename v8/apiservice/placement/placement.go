// Package placement chooses the data services that store an object.
package placement

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// Order returns the data services in the order in which they should store a blob, best first. It
// uses rendezvous hashing (highest random weight; Thaler and Ravishankar, 1996).
//
// All API services compute the same order without talking to each other, so equal objects that are
// uploaded at the same time end up in the same place. Objects spread evenly. When a data service
// joins or leaves, the order of the others stays the same.
func Order(hexHash string, addresses []string) []string {
	order := slices.Clone(addresses)
	slices.SortFunc(order, func(a, b string) int {
		return bytes.Compare(weight(hexHash, b), weight(hexHash, a)) // highest first
	})
	return order
}

// weight returns a number that looks random, but depends only on the blob and the data service.
func weight(hexHash, address string) []byte {
	sum := sha256.Sum256([]byte(hexHash + " " + address))
	return sum[:]
}
