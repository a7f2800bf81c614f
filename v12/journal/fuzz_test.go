package journal

import (
	"context"
	"math"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// FuzzSegment decodes any bytes, as if they had the right hash. decode must not skip a part of them,
// and no head may crash a recovery or the writer. The writer reads heads from Elasticsearch, where no
// hash protects them.
func FuzzSegment(f *testing.F) {
	blob := `"` + strings.Repeat("ab", 32) + `:300"`
	head := `{"format":1,"number":3,"time":"2026-12-18T12:00:00Z","histories":["a","b"],"cursors":[1,-1],` +
		`"earlier":[` + blob + `,` + blob + `],`
	change := `{"id":"cat_1","source":{"name":"cat","version":1,"size":3}}` + "\n"

	for _, seed := range []string{
		`"checkpoint":0}`,
		`"checkpoint":3,"absorbed":[` + blob + `]}`,
		`"checkpoint":1,"copy":{"first":2,"cursors":[0,-1],"ends":[1,-1]}}`,

		// Positions that are not in their lists.
		`"checkpoint":4}`,
		`"checkpoint":-1}`,
		`"copy":{"first":4,"cursors":[0,0],"ends":[0,0]}}`,
		`"copy":{"first":-1,"cursors":[0,0],"ends":[0,0]}}`,
		`"copy":{"cursors":[0],"ends":[0,0]}}`,
		`"copy":{"cursors":[0,0,0],"ends":[0,0,1]}}`,

		`"checkpoint":1}}`, // json.Decoder.More takes the second brace for the end
	} {
		f.Add([]byte(head+seed+"\n"+change), "dog\"}\n<_1")
	}

	f.Fuzz(func(t *testing.T, content []byte, id string) {
		s, err := decode(content)
		if err != nil {
			return
		}

		longer, err := decode([]byte(string(content) + "\n" + change))
		require.NoError(t, err)
		require.Len(t, longer.changes, len(s.changes)+1, "decode stops before the end, and returns no error")

		if utf8.ValidString(id) { // as every name is
			s.add([]es.Change{{ID: id, Source: []byte("{}")}})
		}
		requireRoundTrip(t, s)

		read := func(context.Context, es.Blob) (segment, error) { return longer, nil }
		s.readAhead(t.Context(), read)

		hasSuccessor := 0 < s.Number && s.Number < math.MaxInt64
		if hasSuccessor && s.positionsFit() {
			requireSuccessor(t, s, read)
		}
	})
}

// requireRoundTrip requires that a segment means the same after it was stored and read.
func requireRoundTrip(t *testing.T, s segment) {
	s.Time = time.Time{} // package time parses some zones that it does not encode
	s.Complete = time.Time{}

	content, err := s.encode()
	require.NoError(t, err)
	require.Equal(t, 1+len(s.changes), strings.Count(string(content), "\n"), "each change needs exactly one line")

	decoded, err := decode(content)
	require.NoError(t, err)
	require.Equal(t, s.Head, decoded.Head)
	require.Equal(t, s.named(), decoded.named())
	require.Len(t, decoded.changes, len(s.changes))

	for i, change := range s.changes {
		require.Equal(t, change.ID, decoded.changes[i].ID)
		if want, isVersion := change.Version(); isVersion {
			got, _ := decoded.changes[i].Version()
			require.Equal(t, want, got)
		}
	}
}

// requireSuccessor does what a round of the writer does after s. The round after that must accept
// the result.
func requireSuccessor(t *testing.T, s segment, read readFunc) {
	index := state(0, "ab", 2, 2)
	next := s.next(s.Time)
	if err := next.follow(index); err != nil {
		return
	}

	documents := &pages{t: t, numbers: [][][]int64{{{0, 1}, {2}}, {{2}}}}
	ctx := context.WithValue(t.Context(), documents, true)
	_, err := next.fill(ctx, documents, index.GlobalCheckpoints, true)
	require.NoError(t, err)
	next.absorb(ctx, read, true)

	require.True(t, next.positionsFit(), "the writer would refuse its own head: %+v", next.Head)
}
