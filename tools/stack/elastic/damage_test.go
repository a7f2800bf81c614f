package elastic

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// smallLog returns four records, without the zeros that follow them in a file.
func smallLog(t *testing.T) []byte {
	f := &volatile{}
	l := &log{file: f}
	for _, r := range []record{
		{Change: &change{Indices: map[string]*definition{"i": {}}}},
		{Index: "i", ID: "a", Source: []byte(`{"name":"a"}`)},
		{Index: "i", ID: "a"},
		{Index: "i", ID: "b", Source: []byte(`{"name":"世 \"界\"\n","n":[-1.5e3,true,null]}`)},
	} {
		_, _, err := l.append(r)
		require.NoError(t, err)
	}
	return bytes.TrimRight(f.seen, "\x00")
}

func withZeros(content []byte, n int) []byte { return slices.Concat(content, make([]byte, n)) }

// lineStart returns the offset of the line that includes an offset.
func lineStart(content []byte, at int) int { return bytes.LastIndexByte(content[:at], '\n') + 1 }

// requireDamaged requires that a log is refused because of the line at an offset, and stays unchanged.
func requireDamaged(t *testing.T, content []byte, offset int) {
	t.Helper()
	f := &volatile{seen: slices.Clone(content)}
	_, err := openStore(f)

	var damage *damageError
	require.ErrorAs(t, err, &damage, "%q", content)
	require.EqualValues(t, offset, damage.offset, "%q", content)
	require.Equal(t, content, f.seen)
}

func TestEveryFlippedBitIsRefused(t *testing.T) {
	for _, zeros := range []int{0, 16} {
		good := withZeros(smallLog(t), zeros)
		for at := range good {
			for bit := range 8 {
				bad := slices.Clone(good)
				bad[at] ^= 1 << bit
				requireDamaged(t, bad, lineStart(good, at))
			}
		}
	}
}

func TestEveryTornRecordIsDropped(t *testing.T) {
	good := smallLog(t)
	for _, zeros := range []int{0, 4096} {
		for size := range len(good) + 1 {
			f := &volatile{seen: withZeros(good[:size], zeros)}
			_, err := openStore(f)
			require.NoError(t, err, "%q", good[:size])
			require.Equal(t, string(good[:lineStart(good, size)]), string(f.seen))
		}
	}
}

func TestZerosInTheMiddleAreRefused(t *testing.T) {
	good := smallLog(t)
	for _, size := range []int{1, 100} {
		for at := range len(good) - size {
			bad := withZeros(good, 16)
			clear(bad[at : at+size])
			requireDamaged(t, bad, lineStart(good, at))
		}
	}
}

func TestWriteToUnknownIndexIsRefused(t *testing.T) {
	_, writes, _ := bytes.Cut(smallLog(t), []byte("\n"))
	requireDamaged(t, writes, 0)
}

// TestAdviceWorks runs the command in the error message.
func TestAdviceWorks(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "reader's store")
	path := filepath.Join(dir, "elastic.log")
	content := smallLog(t)
	content[bytes.LastIndex(content, []byte(`"id":"a"`))] ^= 1 // in the third record
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.WriteFile(path, content, 0o600))

	_, err := Listen("127.0.0.1:0", dir)
	require.ErrorContains(t, err, path)
	require.ErrorContains(t, err, "the 1 intact ones")

	_, command, _ := strings.Cut(err.Error(), "start again: ")
	out, err := exec.Command("sh", "-c", command).CombinedOutput()
	require.NoError(t, err, "%s", out)

	server, err := Listen("127.0.0.1:0", dir)
	require.NoError(t, err)
	require.Contains(t, server.store.indices, "i")
	require.NoError(t, server.Close())
}

func TestNoCutIsAdvisedBeforeTheFirstWrite(t *testing.T) {
	content := smallLog(t)
	content[0] ^= 1

	_, err := openStore(&volatile{seen: content})
	require.ErrorContains(t, err, "backup")
	require.NotContains(t, err.Error(), "dd if=")
}

// fullDisk is a file that takes all but the last byte of a write.
type fullDisk struct{ volatile }

func (f *fullDisk) WriteAt(p []byte, at int64) (int, error) {
	n, _ := f.volatile.WriteAt(p[:len(p)-1], at) // never fails
	return n, syscall.ENOSPC
}

func TestFailedAppendLeavesNothing(t *testing.T) {
	f := &fullDisk{volatile{seen: smallLog(t)}}
	s, err := openStore(f)
	require.NoError(t, err)

	_, _, err = s.log.append(record{Index: "i", ID: "b"})
	require.ErrorIs(t, err, syscall.ENOSPC)
	require.True(t, bytes.Equal(smallLog(t), f.seen))
}
