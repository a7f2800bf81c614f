package objects

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// hopeless returns a new upload that can store neither pieces nor records.
func hopeless(t *testing.T, size int64) *Upload {
	first := es.Record{Object: &es.Metadata{Size: size}}
	return &Upload{Service: serviceWithoutServers(t), first: first, last: first, sum: sha256.New()}
}

// TestAppendStreams checks that append reads only a few pieces ahead, and stops if one is not stored.
func TestAppendStreams(t *testing.T) {
	body := bytes.NewReader(make([]byte, (maxStoring+3)*MaxPiece))
	u := hopeless(t, body.Size())
	err := u.append(t.Context(), body, body.Size())
	require.Positive(t, body.Len(), "append reads the whole body, although its first piece is not stored")
	require.Error(t, err, "append returns no error, although a piece is not stored")
	require.Zero(t, u.Offset(), "the offset has moved, although a piece is not stored")
}

// TestAppendChecksTheBody has bodies from which nothing can be stored.
func TestAppendChecksTheBody(t *testing.T) {
	u := hopeless(t, 10)
	u.last = es.Record{Number: 1, Blob: es.Blob{Size: 6}, Piece: &es.Piece{Count: 1}}
	body := strings.NewReader("12345")
	err := u.append(t.Context(), body, body.Size())
	require.Equal(t, 5, body.Len(), "a body is read, although its length says that it is too long")
	require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status, "a body of 5 bytes gets no 400 if 4 are missing")

	broken := errors.New("the client left")
	require.ErrorIs(t, u.append(t.Context(), iotest.ErrReader(broken), 4), broken, "append does not return the error of the body")
	for _, length := range []int64{0, -1} {
		require.NoError(t, u.append(t.Context(), strings.NewReader(""), length),
			"an empty body is an error, or finishes an upload that is not complete")
	}
}
