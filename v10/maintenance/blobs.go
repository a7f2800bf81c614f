package main

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"gostore/chapter10/apiservice/placement"
	"gostore/chapter10/rs"
	"gostore/common/hash"
)

// listSize is how many shards a data service lists per request. For each request it reads its whole directory.
const listSize = 10_000

// blob is content that is stored under its hash, with all shards that data services hold for it.
type blob struct {
	hash   hash.Hash
	shards []shard
}

// shard is a shard on a data service. Others may hold copies of it.
type shard struct {
	name    string
	number  int
	address string
}

// locations chooses one copy of each shard.
func (c blob) locations() (located placement.Locations) {
	for _, s := range c.shards {
		located = located.Merge(s.address, []int{s.number})
	}
	return located
}

// withoutPadding drops the shards that b cannot have. There are some only if the metadata has a wrong size.
func withoutPadding(b rs.Blob, all []shard) []shard {
	return slices.DeleteFunc(slices.Clone(all), func(s shard) bool { return b.IsPadding(s.number) })
}

// page is a part of the list of all blobs.
type page struct {
	blobs     []blob
	addresses []string // the data services that have responded
}

// blobs lists the blobs on all data services, a page at a time. They are sorted by hash, and start after the
// given shard name. It skips data services that do not respond.
func blobs(ctx context.Context, from dataClient, addresses []string, after string) iter.Seq2[page, error] {
	return func(yield func(page, error) bool) {
		for {
			lists := askAll(addresses, func(address string) ([]string, error) {
				return from.List(ctx, address, after, listSize)
			})
			if len(lists) == 0 {
				yield(page{}, errors.New("no data service lists its shards"))
				return
			}
			addresses = slices.Sorted(maps.Keys(lists))
			end := endOf(lists)
			if !yield(merge(lists, end)) || end == "" {
				return
			}
			after = end
		}
	}
}

// askAll asks data services concurrently, and returns the responses of those that succeed, by address.
func askAll[T any](addresses []string, ask func(address string) (T, error)) map[string]T {
	var mu sync.Mutex
	responses := map[string]T{}
	var asking sync.WaitGroup
	for _, address := range addresses {
		asking.Go(func() {
			if response, err := ask(address); err == nil {
				mu.Lock()
				defer mu.Unlock()
				responses[address] = response
			}
		})
	}
	asking.Wait()
	return responses
}

// endOf returns the hash before which all lists are complete, or "" if there are no more shards.
func endOf(lists map[string][]string) (end string) {
	for _, names := range lists {
		if len(names) < listSize {
			continue
		}
		last, _, _ := strings.Cut(names[len(names)-1], ".")
		if end == "" || last < end {
			end = last
		}
	}
	return end
}

// merge returns the blobs before end.
func merge(lists map[string][]string, end string) (page, error) {
	p := page{addresses: slices.Sorted(maps.Keys(lists))} // sorted, so that every pass keeps the same copies
	shards := map[hash.Hash][]shard{}
	for _, address := range p.addresses {
		for _, name := range lists[address] {
			if end != "" && name >= end {
				break
			}
			of, number, err := rs.ParseName(name)
			if err != nil {
				return p, err
			}
			shards[of] = append(shards[of], shard{strings.Clone(name), number, address}) // name would pin the whole list
		}
	}
	for of, located := range shards {
		p.blobs = append(p.blobs, blob{of, located})
	}
	slices.SortFunc(p.blobs, func(a, b blob) int { return bytes.Compare(a.hash[:], b.hash[:]) })
	return p, nil
}

func hashes(blobs []blob) []hash.Hash {
	list := make([]hash.Hash, len(blobs))
	for i, c := range blobs {
		list[i] = c.hash
	}
	return list
}
