package s3

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestEmptyBodyNeedsReauthorization lets Elasticsearch drop the connection when an empty PUT is
// authorized again. That error wraps io.EOF, but does not mean that the body has passed its checks.
func TestEmptyBodyNeedsReauthorization(t *testing.T) {
	service := newServiceWithoutMetadata(t)
	r := &request{Request: httptest.NewRequest(http.MethodPut, "/photos/cat", nil), bucket: "photos", key: "cat"}
	version := es.Metadata{Name: r.objectName(), Headers: map[string]string{}}
	body, err := r.newVerifyingBody(r.Body, version.Headers)
	require.NoError(t, err)

	// The service has no Objects, so an attempt to store the body panics.
	store := func() { _, err = service.storeBody(t.Context(), r, version, body, nil) }
	require.NotPanics(t, store, "the body is stored although the request is not authorized")
	require.ErrorIs(t, err, es.ErrUnreachable)
}

// TestBodyBreaksOff checks that an error that wraps io.EOF is not the end of a body, neither before
// nor after its last byte.
func TestBodyBreaksOff(t *testing.T) {
	broken := fmt.Errorf("connection lost: %w", io.EOF)

	for _, arrived := range []string{"ab", "abc"} {
		r := &request{Request: httptest.NewRequest(http.MethodPut, "/photos/cat", strings.NewReader("abc"))}
		source := io.MultiReader(strings.NewReader(arrived), iotest.ErrReader(broken))
		body, err := r.newVerifyingBody(source, map[string]string{})
		require.NoError(t, err)
		body.lastCheck = func() error { return nil }

		_, err = io.ReadAll(body)
		require.ErrorIs(t, err, broken, "the error after %d of 3 bytes is lost", len(arrived))
	}
}
