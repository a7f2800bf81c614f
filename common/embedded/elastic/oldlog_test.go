package elastic

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// smallLog returns five records as release 1.3 wrote them, without the zeros that follow them in a file.
func smallLog() []byte {
	var log []byte
	for _, text := range []string{
		`{"c":{"Indices":{"i":{"Mapping":{},"Aliases":{},"History":"H"}}}}`,
		`{"i":"i","id":"a","s":{"name":"a"}}`,
		`{"i":"i","id":"a"}`,
		`{"i":"i","id":"b","s":{"name":"世 \"界\"\n","n":[-1.5e3,true,null]}}`,
		`{"c":{"Indices":{"copy":{"Mapping":{},"Aliases":{}}},"Source":"i"}}`,
	} {
		sum := crc32.Checksum([]byte(text+"\n"), crc32.MakeTable(crc32.Castagnoli))
		log = fmt.Appendf(log, "%08x%s\n", sum, text)
	}
	return log
}

func withZeros(content []byte, n int) []byte { return slices.Concat(content, make([]byte, n)) }

// lineStart returns the offset of the line that includes an offset.
func lineStart(content []byte, at int) int { return bytes.LastIndexByte(content[:at], '\n') + 1 }

// requireDamaged requires that a log is refused because of the line at an offset, and that nothing else is left.
func requireDamaged(t *testing.T, content []byte, offset int) {
	t.Helper()
	dir := dirWith(t, logName, content)

	_, err := openStore(dir)
	require.ErrorContains(t, err, fmt.Sprintf("is damaged at offset %d,", offset), "%q", content)
	require.Equal(t, content, readFile(t, dir, logName))

	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1)
}

// TestLogIsImported checks the sequence numbers and the history too, because the journal remembers them.
func TestLogIsImported(t *testing.T) {
	dir := dirWith(t, logName, withZeros(smallLog(), 100))
	s := start(t, dir)

	for _, index := range []string{"i", "copy"} {
		require.Equal(t, http.StatusNotFound, s.send("GET /"+index+"/_doc/a").Code)
		require.Contains(t, s.must("GET /%s/_doc/b", index), `"_seq_no":2,`)
		require.Equal(t, []string{`{"name":"世 \"界\"\n","n":[-1.5e3,true,null]}`},
			s.search("POST /"+index+"/_search {}").sources())
	}
	require.Contains(t, s.must("GET /i/_stats/docs?level=shards"), `"history_uuid":"H-0"`)
	require.NoFileExists(t, filepath.Join(dir, logName))
}

func TestFlippedBitInEveryByteIsRefused(t *testing.T) {
	good := withZeros(smallLog(), 4)
	for at := range good {
		bad := slices.Clone(good)
		bad[at] ^= 1 << (at % 8)
		requireDamaged(t, bad, lineStart(good, at))
	}
}

func TestEveryTornRecordIsDropped(t *testing.T) {
	for line := range bytes.Lines(smallLog()) {
		for size := range len(line) {
			require.True(t, isTorn(line[:size]), "%q", line[:size])
			require.True(t, isTorn(withZeros(line[:size], 16)), "%q", line[:size])
		}
	}

	good := smallLog()
	s := start(t, dirWith(t, logName, good[:len(good)-5]))
	s.must("GET /i/_doc/b")
	require.Equal(t, http.StatusNotFound, s.send("GET /copy").Code)
}

func TestZerosInTheMiddleAreRefused(t *testing.T) {
	good := smallLog()
	for at := 0; at < len(good)-100; at += 10 {
		bad := withZeros(good, 16)
		clear(bad[at : at+100])
		requireDamaged(t, bad, lineStart(good, at))
	}
}

func TestWriteToUnknownIndexIsRefused(t *testing.T) {
	_, writes, _ := bytes.Cut(smallLog(), []byte("\n"))
	requireDamaged(t, writes, 0)
}

// TestAdviceWorks runs the command in the error message.
func TestAdviceWorks(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "reader's store")
	path := filepath.Join(dir, logName)
	content := smallLog()
	content[bytes.LastIndex(content, []byte(`"id":"a"`))] ^= 1 // in the third record
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.WriteFile(path, content, 0o600))

	_, err := Listen("127.0.0.1:0", dir)
	require.ErrorContains(t, err, path)
	require.ErrorContains(t, err, "the 2 intact ones")

	_, command, _ := strings.Cut(err.Error(), "start again: ")
	out, err := exec.Command("sh", "-c", command).CombinedOutput()
	require.NoError(t, err, "%s", out)

	start(t, dir).must("GET /i/_doc/a")
}

func TestNoCutIsAdvisedBeforeTheFirstWrite(t *testing.T) {
	content := smallLog()
	content[0] ^= 1

	_, err := openStore(dirWith(t, logName, content))
	require.ErrorContains(t, err, "backup")
	require.NotContains(t, err.Error(), "dd if=")
}
