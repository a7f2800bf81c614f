package suite

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// ranges requests byte ranges in all forms of RFC 9110. Each must get 206, 416 or the whole object, as the RFC says.
func ranges(t *testing.T, s *Store) {
	name, body := NewName(), s.NewBody(1_000_000)
	s.Put(t, name, body)
	for _, c := range []struct {
		asked    string
		status   int
		from, to int
	}{
		{"bytes=0-0", 206, 0, 1},
		{"bytes=-1", 206, 999_999, 1_000_000},
		{"bytes=-2000000", 206, 0, 1_000_000},
		{"bytes=0-9999999", 206, 0, 1_000_000},
		{"bytes=0-99999999999999999999", 206, 0, 1_000_000},
		{"Bytes=5-", 206, 5, 1_000_000},
		{"bytes=5-5", 206, 5, 6},
		{"bytes=1000000-", 416, 0, 0},
		{"bytes=99999999999999999999-", 416, 0, 0},
		{"bytes=-0", 416, 0, 0},
		{"items=0-1", 200, 0, 1_000_000},
		{"bytes=0-1,3-4", 200, 0, 1_000_000},
		{"bytes=5-2", 200, 0, 1_000_000},
		{"bytes=x", 200, 0, 1_000_000},
		{"bytes=-", 200, 0, 1_000_000},
		{"bytes=+1-2", 200, 0, 1_000_000},
		{"bytes=", 200, 0, 1_000_000},
		{"bytes", 200, 0, 1_000_000},
	} {
		t.Run(c.asked, func(t *testing.T) {
			got := s.getRange(t, name, http.Header{"Range": {c.asked}})
			if c.status == http.StatusRequestedRangeNotSatisfiable {
				RequireError(t, c.status, got, "Range:", c.asked)
				requireResponseHeader(t, got, "Content-Range", "bytes */1000000")
				return
			}
			require.Equal(t, c.status, got.Status, "Range: %s gets %d instead of %d", c.asked, got.Status, c.status)
			require.True(t, bytes.Equal(body[c.from:c.to], got.Body),
				"Range: %s does not get the bytes from %d to %d", c.asked, c.from, c.to-1)
			requireResponseHeader(t, got, "Content-Length", fmt.Sprint(c.to-c.from))
			requireResponseHeader(t, got, "Accept-Ranges", "bytes")
			want := ""
			if c.status == http.StatusPartialContent {
				want = fmt.Sprintf("bytes %d-%d/1000000", c.from, c.to-1)
			}
			requireResponseHeader(t, got, "Content-Range", want)
		})
	}
}

// requireResponseHeader checks a header of a response. An empty want means that it must be absent.
func requireResponseHeader(t *testing.T, got Answer, name, want string) {
	t.Helper()
	value := got.Header.Get(name)
	require.True(t, value == want, "the header %s of the response is %q instead of %q", name, value, want)
}

// describeRequest adds headers to the words for a request: "a GET with If-Match: * and Range: bytes=0-9".
func describeRequest(request string, header http.Header) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(header)) {
		lines = append(lines, name+": "+header.Get(name))
	}

	if len(lines) == 0 {
		return request
	}
	return request + " with " + strings.Join(lines, " and ")
}

func (s *Store) getRange(t *testing.T, name string, header http.Header) Answer {
	t.Helper()
	return s.sendWith(t, http.MethodGet, name, header)
}

func (s *Store) sendWith(t *testing.T, method, name string, header http.Header) Answer {
	t.Helper()
	got, err := s.DoWith(t.Context(), method, ObjectURL(s.API[0], name), header, nil)
	require.NoError(t, err)
	return got
}

// rangeOfNothing requests ranges of an empty object. The response must be 416 or the empty object.
func rangeOfNothing(t *testing.T, s *Store) {
	name := NewName()
	s.Put(t, name, nil)
	for _, asked := range []string{"bytes=0-", "bytes=-0", "bytes=0-0"} {
		got := s.getRange(t, name, http.Header{"Range": {asked}})
		RequireError(t, http.StatusRequestedRangeNotSatisfiable, got, "the range", asked, "of an empty object")
		requireResponseHeader(t, got, "Content-Range", "bytes */0")
	}
	got := s.getRange(t, name, http.Header{"Range": {"bytes=-5"}}) // the last 5 bytes, or all if there are fewer
	require.Equal(t, http.StatusOK, got.Status, "the last bytes of an empty object are not the whole object")
	require.Zero(t, len(got.Body), "the last bytes of an empty object are not empty")
}

// conditions sends conditional requests (RFC 9110, section 13). Clients use them for caching and to resume downloads.
// If a condition fails, If-Range must get the whole object, If-Match 412, and If-None-Match 304.
func conditions(t *testing.T, s *Store) {
	name, body := NewName(), s.NewBody(1000)
	s.Put(t, name, body)
	etag := s.Get(t, name).Header.Get("ETag")
	for _, c := range []struct {
		header http.Header
		status int
		size   int
	}{
		{http.Header{"Range": {"bytes=0-9"}, "If-Range": {etag}}, 206, 10},
		{http.Header{"Range": {"bytes=0-9"}, "If-Range": {`"another"`}}, 200, 1000},
		{http.Header{"Range": {"bytes=0-9"}, "If-Range": {"W/" + etag}}, 200, 1000},
		{http.Header{"Range": {"bytes=0-9"}, "If-Range": {"Sat, 29 Oct 2033 19:43:31 GMT"}}, 200, 1000},
		{http.Header{"If-None-Match": {etag}}, 304, 0},
		{http.Header{"If-None-Match": {`"another", W/` + etag}}, 304, 0},
		{http.Header{"If-None-Match": {"*"}, "Range": {"bytes=0-9"}}, 304, 0},
		{http.Header{"If-None-Match": {`"another"`}}, 200, 1000},
		{http.Header{"If-Match": {etag}}, 200, 1000},
		{http.Header{"If-Match": {"*"}}, 200, 1000},
		{http.Header{"If-Match": {`"another", "a third"`}}, 412, -1},
		{http.Header{"If-Match": {"W/" + etag}}, 412, -1},
		{http.Header{"If-Match": {`"another"`}, "If-None-Match": {etag}}, 412, -1},
	} {
		got := s.getRange(t, name, c.header)
		request := describeRequest("a GET", c.header)
		if c.size < 0 {
			RequireError(t, c.status, got, request)
			continue
		}
		require.Equal(t, c.status, got.Status, "%s gets %d instead of %d", request, got.Status, c.status)
		require.Equal(t, c.size, len(got.Body), "%s gets %d bytes instead of %d", request, len(got.Body), c.size)
		requireResponseHeader(t, got, "ETag", etag)

		headStatus := c.status
		if c.status == http.StatusPartialContent { // HEAD ignores Range
			headStatus = http.StatusOK
		}
		head := s.sendWith(t, http.MethodHead, name, c.header)
		RequireStatus(t, headStatus, head, describeRequest("a HEAD", c.header))
		requireResponseHeader(t, head, "Content-Range", "")
	}
}

// rangesAroundStripes requests ranges of an old version that start or end at the borders of blocks and stripes, with
// all shards and with two missing. Each must return exactly its bytes.
func rangesAroundStripes(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	body := s.NewBody(3*Stripe + 777)
	name, files, _ := s.PutShards(t, body)
	s.Put(t, name, s.NewBody(10))

	borders := []int{
		1, Stripe - 1, Stripe + 1, 2 * Stripe, 3*Stripe + 1, len(body), // a run without flags has only these
		0, 131_071, 131_072, 131_073, Stripe, 3*Stripe - 1, 3 * Stripe, len(body) - 1,
	}
	borders = borders[:Size(6, len(borders))]
	slices.Sort(borders)

	for i, from := range borders {
		for _, to := range borders[i+1:] {
			for _, lost := range []int{0, 2} {
				for _, file := range files[:lost] {
					_ = os.Remove(file) // it may be missing already
				}
				header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", from, to-1)}}
				got, err := s.DoWith(t.Context(), http.MethodGet, ObjectURL(s.API[0], name)+"?version=1", header, nil)
				request := describeRequest(fmt.Sprintf("with %d shards missing, a GET", lost), header)
				require.NoError(t, err, "%s breaks off after %d bytes", request, len(got.Body))
				RequireStatus(t, http.StatusPartialContent, got, request)
				require.True(t, bytes.Equal(body[from:to], got.Body), "%s gets other bytes than were put", request)
			}
		}
	}
}

// rangesOfPieces requests ranges that begin and end in each piece of an object. If it fails, a
// client that resumes the download of a large upload gets wrong bytes, or none.
func rangesOfPieces(t *testing.T, s *Store) {
	// None of these is merged: it is full, follows a full one, or has at most half the size of the
	// one before it.
	sizes := []int{2*Stripe + 5000, Stripe + 1000, 1000, MaxPiece, Stripe + 777}
	borders := []int{0}
	for i, size := range sizes {
		borders = append(borders, borders[i]+size)
	}

	u := s.BeginUpload(t, s.NewBody(borders[len(sizes)]))
	for i := range sizes {
		s.RequirePatch(t, s.API[0], u, borders[i], borders[i+1])
	}
	pieces := s.piecesOf(t, u)
	require.Equal(t, len(sizes), pieces, "the object has %d pieces instead of %d", pieces, len(sizes))

	for i, size := range sizes {
		start, end := borders[i], borders[i+1]
		lastStripe := start + (size-1)/Stripe*Stripe

		s.requireRange(t, u, start, start+1)
		s.requireRange(t, u, end-1, end)
		s.requireRange(t, u, lastStripe+10, lastStripe+20)
		s.requireRange(t, u, max(lastStripe-10, 0), lastStripe+10)

		if end < len(u.Body) {
			s.requireRange(t, u, end-10, end+1)
		}
	}

	// These contain whole pieces.
	s.requireRange(t, u, 1, borders[3])
	s.requireRange(t, u, borders[1]+1, len(u.Body))
}

// requireRange checks the byte range [from, to) of a complete upload.
func (s *Store) requireRange(t *testing.T, u Upload, from, to int) {
	t.Helper()
	asked := fmt.Sprintf("bytes=%d-%d", from, to-1)

	got, err := s.DoWith(t.Context(), http.MethodGet, ObjectURL(s.API[0], u.Name), http.Header{"Range": {asked}}, nil)
	require.NoError(t, err, "Range: %s of an object in pieces breaks off after %d bytes", asked, len(got.Body))
	RequireStatus(t, http.StatusPartialContent, got, "Range:", asked, "of an object in pieces")
	require.True(t, bytes.Equal(u.Body[from:to], got.Body),
		"Range: %s of an object in pieces gets other bytes than were uploaded", asked)
}
