package es_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// blobOf returns the blob with this content.
func blobOf(content string) es.Blob {
	return es.Blob{Hash: hash.Of([]byte(content)), Size: int64(len(content))}
}

// whole returns the first version of an ordinary object.
func whole(name, content string) es.Metadata {
	return es.Metadata{Name: name, Version: 1, Size: int64(len(content)), Hash: blobOf(content).Hash.String()}
}

// inPieces returns the first version of an object with pieces.
func inPieces(name string, pieces ...string) es.Metadata {
	m := whole(name, strings.Join(pieces, ""))
	for _, content := range pieces {
		m.Pieces, m.Blobs = m.Pieces+1, append(m.Blobs, blobOf(content))
	}
	return m
}

func requireBlobs(t *testing.T, c *es.Client, m es.Metadata, want ...es.Blob) {
	t.Helper()
	got, err := c.Blobs(t.Context(), m)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// TestBlobs checks that every version lists its blobs, in order, and that only Blobs reads that list.
func TestBlobs(t *testing.T) {
	s := newServer(t)
	c, large := s.client(t), inPieces("large", "b", "aa", "b")
	addVersion(t, c, large)
	addVersion(t, c, whole("small", "b"))
	addVersion(t, c, es.Metadata{Name: "deleted"})
	require.Contains(t, s.send(t, http.MethodGet, "/@/_doc/small_1", ""), `"blobs":["`+blobOf("b").Hash.Hex()+`:1"]`)
	require.NotContains(t, s.send(t, http.MethodGet, "/@/_doc/deleted_1", ""), "blobs")
	versions := listVersions(t, c, "")
	requireBlobs(t, c, versions[0])
	requireBlobs(t, c, versions[1], large.Blobs...)
	requireBlobs(t, c, versions[2], blobOf("b"))

	s.send(t, http.MethodPut, "/@/_doc/large_1", `{"name":"large","version":1,"pieces":3,"blobs":["rubbish"]}`)
	require.Len(t, listVersions(t, c, "large"), 1)
	require.ErrorContains(t, errorOf(c.Blobs(t.Context(), large)), "large_1")
}

// TestPageOfBothKinds pages through versions with and without pieces, which come from two searches.
func TestPageOfBothKinds(t *testing.T) {
	c, ctx := newServer(t).client(t), t.Context()
	var want, got []es.Metadata
	for i, kind := range "LLLsLssssLs" {
		m := whole(fmt.Sprint("name ", i/2), "ab")
		if kind == 'L' {
			m = inPieces(m.Name, "a", "b")
		}
		m.Headers = map[string]string{"Etag": fmt.Sprint(i)}
		m.Version = addVersion(t, c, m)
		m.Blobs = nil
		want = slices.Insert(want, i-i%2, m)
	}
	require.NoError(t, c.RefreshVersions(ctx))
	for after := new(es.Position); after != nil; {
		page, next, err := c.Page(ctx, "", *after, 3)
		require.NoError(t, err)
		for _, listed := range page {
			got = append(got, listed.Metadata)
		}
		after = next
	}
	require.Equal(t, want, got)
	blobs, err := c.JoinBlobs(ctx, want[1:4])
	require.NoError(t, err)
	require.Equal(t, []es.Blob{blobOf("a"), blobOf("b"), blobOf("ab"), blobOf("a"), blobOf("b")}, blobs)
}

// TestPageReadsSummaries has a document that differs from its summary. A listing must not look at it.
func TestPageReadsSummaries(t *testing.T) {
	s := newServer(t)
	c, summary := s.client(t), base64.StdEncoding.EncodeToString([]byte(`{"name":"x","version":1,"size":7}`))
	s.send(t, http.MethodPut, "/@/_doc/x_1", `{"name":"x","version":1,"summary":"`+summary+`"}`)
	addVersion(t, c, inPieces("y", "a", "b"))
	require.Contains(t, s.send(t, http.MethodGet, "/@/_doc/y_1", ""), `"summary":`)
	require.NoError(t, c.RefreshVersions(t.Context()))
	page, _, err := c.Page(t.Context(), "x", es.Position{Name: "x", Version: 2}, 1)
	require.NoError(t, err)
	require.Equal(t, []es.Listed{{Metadata: es.Metadata{Name: "x", Version: 1, Size: 7}}}, page)
}

// TestPageLeavesNothingOut has a damaged summary, which the document makes up for, and a damaged
// document, which must keep its place in the page.
func TestPageLeavesNothingOut(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	s.send(t, http.MethodPut, "/@/_doc/a_1", `{"name":"a","version":1,"size":"7"}`)
	s.send(t, http.MethodPut, "/@/_doc/b_1", `{"name":"b","version":1,"size":7,"summary":"YQ=="}`)
	require.NoError(t, client.RefreshVersions(t.Context()))

	page, _, err := client.Page(t.Context(), "", es.Position{}, 10)
	require.NoError(t, err)
	require.Len(t, page, 2)
	require.Equal(t, "a", page[0].Name)
	require.ErrorIs(t, page[0].Err, es.ErrDamaged)
	require.Equal(t, es.Listed{Metadata: es.Metadata{Name: "b", Version: 1, Size: 7}}, page[1])
}

// TestPageWithReplacedObject replaces a version with pieces by one without, between the two searches.
func TestPageWithReplacedObject(t *testing.T) {
	direct := newServer(t)
	s, setFault := direct.behindProxy(t)
	client := s.client(t)
	addVersion(t, client, inPieces("x", "a", "b"))
	require.NoError(t, client.RefreshVersions(t.Context()))

	setFault(func(_ *http.Request, body string) (int, string) {
		if strings.Contains(body, "docvalue_fields") {
			direct.send(t, http.MethodPut, "/@/_doc/x_2", `{"name":"x","version":2,"size":7}`)
			direct.send(t, http.MethodPut, "/@/_doc/x_1", `{"version":1,"removed":true}`)
			direct.send(t, http.MethodPost, "/@/_refresh", "")
		}
		return passOn, ""
	})

	page, _, err := client.Page(t.Context(), "", es.Position{}, 10)
	require.NoError(t, err)
	require.Equal(t, []es.Listed{{Metadata: es.Metadata{Name: "x", Version: 2, Size: 7}}}, page)
}

// TestHalfDamagedBlob checks that damage to one half of "HEX:SIZE" does not hide the other half.
func TestHalfDamagedBlob(t *testing.T) {
	want := blobOf("abc")

	var blob es.Blob
	require.Error(t, blob.UnmarshalText([]byte(want.Hash.Hex()+":x")))
	require.Equal(t, want.Hash, blob.Hash)

	require.Error(t, blob.UnmarshalText([]byte("x:3")))
	require.Equal(t, want.Size, blob.Size)
}
