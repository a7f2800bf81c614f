package store

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

func putLarge(s *Store, name, content string) (time.Duration, error) {
	return s.PutLarge(name, strings.NewReader(content), int64(len(content)))
}

// TestPutLargeVerifies checks that a damaged or broken body leaves no file.
func TestPutLargeVerifies(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	name, content := firstShard(t, "hello, world")

	for at := range content {
		wrong := []byte(content)
		wrong[at] ^= 1

		_, err := putLarge(s, name, string(wrong))
		require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status)
	}

	_, err := s.PutLarge(name, iotest.ErrReader(io.ErrUnexpectedEOF), 1)
	require.ErrorIs(t, err, io.ErrUnexpectedEOF)

	requireHas(t, s, name, false)
	left, err := os.ReadDir(filepath.Join(root, "temp"))
	require.NoError(t, err)
	require.Empty(t, left)
}

// TestPutLargeProtects checks that a shard is leased, also if the store already has it.
func TestPutLargeProtects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openStore(t, t.TempDir())
		name, content := firstShard(t, "hello, world")

		for range 2 {
			time.Sleep(2 * time.Hour)
			lease, err := putLarge(s, name, content)
			require.NoError(t, err)

			time.Sleep(lease)
			requireInUse(t, s, name, s.Clock())
		}
	})
}

// TestPutLargeMixesNoEncodings checks that a shard of another encoding is replaced only if it is
// corrupt.
func TestPutLargeMixesNoEncodings(t *testing.T) {
	root := t.TempDir()
	s := openStore(t, root)
	text := strings.Repeat("hello, world", 100)
	name, packed := firstShard(t, text)
	_, raw := rawShard(t, text)
	commit(t, s, name, raw)

	_, err := putLarge(s, name, packed)
	require.ErrorIs(t, err, ErrOtherEncoding)

	require.NoError(t, os.Truncate(pathOf(root, name), int64(len(raw)-1)))
	_, err = putLarge(s, name, packed)
	require.NoError(t, err)

	stored, err := os.ReadFile(pathOf(root, name))
	require.NoError(t, err)
	require.Equal(t, packed, string(stored))
}
