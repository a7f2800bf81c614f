package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"gostore/common/hash"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// simulation makes six data services seem to hold millions of blobs, for which even hard links would
// take hours. A proxy in front of each adds the names of their shards to its lists, and forwards
// everything else. The blobs cannot be read.
type simulation struct {
	proxies []*httptest.Server

	blocksJournal atomic.Bool  // the journal stops, and with it the collector
	listed        atomic.Int64 // simulated shards in all lists so far

	mu    sync.Mutex
	blobs []hash.Hash // sorted; replaced, never modified
	slots [dataServices]int
}

// simulate starts the proxies for these data services, and returns the addresses to advertise.
func simulate(addresses []string) (s *simulation, advertised []string) {
	s = &simulation{}
	for disk, address := range addresses {
		proxy := httptest.NewServer(s.handler(disk, address))
		s.proxies = append(s.proxies, proxy)
		advertised = append(advertised, proxy.Listener.Addr().String())
	}
	return s, advertised
}

func (s *simulation) close() error {
	for _, proxy := range s.proxies {
		proxy.Close()
	}
	return nil
}

// newProxy returns a handler that forwards all requests to a server.
func newProxy(server *url.URL) http.Handler {
	proxy := gate.NewProxy(server)
	proxy.Transport = newTransport()
	proxy.ErrorLog = log.New(io.Discard, "", 0) // services cancel requests all the time
	return proxy
}

func (s *simulation) handler(disk int, address string) http.Handler {
	forward := newProxy(&url.URL{Scheme: "http", Host: address})

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/pointer/" && s.blocksJournal.Load() {
			http.Error(w, "bench has blocked the journal", http.StatusForbidden)
			return
		}
		if r.URL.Path != "/maintenance/" || r.Method != http.MethodGet {
			forward.ServeHTTP(w, r)
			return
		}

		response := httptest.NewRecorder()
		forward.ServeHTTP(response, r)
		if response.Code != http.StatusOK {
			http.Error(w, response.Body.String(), response.Code)
			return
		}

		stored := strings.Fields(response.Body.String())
		_ = s.list(w, disk, r.URL.Query().Get("after"), stored) // fails only if the client has left
	})
}

// list writes the names of a disk's stored shards, merged with the simulated ones after a text.
func (s *simulation) list(w io.Writer, disk int, after string, stored []string) error {
	s.mu.Lock()
	blobs := s.blobs
	slot := s.slots[disk]
	s.mu.Unlock()

	first, isEqual := slices.BinarySearchFunc(blobs, after, func(blob hash.Hash, after string) int {
		return strings.Compare(string(appendShardName(nil, blob, slot)), after)
	})
	if isEqual {
		first++
	}

	lines := bufio.NewWriterSize(w, 32<<10)
	var name []byte
	for _, blob := range blobs[first:] {
		name = appendShardName(name[:0], blob, slot)
		for len(stored) > 0 && stored[0] < string(name) {
			printTo(lines, "%s\n", stored[0])
			stored = stored[1:]
		}

		name = append(name, '\n')
		if _, err := lines.Write(name); err != nil {
			return err
		}
		s.listed.Add(1)
	}

	for _, name := range stored {
		printTo(lines, "%s\n", name)
	}
	return lines.Flush()
}

// appendShardName appends the name of the shard whose home is in a slot. In a store of six data
// services each has the same slot for all blobs, and the hash only rotates the shards.
func appendShardName(name []byte, blob hash.Hash, slot int) []byte {
	rotation := int(binary.BigEndian.Uint64(blob[:]) % allShards)
	shard := (slot + rotation) % allShards

	name = hex.AppendEncode(name, blob[:])
	return append(name, '.', byte('0'+shard))
}

// findSlots learns the slot of each data service from a real blob with six shards.
func (s *simulation) findSlots(data []*cluster.Process, seed hash.Hash) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	for disk, p := range data {
		slot, err := slotOf(p.Root, seed)
		if err != nil {
			return fmt.Errorf("%s: %w", p.Name, err)
		}
		s.slots[disk] = slot
	}
	return nil
}

func slotOf(root string, seed hash.Hash) (int, error) {
	for slot := range allShards {
		name := string(appendShardName(nil, seed, slot))
		if _, err := os.Stat(filepath.Join(root, "objects", name[:2], name)); err == nil {
			return slot, nil
		}
	}
	return 0, errors.New("no shard of the first object")
}

// hold simulates the first n blobs from now on.
func (s *simulation) hold(n int) {
	blobs := make([]hash.Hash, n)
	for i := range blobs {
		blobs[i] = content(i)
	}
	slices.SortFunc(blobs, func(a, b hash.Hash) int { return bytes.Compare(a[:], b[:]) })

	s.mu.Lock()
	defer s.mu.Unlock()
	s.blobs = blobs
}
