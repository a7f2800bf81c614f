package elastic

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/bbolt"
)

const searchAll = `POST /i/_search {"size":100}`

// smallFile returns a file with some pages of documents, and the response to searchAll.
func smallFile(t *testing.T) (content []byte, response string) {
	dir := t.TempDir()
	s := start(t, dir)
	s.must(createIndex)
	for n := range 40 {
		s.must(`PUT /i/_doc/id-%d {"name":"name-%[1]d","version":1,"blobs":["blob-%[1]d"],"text":"text-%[1]d"}`, n)
	}
	s.must("POST /i/_refresh")

	return readFile(t, dir, fileName), s.must(searchAll)
}

// requireRefused requires that a file is reported as damaged, and stays unchanged.
func requireRefused(t *testing.T, content []byte) {
	t.Helper()
	dir := dirWith(t, fileName, content)

	_, err := Listen("127.0.0.1:0", dir)
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, filepath.Join(dir, fileName))
	require.True(t, bytes.Equal(content, readFile(t, dir, fileName)), "the file has changed")
}

// TestChangedTextIsRefused damages each table. bbolt itself would notice none of this.
func TestChangedTextIsRefused(t *testing.T) {
	good, _ := smallFile(t)
	for text, changed := range map[string]string{
		"text-39":     "text-3:",
		"id-39":       "id-3:",
		"name-39\x00": "name-3:\x00",
		"blob-39\x00": "blob-3:\x00",
		`"Manual"`:    `"Manuel"`,
	} {
		require.Contains(t, string(good), text)
		requireRefused(t, bytes.ReplaceAll(good, []byte(text), []byte(changed)))
	}
}

// TestWrongHeaderIsRefused fails if bbolt may fall back to the other header, and so to an older state.
func TestWrongHeaderIsRefused(t *testing.T) {
	good, _ := smallFile(t)
	for _, at := range []int{40, pageSize + 40} {
		bad := slices.Clone(good)
		bad[at] ^= 1
		requireRefused(t, bad)
	}
}

// TestShortFileIsRefused fails if an empty file passes for a new store.
func TestShortFileIsRefused(t *testing.T) {
	good, _ := smallFile(t)
	for _, size := range []int{0, 100, 2 * pageSize, 5 * pageSize} {
		requireRefused(t, good[:size])
	}
}

// TestLostPageIsRefusedOrUnused overwrites each page with zeros.
func TestLostPageIsRefusedOrUnused(t *testing.T) {
	good, want := smallFile(t)
	refused := 0
	for at := 0; at < len(good); at += pageSize {
		bad := slices.Clone(good)
		clear(bad[at : at+pageSize])

		server, err := Listen("127.0.0.1:0", dirWith(t, fileName, bad))
		if err != nil {
			require.ErrorIs(t, err, ErrDamaged)
			refused++
			continue
		}
		require.Equal(t, want, testServer{server, t}.must(searchAll))
		require.NoError(t, server.Close())
	}
	require.Greater(t, refused, 5)
}

// TestLaterDamageIsAnError changes each table under a running server. A changed key must not hide a document.
func TestLaterDamageIsAnError(t *testing.T) {
	good, _ := smallFile(t)
	const searchBlob = `POST /i/_search {"query":{"range":{"blobs":{"gte":"blob-25","lt":"blob-26"}}}}`
	const searchName = `POST /i/_search {"query":{"term":{"name":"name-25"}}}`

	for _, damage := range []struct{ text, changed, request string }{
		{"text-25", "text-2:", "GET /i/_doc/id-25"},
		{"text-25", "text-2:", searchAll},
		{"id-25", "id-0:", "GET /i/_doc/id-25"},
		{"id-25", "id-9:", "GET /i/_doc/id-25"},
		{"id-25", "id-9:", "PUT /i/_doc/id-25?op_type=create {}"},
		{"name-25\x00", "name-0:\x00", searchName},
		{"name-25\x00", "name-9:\x00", searchName},
		{"blob-25\x00", "blob-0:\x00", searchBlob},
		{"blob-25\x00", "blob-9:\x00", searchBlob},
	} {
		dir := dirWith(t, fileName, good)
		s := start(t, dir)
		overwrite(t, dir, bytes.ReplaceAll(good, []byte(damage.text), []byte(damage.changed)))

		assert.Equal(t, http.StatusInternalServerError, s.send(damage.request).Code, "%q", damage)
		require.ErrorIs(t, failureOf(t, s), ErrDamaged)
	}
}

// TestChangedKeyHidesNothing changes each copy of some keys alone. The tree has copies in its branches.
func TestChangedKeyHidesNothing(t *testing.T) {
	const documents = 40
	idOf := func(n int) string { return fmt.Sprintf("id-%02d-%s", n, strings.Repeat("x", 400)) }

	dir := t.TempDir()
	s := start(t, dir)
	s.must(createIndex)
	for n := range documents {
		s.must("PUT /i/_doc/%s {}", idOf(n))
	}
	good := readFile(t, dir, fileName)

	for _, match := range regexp.MustCompile(`id-2\d-x`).FindAllIndex(good, -1) {
		for _, digit := range []byte("09") {
			bad := slices.Clone(good)
			bad[match[0]+len("id-")] = digit

			dir := dirWith(t, fileName, good)
			s := start(t, dir)
			overwrite(t, dir, bad)
			for n := range documents {
				require.NotEqual(t, http.StatusNotFound, s.send("GET /i/_doc/"+idOf(n)).Code, "offset %d", match[0])
			}
		}
	}
}

// overwrite changes the file of a running server.
func overwrite(t *testing.T, dir string, content []byte) {
	file, err := os.OpenFile(filepath.Join(dir, fileName), os.O_WRONLY, 0)
	require.NoError(t, err)
	defer file.Close() // the server reads the page cache

	_, err = file.WriteAt(content, 0)
	require.NoError(t, err)
}

func failureOf(t *testing.T, s testServer) error {
	select {
	case err := <-s.Failure():
		return err
	default:
		require.FailNow(t, "the server has reported no failure")
		return nil
	}
}

// TestBrokenFileEndsAllRequests fails if a running server crashes, hangs, or shows an older state.
func TestBrokenFileEndsAllRequests(t *testing.T) {
	good, _ := smallFile(t)
	zeros := make([]byte, len(good))

	for name, content := range map[string][]byte{
		"empty":        nil,
		"only headers": good[:2*pageSize],
		"zeros":        zeros,
		"zero pages":   slices.Concat(good[:2*pageSize], zeros[2*pageSize:]),
		"older copy":   good,
	} {
		for _, first := range []string{searchAll, `PUT /i/_doc/other {}`} {
			dir := dirWith(t, fileName, good)
			s := start(t, dir)
			if name == "older copy" {
				s.must(`PUT /i/_doc/new {}`)
			}
			require.NoError(t, os.WriteFile(filepath.Join(dir, fileName), content, 0o600))

			for _, request := range []string{first, "GET /i/_doc/id-1", `PUT /i/_doc/last {}`, "GET /i"} {
				require.Equal(t, http.StatusInternalServerError, s.send(request).Code, "%s: %s", name, request)
			}
			require.ErrorIs(t, failureOf(t, s), ErrDamaged, name)
			_ = s.Close() // it must return, with or without the failure
		}
	}
}

// TestWrongNumberIsRefusedOrUnused flips bits in the headers and first elements of all pages. Such
// damage makes bbolt itself crash, or use all memory.
func TestWrongNumberIsRefusedOrUnused(t *testing.T) {
	good, want := smallFile(t)
	dir := t.TempDir()
	random := rand.New(rand.NewPCG(1, 1))

	for range 300 {
		bad := slices.Clone(good)
		at := random.IntN(len(good)/pageSize)*pageSize + random.IntN(pageHeaderSize+3*elementSize)
		bad[at] ^= 1 << random.IntN(8)
		require.NoError(t, os.WriteFile(filepath.Join(dir, fileName), bad, 0o600))

		server, err := Listen("127.0.0.1:0", dir)
		if err != nil {
			require.ErrorIs(t, err, ErrDamaged, "offset %d", at)
			continue
		}
		require.Equal(t, want, testServer{server, t}.must(searchAll), "offset %d", at)
		testServer{server, t}.must(`PUT /i/_doc/new {}`)
		require.NoError(t, server.Close())
	}
}

func TestNewerFileIsRefused(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir)
	err := s.store.db.Update(func(tx *bbolt.Tx) error { return catalogOf(tx).put([]byte(versionKey), []byte("2")) })
	require.NoError(t, err)
	require.NoError(t, s.Close())

	_, err = Listen("127.0.0.1:0", dir)
	require.ErrorContains(t, err, "use a newer release")
}

// TestInterruptedCreationIsRepeated has the file that a crash during the first start leaves.
func TestInterruptedCreationIsRepeated(t *testing.T) {
	s := start(t, dirWith(t, fileName+".new", []byte("incomplete")))
	s.must(createIndex)
}
