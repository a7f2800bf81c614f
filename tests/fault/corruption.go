package fault

import (
	"bytes"
	"context"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"time"

	"gostore/tests/suite"
)

// corrupt repeatedly picks a random version whose shards are intact, damages two of them, and waits until they are
// repaired.
func (l *load) corrupt(ctx context.Context) error {
	for ctx.Err() == nil {
		pause(ctx, 100*time.Millisecond)
		version, found := l.randomVersion()
		if !found || l.checkShards(version) != nil {
			continue
		}
		if err := l.damage(version); err != nil {
			return err
		}
		for ctx.Err() == nil && l.checkShards(version) != nil {
			_, _ = l.store.Do(ctx, http.MethodGet, l.url(version), nil) // finds the damage; work checks the responses
			pause(ctx, 50*time.Millisecond)
		}
	}
	return nil
}

// randomVersion returns a random acknowledged version.
func (l *load) randomVersion() (version acked, found bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.acked) == 0 {
		return version, false
	}
	return l.acked[rand.IntN(len(l.acked))], true
}

// damage damages two shards of an intact version, and remembers the contents of all.
func (l *load) damage(version acked) error {
	files := l.store.ShardFiles(l.body(version))
	isPadding := func(shard int) bool { return l.store.IsPadding(len(l.body(version)), shard) }
	var originals [suite.Shards][]byte
	for i, file := range files {
		if isPadding(i) {
			continue
		}
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		originals[i] = content
	}
	l.mu.Lock()
	l.originals[version.Hash] = originals
	l.mu.Unlock()
	stored := slices.DeleteFunc(pairs(), func(two [2]int) bool { return slices.ContainsFunc(two[:], isPadding) })
	for _, shard := range stored[rand.IntN(len(stored))] {
		list := damages()
		if err := list[rand.IntN(len(list))].applyTo(files[shard]); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) body(version acked) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bodies[version.Hash]
}

func (l *load) url(version acked) string {
	return fmt.Sprintf("%s?version=%d", suite.ObjectURL(l.store.API[0], version.name), version.Version)
}

// checkShards returns nil if all shards of a version are on disk with their original contents or, if those are unknown,
// all with the same size.
func (l *load) checkShards(version acked) error {
	l.mu.Lock()
	body := l.bodies[version.Hash]
	originals, known := l.originals[version.Hash]
	l.mu.Unlock()
	sizes := map[int64]int{} // set of shards, by size
	for _, p := range l.store.Cluster.Data {
		for i := range suite.Shards {
			content, err := os.ReadFile(l.store.ShardFile(p.Root, body, i))
			if err == nil && (!known || bytes.Equal(content, originals[i])) {
				sizes[int64(len(content))] |= 1 << i
			}
		}
	}
	for _, there := range sizes {
		if bits.OnesCount(uint(there)) == l.store.ShardCount(body) {
			return nil
		}
	}
	return fmt.Errorf("shards by size: %v", sizes)
}
