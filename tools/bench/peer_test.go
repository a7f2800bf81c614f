package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestVersionOf checks that a peer needs no Go build information.
func TestVersionOf(t *testing.T) {
	require.Equal(t, "version 4.18", versionOf(t.Context(), "echo", "version 4.18\nmore"))
	require.Equal(t, "unknown version", versionOf(t.Context(), "false", "version"))
}

// diskClient syncs one copy of each object. It also writes some of the bytes to a file that it does not sync.
type diskClient struct {
	client
	dir      string
	unsynced int
}

func (c diskClient) put(_ context.Context, key string, b body) error {
	path := filepath.Join(c.dir, key)
	return errors.Join(writeFile(path, b.bytes), os.WriteFile(path+".unsynced", b.bytes[:c.unsynced], 0o600))
}

// TestCheckSync checks that a copy or a shard without fsync is reported, and a line in a log is not.
func TestCheckSync(t *testing.T) {
	if !showsDirtyPages(t.TempDir()) {
		t.Skip("this kernel or file system does not show dirty pages")
	}
	for unsynced, want := range map[int]string{
		100: "; syncs", probeSize / dataShards: "does not sync", probeSize: "leaves 1.0 MiB unwritten",
	} {
		dir := t.TempDir()
		store := &target{client: diskClient{dir: dir, unsynced: unsynced}}
		require.NoError(t, store.checkSync(t.Context(), dir))
		require.Contains(t, store.about, want)
	}
}
