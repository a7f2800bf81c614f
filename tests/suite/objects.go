package suite

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/names"
)

// putThenGet stores objects from 0 bytes to many MiB, and reads them back.
func putThenGet(t *testing.T, s *Store) {
	for _, size := range []int{0, 1, 4 << 10, 1<<20 + 1, Size(2<<20, 40<<20)} {
		name := NewName()
		body := NewBody(size)
		s.Put(t, name, body)

		got := s.Get(t, name)
		RequireStatus(t, http.StatusOK, got, "the GET of a stored object")
		require.Equal(t, strconv.Itoa(size), got.Header.Get("Content-Length"),
			"Content-Length is not the size of the object")
		require.True(t, bytes.Equal(body, got.Body),
			"a GET returns %d bytes, different from the %d that were put", len(got.Body), size)
	}
}

// head checks that HEAD returns the length of an object without its bytes, and 404 for an unknown
// one.
func head(t *testing.T, s *Store) {
	name := NewName()
	s.Put(t, name, NewBody(1000))

	got := s.Send(t, http.MethodHead, ObjectURL(s.API[0], name), nil)
	require.Equal(t, http.StatusOK, got.Status, "the HEAD of a stored object does not return 200")
	require.Equal(t, "1000", got.Header.Get("Content-Length"), "HEAD does not send the size as Content-Length")
	require.Empty(t, got.Body, "the response to HEAD has a body")

	got = s.Send(t, http.MethodHead, ObjectURL(s.API[0], NewName()), nil)
	require.Equal(t, http.StatusNotFound, got.Status, "the HEAD of an unknown object does not return 404")
}

// unknownObject checks that the GET of an object that was never stored returns 404.
func unknownObject(t *testing.T, s *Store) {
	RequireError(t, http.StatusNotFound, s.Get(t, NewName()), "the GET of an unknown object")
}

// overwrite stores four bodies under one name. Each GET must return the newest.
func overwrite(t *testing.T, s *Store) {
	name := NewName()
	for _, size := range []int{1000, 10, 0, 100_000} {
		body := NewBody(size)
		s.Put(t, name, body)
		s.RequireObject(t, name, body)
	}
}

// overwriteWhileReading replaces an object while it is being read. The reader must get the complete
// old one.
func overwriteWhileReading(t *testing.T, s *Store) {
	name := NewName()
	oldBody := NewBody(32 << 20) // too large for the connection's buffers
	s.Put(t, name, oldBody)

	response, err := s.HTTP.Get(ObjectURL(s.API[0], name))
	require.NoError(t, err)
	defer response.Body.Close() // ignore the error: ReadAll reads the whole body

	newBody := NewBody(100)
	s.Put(t, name, newBody)
	s.RequireObject(t, name, newBody)

	got, err := io.ReadAll(response.Body)
	require.NoError(t, err, "a running GET breaks off when its object is overwritten")
	require.True(t, bytes.Equal(oldBody, got),
		"a running GET returns %d bytes, different from the %d of the old object", len(got), len(oldBody))
}

// concurrentOverwrites writes and reads one name concurrently. Every read must return one complete
// body.
func concurrentOverwrites(t *testing.T, s *Store) {
	var bodies [][]byte
	for i := range 8 {
		letter := byte('a' + i)
		bodies = append(bodies, bytes.Repeat([]byte{letter}, 50_000+i))
	}
	name := NewName()
	s.Put(t, name, bodies[0])

	var workers errgroup.Group
	for i, body := range bodies {
		api := s.API[i%len(s.API)]
		workers.Go(func() error { return s.TryPut(t.Context(), api, name, body) })
		workers.Go(func() error { return s.tryGetOneOf(t.Context(), api, name, bodies) })
	}
	require.NoError(t, workers.Wait())

	require.NoError(t, s.tryGetOneOf(t.Context(), s.API[0], name, bodies))
}

// tryGetOneOf gets an object. It returns an error unless the status is 200 and the body is one of
// bodies.
func (s *Store) tryGetOneOf(ctx context.Context, api, name string, bodies [][]byte) error {
	got, err := s.Do(ctx, http.MethodGet, ObjectURL(api, name), nil)
	if err != nil {
		return err
	}
	if got.Status != http.StatusOK {
		return fmt.Errorf("GET %s gets %d instead of 200: %s", name, got.Status, got.Excerpt())
	}

	for _, body := range bodies {
		if bytes.Equal(body, got.Body) {
			return nil
		}
	}
	return fmt.Errorf("GET %s returns %d bytes that were never put", name, len(got.Body))
}

// putOfUnknownLength sends PUTs without Content-Length. Their objects must be stored.
func putOfUnknownLength(t *testing.T, s *Store) {
	for _, size := range []int{0, 1, 3 << 20} {
		name := NewName()
		body := NewBody(size)
		reader := io.MultiReader(bytes.NewReader(body)) // hides the length from net/http
		request, err := http.NewRequest(http.MethodPut, ObjectURL(s.API[0], name), reader)
		require.NoError(t, err)
		require.Zero(t, request.ContentLength, "the test has failed to hide the length of the body")

		response, err := s.HTTP.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, http.StatusOK, response.StatusCode, "a PUT without Content-Length does not get 200")
		s.RequireObject(t, name, body)
	}
}

// fileOnDisk checks that a PUT leaves one file with the object's name and bytes.
func fileOnDisk(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	name := "a b/ü " + NewName()
	body := NewBody(10_000)
	s.Put(t, name, body)

	file := s.RequireFiles(t, 1, body[:prefixLen])[0]
	fileName, err := names.File(name)
	require.NoError(t, err)
	wantPath := s.OwnerOf(t, file).Root + "/objects/" + fileName
	require.Equal(t, wantPath, file, "the file does not have the name that names.File returns")

	got, err := os.ReadFile(file)
	require.NoError(t, err)
	require.True(t, bytes.Equal(body, got), "the file does not have the bytes that were put")
}
