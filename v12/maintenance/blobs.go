package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"
	"sync"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// pageSize is how many blobs a pass keeps in memory while it reads their references.
const pageSize = 10_000

// blob is a hash, with the shards that data services hold for it.
type blob struct {
	hash   hash.Hash
	shards []shard
}

// shard is a shard on a data service. Others may hold copies of it.
type shard struct {
	number  int
	address string
}

// page has the blobs with from ≤ hash < to, in hex, sorted.
type page struct {
	from, to  string
	blobs     []blob
	addresses []string // the data services whose lists are complete so far
}

// blobs merges the sorted lists of the data services, which go through the 256 partitions in order. It starts at a
// hash in hex, or at "0". It skips a data service from the moment that it does not respond.
func blobs(ctx context.Context, from dataClient, addresses []string, start string) iter.Seq2[page, error] {
	return func(yield func(page, error) bool) {
		bodies := askAll(addresses, func(address string) (io.ReadCloser, error) { return from.List(ctx, address, start) })
		var lists []*list
		for _, address := range slices.Sorted(maps.Keys(bodies)) { // sorted, so that every pass keeps the same copies
			defer bodies[address].Close() // ignore the error: the body is only read
			lists = append(lists, &list{address: address, names: bufio.NewScanner(bodies[address])})
			lists[len(lists)-1].advance()
		}
		for p := (page{to: start}); p.to != "g"; {
			if p = merge(lists, p.to); len(p.addresses) == 0 {
				yield(p, errors.New("no data service lists its shards"))
				return
			}
			if !yield(p, nil) {
				return
			}
		}
	}
}

// list is a position in the list of one data service.
type list struct {
	address string
	names   *bufio.Scanner
	hash    hash.Hash
	number  int
	err     error // io.EOF after the last shard
}

func (l *list) advance() {
	if l.names.Scan() {
		l.hash, l.number, l.err = rs.ParseName(l.names.Text())
	} else {
		l.err = cmp.Or(l.names.Err(), io.EOF)
	}
}

// merge takes the next page from the lists. The last page ends at "g", which sorts after every hash.
func merge(lists []*list, from string) page {
	p := page{from: from, to: "g"}
	for {
		var first *list
		for _, l := range lists {
			if l.err == nil && (first == nil || compare(l.hash, first.hash) < 0) {
				first = l
			}
		}
		if first == nil {
			break
		}
		if len(p.blobs) == pageSize {
			p.to = first.hash.Hex()
			break
		}
		b := blob{hash: first.hash}
		for _, l := range lists {
			for ; l.err == nil && l.hash == b.hash; l.advance() {
				b.shards = append(b.shards, shard{l.number, l.address})
			}
		}
		p.blobs = append(p.blobs, b)
	}
	for _, l := range lists {
		if l.err == nil || l.err == io.EOF { //nolint:errorlint // an error that wraps io.EOF is a broken connection
			p.addresses = append(p.addresses, l.address)
		}
	}
	return p
}

func compare(a, b hash.Hash) int { return bytes.Compare(a[:], b[:]) }

func hashes(blobs []blob) []hash.Hash {
	list := make([]hash.Hash, len(blobs))
	for i, b := range blobs {
		list[i] = b.hash
	}
	return list
}

// askAll asks concurrently, and returns the responses of those that succeed.
func askAll[K comparable, V any](all []K, ask func(K) (V, error)) map[K]V {
	var mu sync.Mutex
	responses := map[K]V{}
	var asking sync.WaitGroup
	for _, one := range all {
		asking.Go(func() {
			if response, err := ask(one); err == nil {
				mu.Lock()
				defer mu.Unlock()
				responses[one] = response
			}
		})
	}
	asking.Wait()
	return responses
}
