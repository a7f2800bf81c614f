package watch

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// TestFilesOfChapters lets each chapter store blobs. The page must find all their files intact, and any damage to them
// corrupt. It fails if a chapter changes its format and package shardfile does not follow.
func TestFilesOfChapters(t *testing.T) {
	ci.Only(t) // it builds and starts stores
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	chapters, err := filepath.Glob(filepath.Join(root, "v[0-9]*"))
	require.NoError(t, err)
	require.NotEmpty(t, chapters)

	for _, chapter := range chapters {
		has := featuresOf(chapter)
		if !has.Versions {
			continue
		}

		t.Run(filepath.Base(chapter), func(t *testing.T) {
			p := &Page{has: has, cfg: Config{Cluster: startChapter(t, chapter)}}
			for _, blob := range sampleBlobs() {
				putBlob(t, p.cfg.Cluster.API[0], blob)
				checkFilesOf(t, p, blob)
			}
		})
	}
}

// startChapter starts a store with one API service.
func startChapter(t *testing.T, chapter string) *cluster.Cluster {
	t.Helper()
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, ports.Release()) })
	addresses, err := ports.Take(1 + shards)
	require.NoError(t, err)

	// Files do not depend on the servers, so the quickest ones do.
	servers, err := stack.Acquire(t.Context(), stack.Request{Ways: []stack.Way{stack.Embedded}, Log: func(string) {}})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, servers.Close(context.Background())) })

	c, err := cluster.Start(t.Context(), cluster.Config{
		Chapter: chapter, Dir: t.TempDir(), Servers: servers, APIServices: addresses[:1], DataServices: addresses[1:],
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Stop()) })
	return c
}

// sampleBlobs returns blobs at the limits of blocks and stripes: random ones, ones that compress well, and one with
// stripes of both kinds.
func sampleBlobs() (blobs [][]byte) {
	const stripe = 512 << 10
	random := make([]byte, 2*stripe)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // never fails
	text := bytes.Repeat([]byte("a rose is "), stripe)

	sizes := []int{0, 1, 13, minBlock, minBlock + 1, 3 * minBlock, 4*minBlock + 1, stripe, stripe + 1, 2 * stripe}
	for _, size := range sizes {
		blobs = append(blobs, random[:size], text[:size])
	}
	return append(blobs, slices.Concat(random[:stripe], text[:stripe], random[:stripe/2], text[:stripe/2+100]))
}

func putBlob(t *testing.T, api *cluster.Process, blob []byte) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	request, err := http.NewRequestWithContext(ctx, http.MethodPut, api.URL()+"/objects/blob", bytes.NewReader(blob))
	require.NoError(t, err)
	request.Close = true
	request.Header.Set("Digest", "SHA-256="+hash.Of(blob).String())

	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusOK, response.StatusCode)
}

// checkFilesOf verifies the stored files of a blob, and damaged copies of them.
func checkFilesOf(t *testing.T, p *Page, blob []byte) {
	t.Helper()
	files, err := p.filesOf("", hash.Of(blob).String())
	require.NoError(t, err)

	var held []piece
	for shard, file := range files {
		held = append(held, p.holders(file, shard)...)
	}
	require.NotEmpty(t, held, "files of %d bytes", len(blob))

	for _, found := range held {
		what := fmt.Sprintf("shard %d of %d bytes", found.Shard, len(blob))
		require.Equal(t, intact, found.State, what)

		holder, err := p.process(found.Service)
		require.NoError(t, err)
		path := pathOf(holder.Root, found.File)
		checkDamage(t, p.has, path, what)
		if p.has.Shards {
			require.EqualValues(t, len(blob), p.blobSize(path, found.Size), what)
		}
	}
}

// checkDamage damages a copy of an intact file in every way. what describes the file.
func checkDamage(t *testing.T, has features, path, what string) {
	t.Helper()
	stored, err := os.ReadFile(path)
	require.NoError(t, err)
	name := filepath.Base(path)
	verify := func(content []byte, name string) string {
		return has.verify(io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content))), name)
	}

	require.Equal(t, corrupt, verify(append(slices.Clone(stored), 0), name), "%s: too long", what)
	require.Equal(t, corrupt, verify(stored, name[:len(name)-1]+"x"), "%s: another name", what)
	for _, at := range offsetsIn(len(stored)) {
		require.Equal(t, corrupt, verify(stored[:at], name), "%s: cut at %d", what, at)

		stored[at] ^= 1
		require.Equal(t, corrupt, verify(stored, name), "%s: byte %d", what, at)
		stored[at] ^= 1
	}
}

// offsetsIn returns all offsets of the header and of the table of a file, and some of each block.
func offsetsIn(size int) (offsets []int) {
	const edge, distance = 64, 20_000
	for at := range size {
		if at < edge || at >= size-edge || at%distance == 0 {
			offsets = append(offsets, at)
		}
	}
	return offsets
}

// TestVerdictIsNotKept checks that a remembered verdict ends when the file changes, and when it expires.
func TestVerdictIsNotKept(t *testing.T) {
	p := &Page{has: features{Versions: true}}
	path := filepath.Join(t.TempDir(), hash.Of([]byte("right")).Hex())
	modified := time.Now()
	write := func(content string) {
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		require.NoError(t, os.Chtimes(path, modified, modified))
	}
	stateUntil := func(expires time.Time) string {
		last, _ := p.verdicts.get(path)
		last.expires = expires
		p.verdicts.set(path, last)
		state, _ := p.stateOf(path)
		return state
	}
	later, earlier := time.Now().Add(time.Hour), time.Now().Add(-time.Hour)

	require.Equal(t, missing, stateUntil(earlier))
	write("wrong")
	require.Equal(t, corrupt, stateUntil(earlier))

	write("right")
	require.Equal(t, corrupt, stateUntil(later), "a large file must not be read for each update")
	require.Equal(t, intact, stateUntil(earlier), "the verdict has expired")

	modified = modified.Add(time.Second)
	write("wrong")
	require.Equal(t, corrupt, stateUntil(later), "the file was modified")
}

// TestUnreadableFile checks that the page does not judge what it cannot read.
func TestUnreadableFile(t *testing.T) {
	closed, err := os.Open(os.Args[0])
	require.NoError(t, err)
	require.NoError(t, closed.Close())

	for _, chapter := range []string{"v4", "v5"} {
		require.Equal(t, unverified, featuresOf("../../"+chapter).verify(io.NewSectionReader(closed, 0, 100), "name"))
	}
}

// TestCorruptByteNeverHeals corrupts a file until no byte is left. The file must never be what it was before.
func TestCorruptByteNeverHeals(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	seen := []string{"012\xa5\x00\xff"}
	require.NoError(t, os.WriteFile(path, []byte(seen[0]), 0o600))

	for range 2 {
		_, err := corruptByte(path)
		require.NoError(t, err)

		content, err := os.ReadFile(path)
		require.NoError(t, err)
		require.NotContains(t, seen, string(content))
		seen = append(seen, string(content))
	}

	_, err := corruptByte(path)
	require.ErrorIs(t, err, errNoByte)
}
