package es_test

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
	"gostore/tools/gate"
)

// TestConfirm checks that concurrent calls all succeed and change nothing, and that a version must
// be the one that the caller has read.
func TestConfirm(t *testing.T) {
	client := newServer(t).client(t)
	addVersion(t, client, inPieces("x", "a", "b"))
	version, err := client.Latest(t.Context(), "x")
	require.NoError(t, err)

	var confirming sync.WaitGroup
	for range 4 {
		confirming.Go(func() { assert.NoError(t, client.Confirm(t.Context(), "x", version)) })
	}
	confirming.Wait()
	requireBlobs(t, client, version, blobOf("a"), blobOf("b"))

	version.Size++
	requireUnavailable(t, client.Confirm(t.Context(), "x", version), "could not be confirmed")
}

// TestConfirmDiscarded lets a version vanish just before it is written back, as if a replica had
// taken over. Confirm must fail, and must not bring the version back.
func TestConfirmDiscarded(t *testing.T) {
	direct := newServer(t)
	s, setFault := direct.behindProxy(t)
	client := s.client(t)
	version := es.Metadata{Name: "x", Version: 1}
	addVersion(t, client, version)

	setFault(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut {
			direct.send(t, http.MethodPost, "/@/_bulk", `{"delete":{"_id":"x_1"}}`+"\n")
		}
		return passOn, ""
	})

	requireUnavailable(t, client.Confirm(t.Context(), "x", version), "could not be confirmed")
	require.ErrorIs(t, errorOf(client.Version(t.Context(), "x", 1)), es.ErrNotFound)
}

// TestCreateNeedsAcknowledgment loses the first response, so that the second attempt gets a conflict.
// Create can read its version then, but must fail unless it can also write it back.
func TestCreateNeedsAcknowledgment(t *testing.T) {
	s, setFault := newServer(t).behindProxy(t)
	client := s.client(t)

	var writes atomic.Int64
	setFault(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && writes.Add(1) != 2 {
			return gate.Lost, ""
		}
		return passOn, ""
	})

	err := client.Create(t.Context(), es.Metadata{Name: "x", Version: 1})
	require.ErrorIs(t, err, es.ErrUnreachable)
	require.NoError(t, errorOf(client.Version(t.Context(), "x", 1)))
}
