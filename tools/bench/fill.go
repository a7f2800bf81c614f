package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"gostore/common/hash"
)

const (
	sixShards  = 16 << 10 // an object of this size has a shard on every data service
	fillers    = 16       // clients that fill a bucket
	partitions = 256
	homeBytes  = 8 // the homes of a blob depend on this many bytes at the start of its hash
)

func keyOf(i int) string { return fmt.Sprintf("key-%08d", i) }

// content returns the hash of the i-th invented object.
func content(i int) hash.Hash { return sha256.Sum256([]byte(strconv.Itoa(i))) }

// fillBucket stores n keys with the same byte.
func fillBucket(ctx context.Context, c *s3Client, n int) error {
	oneByte := newBodies(false).make(1, 1)[0]
	m := drive(ctx, fillers, n, func(ctx context.Context, i int, _ []byte) (int64, error) {
		return 1, c.put(ctx, keyOf(i), oneByte)
	})
	return errors.Join(m.firstErr, ctx.Err())
}

// fillStore stores n objects, and returns their hashes. Its many clients share the waits for the disk.
func fillStore(ctx context.Context, t *target, n int) ([]hash.Hash, error) {
	hashes := make([]hash.Hash, n)
	m := drive(ctx, 4*fillers, n, func(ctx context.Context, i int, _ []byte) (int64, error) {
		b := newBodies(false).make(1, sixShards)[0]
		hashes[i] = b.digest
		return putOp(ctx, t.client, keyOf(i), b)
	})
	if err := errors.Join(m.firstErr, settle(ctx)); err != nil {
		return nil, fmt.Errorf("fill %s: %w", t.name, err)
	}
	return hashes, nil
}

// seed stores real objects until each partition has one.
func (s *storeRun) seed(ctx context.Context) error {
	s.progress.say("filling")
	for bodies := newBodies(false); len(s.seeds) < partitions; {
		b := bodies.make(1, sixShards)[0]
		if sum := hash.Of(b.bytes); int(sum[0]) == len(s.seeds) {
			if _, err := putOp(ctx, s.client, keyOf(len(s.seeds)), b); err != nil {
				return err
			}
			s.seeds = append(s.seeds, sum)
		}
	}
	return nil
}

// content returns the hash of the i-th object. It begins like a seed's, so it has the same partition and homes.
func (s *storeRun) content(i int) hash.Hash {
	sum := content(i)
	copy(sum[:homeBytes], s.seeds[i%partitions][:])
	return sum
}

// linkSeeds creates a data service's shards of some objects, as hard links to those of their seeds. It fills one
// directory at a time, which is faster.
func (s *storeRun) linkSeeds(ctx context.Context, drive string, from, to int) error {
	for first := from; first < min(from+partitions, to); first++ {
		seed := s.seeds[first%partitions].Hex()
		dir := filepath.Join(drive, "objects", seed[:2])
		for shard := range allShards {
			suffix := "." + strconv.Itoa(shard)
			source := filepath.Join(dir, seed+suffix)
			if _, err := os.Stat(source); err != nil {
				continue // another data service has it
			}
			for i := first; i < to; i += partitions {
				name := filepath.Join(dir, s.content(i).Hex()+suffix)
				if err := cmp.Or(ctx.Err(), os.Link(source, name)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
