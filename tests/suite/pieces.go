package suite

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/cluster"
)

// uploadTooLarge checks that an upload is refused as soon as it cannot fit into MaxPieces.
func uploadTooLarge(t *testing.T, s *Store) {
	requireRefused := func(got Answer) {
		t.Helper()
		RequireError(t, http.StatusRequestEntityTooLarge, got, "an upload that needs too many pieces")
		require.Contains(t, string(got.Body), "at most 32768 pieces", "the error does not name the limit")
	}
	for _, size := range []int64{MaxPieces*MaxPiece + 1, 1<<63 - 1} {
		header := tus("Upload-Length", strconv.FormatInt(size, 10))
		requireRefused(s.SendWith(t, http.MethodPost, ObjectURL(s.API[0], NewName()), header, nil))
	}
	u := s.forgeUpload(t, (MaxPieces-1)*MaxPiece+1000, time.Now()) // one short piece fits, but not two
	u.Body = NewBody(4000)
	requireRefused(s.Patch(t, s.API[0], u, 0, 999))
	s.RequirePatch(t, s.API[0], u, 0, 1000)
	s.RequirePatch(t, s.API[1], u, 1000, 2000) // absorbs the first piece
	requireRefused(s.Patch(t, s.API[1], u, 2000, 2001))
	s.RequirePatch(t, s.API[0], u, 2000, 4000)
}

// forgeUpload writes record 0 of an upload, which no POST could have written. It returns the upload without a body.
func (s *Store) forgeUpload(t *testing.T, size int64, begun time.Time) Upload {
	t.Helper()
	s.NeedProcesses(t)
	token := hash.Of(NewBody(32)).Hex()
	id := hash.Of([]byte(token)).Hex()
	u := Upload{Name: NewName(), ID: "/uploads/" + token}
	s.BeginUpload(t, nil) // creates the index
	record := fmt.Appendf(nil, `{"upload":%q,"number":0,"time":%d,"object":{"name":%q,"size":%d}}`,
		id, begun.UnixMilli(), u.Name, size)
	require.Equal(t, http.StatusCreated, s.putJSON(t, s.IndexURL()+"-uploads/_doc/"+id+"_0", record))
	return u
}

// AddLongestList adds an object that repeats one stored piece MaxPieces times, directly to Elasticsearch.
func (s *Store) AddLongestList(t *testing.T, name string, piece []byte) {
	t.Helper()
	s.Put(t, NewName(), piece)
	list, err := json.Marshal(slices.Repeat(entries(piece), MaxPieces))
	require.NoError(t, err)
	fields := fmt.Sprintf(`"size":%d,"hash":%q,"pieces":%d,"blobs":%s`, MaxPieces*len(piece), hash.Of(list), MaxPieces, list)
	require.Equal(t, http.StatusCreated, s.putDocument(t, name, 1, fields))
}

// longestList lets clients read from an object with MaxPieces pieces at the same time. The API service must stay
// within the memory that docs/reference/05-redundancy.md promises.
func longestList(t *testing.T, s *Store) {
	s = s.Another(t, func(*cluster.Config) {})
	name, piece := NewName(), NewBody(2*Stripe)
	s.AddLongestList(t, name, piece)
	var clients, begun sync.WaitGroup
	begun.Add(longOr(64, 2))
	for i := range longOr(64, 2) {
		clients.Go(func() {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, ObjectURL(s.API[0], name), nil)
			request.Header.Set("Range", fmt.Sprintf("bytes=%d-", i*500*len(piece)+i))
			response, err := s.HTTP.Do(request)
			begun.Done()
			if !assert.NoError(t, err) {
				return
			}
			defer response.Body.Close() // the rest is not wanted
			begun.Wait()
			got, err := io.ReadAll(io.LimitReader(response.Body, int64(len(piece))))
			assert.NoError(t, err)
			assert.True(t, bytes.Equal(slices.Concat(piece[i:], piece[:i]), got), "%d %.200q", response.StatusCode, got)
		})
	}
	clients.Wait()
	peak := PeakMemory(t, s.Cluster.API[0])
	t.Logf("peak memory: %d KiB", peak)
	require.Less(t, peak<<10, 256_000_000)
}

// longOr returns the number of clients in the long form of a test, or else in the usual one.
func longOr(long, usual int) int {
	if IsLong() {
		return long
	}
	return usual
}
