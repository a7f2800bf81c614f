package objects

import (
	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/es"
	"gostore/common/budget"
)

// How much memory a transfer needs, in bytes.
const (
	// connectionMemory is for the buffers and goroutines of the connections to data services.
	connectionMemory = 256 << 10

	// stripeMemory is for six blocks of 128 KiB, plain and compressed.
	stripeMemory = 1536 << 10

	// copyMemory is for the buffers through which a PUT streams its body and its six shards.
	copyMemory = 1024 << 10

	// spoolBuffer is for copying a piece into a file.
	spoolBuffer = 256 << 10

	// requestMemory is for receiving a body in pieces. The buffers for whole pieces do not count:
	// their number is fixed, and all requests share them.
	requestMemory = spoolBuffer + 128<<10
)

// getCost returns what a GET needs to send length bytes of a version.
func getCost(version es.Metadata, length int64) budget.Cost {
	if isSmall(version) {
		return smallCost(version.Size)
	}

	cost := budget.Cost{Bytes: connectionMemory + stripeMemory, Short: length <= MaxSmall}
	if version.Pieces == 0 { // it is one blob
		cost.Bytes += erasure.TableMemory(version.Size)
	}
	return cost
}

// PutCost returns what Put needs to store the body of a version.
func PutCost(version es.Metadata) budget.Cost {
	mayBeStreamed := version.Hash != "" && version.Size > MaxSmall
	if mayBeStreamed {
		return budget.Cost{Bytes: connectionMemory + stripeMemory + copyMemory}
	}
	return piecesCost(version.Size)
}

// piecesCost returns what a request needs to store pieces of an object of size bytes.
func piecesCost(size int64) budget.Cost {
	if size <= MaxSmall {
		return smallCost(size)
	}
	return budget.Cost{Bytes: requestMemory}
}

// smallCost returns what a small object needs, which is in memory together with its shards.
func smallCost(size int64) budget.Cost {
	buffer := min(8*size, MaxSmall) // a buffer from a pool may be eight times too large
	shards := buffer * 3 / 2
	return budget.Cost{Bytes: connectionMemory + buffer + shards, Short: true}
}
