package suite

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
)

// wrongBody sends a body that does not match its Digest header. Nothing must be stored.
func wrongBody(t *testing.T, s *Store) {
	for _, size := range []int{1, 1000, 3 << 20} {
		name, body := NewName(), NewBody(max(size, prefixLen))
		other := bytes.Clone(body)
		other[len(other)-1]++
		RequireError(t, http.StatusBadRequest,
			s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), http.Header{"Digest": {digest(other)}}, body),
			"a PUT with the wrong hash")
		s.requireNothingOf(t, name, body[:prefixLen])
	}
	name := NewName()
	RequireError(t, http.StatusBadRequest,
		s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), http.Header{"Digest": {digest([]byte("x"))}}, nil))
	RequireError(t, http.StatusNotFound, s.Get(t, name))
}

// wrongBodyOfStoredContent sends the digest of a stored object with a different body. Knowing a digest must not be
// enough to read the object.
func wrongBodyOfStoredContent(t *testing.T, s *Store) {
	name, stolen, body := NewName(), NewName(), NewBody(1000)
	s.Put(t, name, body)
	header := http.Header{"Digest": {digest(body)}}
	for _, wrong := range [][]byte{nil, []byte("x"), make([]byte, 1000), append(bytes.Clone(body), 0)} {
		RequireError(t, http.StatusBadRequest, s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], stolen), header, wrong),
			"a PUT with the hash of a stored blob and another body")
	}
	RequireError(t, http.StatusNotFound, s.Get(t, stolen))
	s.RequireObject(t, name, body)
}

// storedContentMustBeSentAgain sends "Expect: 100-continue" with the digest of a stored object. The server must still
// ask for the body.
func storedContentMustBeSentAgain(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(1000)
	s.Put(t, name, body)
	request, err := http.NewRequest(http.MethodPut, ObjectURL(s.API[0], NewName()), nil)
	require.NoError(t, err)
	got := s.rawRequest(t, fmt.Sprintf(
		"PUT %s HTTP/1.1\r\nHost: store\r\nExpect: 100-continue\r\nContent-Length: %d\r\nDigest: %s\r\n\r\n",
		request.URL.Path, len(body), digest(body)))
	require.Equal(t, http.StatusContinue, got.Status, "the server does not read the body if it knows the digest")
}

// equalContentIsStoredOnce stores one body under six names. It must be on disk once.
func equalContentIsStoredOnce(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := NewBody(10_000)
	for i := range 6 {
		name := NewName()
		require.NoError(t, s.TryPut(t.Context(), s.API[i%len(s.API)], name, body))
		s.RequireObject(t, name, body)
	}
	s.RequireFiles(t, 1, body[:prefixLen])
}

// equalContentAtOnce puts the same body under 16 names concurrently. All objects must be readable.
func equalContentAtOnce(t *testing.T, s *Store) {
	body, names := NewBody(300_000), make([]string, 16)
	var putting errgroup.Group
	for i := range names {
		names[i] = NewName()
		putting.Go(func() error { return s.TryPut(t.Context(), s.API[i%len(s.API)], names[i], body) })
	}
	require.NoError(t, putting.Wait())
	for _, name := range names {
		s.RequireObject(t, name, body)
	}
}

// equalContentMeets puts the same body ten times concurrently, through all API services. The data services must keep
// only one file of it.
func equalContentMeets(t *testing.T, s *Store) { requireEqualContentMeets(t, s, 1) }

// requireEqualContentMeets puts the same body ten times concurrently, and requires n files.
func requireEqualContentMeets(t *testing.T, s *Store, n int) {
	t.Helper()
	s.NeedProcesses(t)
	for range 5 {
		body := NewBody(300_000)
		var putting errgroup.Group
		for i := range 10 {
			putting.Go(func() error { return s.TryPut(t.Context(), s.API[i%len(s.API)], NewName(), body) })
		}
		require.NoError(t, putting.Wait())
		require.Len(t, s.contentFiles(t, body), n)
	}
}

// unreadableFiles replaces every file of an object with a directory, so that no data service can read it. A PUT of the
// same body under another name must make both objects readable.
func unreadableFiles(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	old, name, body := NewName(), NewName(), NewBody(300_000)
	s.Put(t, old, body)
	files := s.contentFiles(t, body)
	require.NotEmpty(t, files)
	for _, file := range files {
		require.NoError(t, os.Remove(file))
		require.NoError(t, os.Mkdir(file, 0o755))
	}
	got, err := s.Do(t.Context(), http.MethodGet, ObjectURL(s.API[0], old), nil)
	require.True(t, err != nil || got.Status >= 500, "%d", got.Status)
	s.Put(t, name, body)
	s.RequireObject(t, name, body)
	s.RequireObject(t, old, body)
}

// contentFiles returns the files that store body, on all data services.
func (s *Store) contentFiles(t *testing.T, body []byte) (files []string) {
	t.Helper()
	for _, p := range s.Cluster.Data {
		found, err := filepath.Glob(s.PathOf(p.Root, hash.Of(body).Hex()+"*"))
		require.NoError(t, err)
		files = append(files, found...)
	}
	return files
}

// putRepairsCorruptFile corrupts a file, then puts the same body again before a GET notices. Both objects must be
// readable.
func putRepairsCorruptFile(t *testing.T, s *Store) {
	name, again, body := NewName(), NewName(), NewBody(1000)
	s.Put(t, name, body)
	flip(t, s.RequireFiles(t, 1, body[:prefixLen])[0], 500)
	s.Put(t, again, body)
	require.NoError(t, s.TryGet(t.Context(), s.API[0], again, body),
		"a PUT has relied on a corrupt file: it got 200, but its object cannot be read")
	s.RequireObject(t, name, body)
}

// corruptFile damages the only file of an object in several ways. A GET must fail and quarantine the file, and a PUT of
// the same body must restore the object.
func corruptFile(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	for what, damage := range map[string]func(content []byte) []byte{
		"first byte":  func(content []byte) []byte { content[0]++; return content },
		"last byte":   func(content []byte) []byte { content[len(content)-1]++; return content },
		"cut short":   func(content []byte) []byte { return content[:len(content)-1] },
		"cut to half": func(content []byte) []byte { return content[:len(content)/2] },
		"emptied":     func([]byte) []byte { return nil },
		"made longer": func(content []byte) []byte { return append(content, 0) },
		"zeroed":      func(content []byte) []byte { return make([]byte, len(content)) },
	} {
		for _, size := range []int{1000, 3 << 20} {
			s.damage(t, fmt.Sprint(what, size), NewBody(size), damage)
		}
	}
}

func (s *Store) damage(t *testing.T, what string, body []byte, damage func(content []byte) []byte) {
	t.Helper()
	name := NewName()
	s.Put(t, name, body)
	file := s.RequireFiles(t, 1, body[:prefixLen])[0]
	require.NoError(t, os.WriteFile(file, damage(bytes.Clone(body)), 0o644))
	got, err := s.Do(t.Context(), http.MethodGet, ObjectURL(s.API[0], name), nil)
	require.True(t, err != nil || got.Status >= 500, "%s: %d %s", what, got.Status, got.Body)
	require.NoFileExists(t, file, what)
	require.FileExists(t, filepath.Join(s.OwnerOf(t, file).Root, "quarantine", filepath.Base(file)), what)
	require.Equal(t, http.StatusNotFound, s.Send(t, http.MethodGet, s.locateURL(name, body), nil).Status, what)
	RequireError(t, http.StatusServiceUnavailable, s.Get(t, name))
	s.Put(t, name, body)
	s.RequireObject(t, name, body)
}

// uploadInTwoPhases sends a data service uploads that are too short, too long, dropped or unknown. None of them may be
// stored. A complete upload must become visible with its commit, and not before.
func uploadInTwoPhases(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	temp := s.Cluster.Data[0].URL() + "/temp/"
	begin := func(content []byte, size string) Answer {
		return s.SendWith(t, http.MethodPost, temp+hash.Of(content).Hex(), http.Header{"Size": {size}}, nil)
	}
	body := NewBody(1000)
	begun := func() (uploadURL string) {
		t.Helper()
		got := begin(body, strconv.Itoa(len(body)))
		require.Equal(t, http.StatusOK, got.Status)
		return temp + strings.TrimSpace(string(got.Body))
	}
	for _, size := range []string{"", "-1", "1.5", "9223372036854775808", "many"} {
		RequireError(t, http.StatusBadRequest, begin(body, size))
	}
	RequireError(t, http.StatusBadRequest, s.SendWith(t, http.MethodPost, temp+"x", http.Header{"Size": {"1"}}, nil))
	for _, method := range []string{http.MethodPatch, http.MethodPut, http.MethodDelete} {
		RequireError(t, http.StatusNotFound, s.SendWith(t, method, temp+"unknown", nil, nil), "a", method,
			"of an unknown upload")
	}

	short := begun()
	require.Equal(t, http.StatusOK, s.Send(t, http.MethodPatch, short, body[:999]).Status,
		"the PATCH of a new upload does not return 200")
	RequireError(t, http.StatusBadRequest, s.SendWith(t, http.MethodPut, short, nil, nil),
		"the commit of 999 of 1000 bytes")
	RequireError(t, http.StatusBadRequest, s.Send(t, http.MethodPatch, begun(), append(bytes.Clone(body), 0)),
		"a PATCH with too many bytes")
	dropped := begun()
	require.Equal(t, http.StatusOK, s.Send(t, http.MethodPatch, dropped, body).Status)
	require.Equal(t, http.StatusNoContent, s.SendWith(t, http.MethodDelete, dropped, nil, nil).Status)
	RequireError(t, http.StatusNotFound, s.SendWith(t, http.MethodPut, dropped, nil, nil),
		"the commit of a dropped upload")
	s.RequireFiles(t, 0, body[:prefixLen])

	committed := begun()
	require.Equal(t, http.StatusOK, s.Send(t, http.MethodPatch, committed, body[:600]).Status)
	require.Equal(t, http.StatusOK, s.Send(t, http.MethodPatch, committed, body[600:]).Status,
		"an upload does not accept a second PATCH")
	where := s.API[0] + "/locate/" + url.PathEscape(hash.Of(body).String())
	require.Equal(t, http.StatusNotFound, s.Send(t, http.MethodGet, where, nil).Status, "not before it is committed")
	require.Equal(t, http.StatusOK, s.SendWith(t, http.MethodPut, committed, nil, nil).Status,
		"the commit of a complete upload does not return 200")
	require.Equal(t, http.StatusOK, s.Send(t, http.MethodGet, where, nil).Status,
		"the blob cannot be located after its commit")
	s.RequireFiles(t, 1, body[:prefixLen])
	require.Equal(t, body, s.Send(t, http.MethodGet, s.Cluster.Data[0].URL()+"/objects/"+hash.Of(body).Hex(), nil).Body)
}
