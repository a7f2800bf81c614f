// Package inventory asks the data services which shards they hold, and what their clocks say.
package inventory

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/task"
	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// PageSize is the most blobs on a page. It limits the memory that a walk through the store needs.
const PageSize = 10_000

// Start sorts before every hash in hex, and End after every one.
const (
	Start = "0"
	End   = "g"
)

var errNoLists = errors.New("no data service lists its shards")

// Page has the blobs whose hashes in hex are at least From, and less than To.
type Page struct {
	From      string
	To        string
	Blobs     []Blob   // sorted by hash
	Addresses []string // of the data services whose lists are complete so far

	// Unreadable is what these lists have left out. It may have partitions of other pages too.
	Unreadable Unreadable

	// Only Join and Walk set these.
	Referenced es.BlobSet // all in the page's range, even those without a shard
	Removed    es.BlobSet // those of Blobs that were given up on purpose, if the scope asks for them
}

// Blob is a hash, with the shards that data services hold for it.
type Blob struct {
	Hash   hash.Hash
	Shards []Shard
}

// Shard is a shard on a data service. Others may hold copies of it.
type Shard struct {
	Number  int
	Address string
}

// lister is implemented by objectstream.Client.
type lister interface {
	List(ctx context.Context, address, after string) (io.ReadCloser, error)
}

// Blobs merges the sorted shard lists of the data services at addresses, and yields one page at a
// time. It begins at from, which is Start or a hash in hex. If a data service stops responding,
// Blobs goes on without it. It yields an error only if none is left.
func Blobs(ctx context.Context, dataClient lister, addresses []string, from string) iter.Seq2[Page, error] {
	return func(yield func(Page, error) bool) {
		lists := openLists(ctx, dataClient, addresses, from)
		defer closeLists(lists)

		next := from
		for next != End {
			page := takePage(lists, next, End)
			if len(page.Addresses) == 0 {
				yield(Page{}, errNoLists)
				return
			}

			if !yield(page, nil) {
				return
			}
			next = page.To
		}
	}
}

// Hashes returns the hashes of the page's blobs, sorted.
func (p Page) Hashes() []hash.Hash {
	hashes := make([]hash.Hash, len(p.Blobs))
	for i, held := range p.Blobs {
		hashes[i] = held.Hash
	}
	return hashes
}

// Has reports whether the page has the blob with this hash.
func (p Page) Has(blobHash hash.Hash) bool {
	_, found := slices.BinarySearchFunc(p.Blobs, blobHash, func(held Blob, want hash.Hash) int {
		return bytes.Compare(held.Hash[:], want[:])
	})
	return found
}

// takePage reads the next PageSize blobs from the lists, or all that sort before to.
func takePage(lists []*shardList, from, to string) Page {
	page := Page{From: from, To: to, Unreadable: Unreadable{}}
	for {
		lowest := withLowestHash(lists)
		if lowest == nil || lowest.hash.Hex() >= to {
			break
		}
		if len(page.Blobs) == PageSize {
			page.To = lowest.hash.Hex()
			break
		}

		held := takeBlob(lists, lowest.hash)
		page.Blobs = append(page.Blobs, held)
	}

	for _, list := range lists {
		if !list.isBroken() {
			page.Addresses = append(page.Addresses, list.address)
			page.Unreadable[list.address] = slices.Clone(list.unreadable)
		}
	}
	return page
}

// withLowestHash returns the list whose current shard sorts first, or nil if all lists have ended.
func withLowestHash(lists []*shardList) *shardList {
	var lowest *shardList
	for _, list := range lists {
		if list.err != nil {
			continue
		}
		if lowest == nil || bytes.Compare(list.hash[:], lowest.hash[:]) < 0 {
			lowest = list
		}
	}
	return lowest
}

// takeBlob advances all lists past the shards of one blob, and returns the blob with these shards.
func takeBlob(lists []*shardList, blobHash hash.Hash) Blob {
	held := Blob{Hash: blobHash}
	for _, list := range lists {
		for list.err == nil && list.hash == blobHash {
			held.Shards = append(held.Shards, Shard{Number: list.shard, Address: list.address})
			list.advanceOrResume()
		}
	}
	return held
}

// shardList reads the sorted names of the shards that one data service holds.
type shardList struct {
	address string
	body    io.Closer
	names   *bufio.Scanner
	reopen  func(after string) (io.ReadCloser, error)

	unreadable []string // the partitions that the list has skipped on its way to the current shard

	// The current shard.
	hash  hash.Hash
	shard int
	err   error // io.EOF after the last shard
}

// openLists returns the lists of the data services that respond, each at its first shard.
func openLists(ctx context.Context, dataClient lister, addresses []string, from string) []*shardList {
	bodies := task.FanOut(addresses, func(address string) (io.ReadCloser, error) {
		return dataClient.List(ctx, address, from)
	})

	// In a fixed order, so that two copies of a shard always come in the same order.
	responding := slices.Sorted(maps.Keys(bodies))

	var lists []*shardList
	for _, address := range responding {
		body := bodies[address]
		list := &shardList{address: address, body: body, names: bufio.NewScanner(body)}
		list.reopen = func(after string) (io.ReadCloser, error) {
			return dataClient.List(ctx, address, after)
		}
		list.advance()
		lists = append(lists, list)
	}
	return lists
}

func closeLists(lists []*shardList) {
	for _, list := range lists {
		_ = list.body.Close() // the body was only read
	}
}

// advance reads the next shard, or sets l.err.
func (l *shardList) advance() {
	for l.names.Scan() {
		line := l.names.Text()
		if line == "" {
			continue // the data service is still reading its disk
		}
		if strings.HasPrefix(line, unreadablePrefix) {
			l.err = l.noteUnreadable(line)
			if l.err != nil {
				return
			}
			continue
		}

		l.hash, l.shard, l.err = rs.ParseName(line)
		return
	}

	l.err = l.names.Err()
	if l.err == nil {
		l.err = io.EOF
	}
}

// isBroken reports whether the list has ended before its last shard.
func (l *shardList) isBroken() bool {
	return l.err != nil && l.err != io.EOF
}

// advanceOrResume is like advance, but if the list breaks off, it asks once for the rest. A data
// service hangs up if its list is not read for a while, because the caller is busy with a page or
// another disk is slow.
func (l *shardList) advanceOrResume() {
	previous := *l
	l.advance()
	if !l.isBroken() {
		return
	}

	after := rs.Name(previous.hash, previous.shard)
	body, err := l.reopen(after)
	if err != nil {
		return // the list stays broken
	}

	_ = l.body.Close() // the body was only read
	l.body = body
	l.names = bufio.NewScanner(body)

	l.advance()
	if l.err == nil && rs.Name(l.hash, l.shard) <= after {
		l.err = errors.New("the list does not continue where it broke off")
	}
}
