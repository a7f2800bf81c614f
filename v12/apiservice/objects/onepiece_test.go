package objects

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// TestOnePieceWithWrongHash checks that a body is refused before it is stored, if the client has
// announced another SHA-256. Otherwise a body that was damaged on the way would become an object.
func TestOnePieceWithWrongHash(t *testing.T) {
	s := serviceWithoutServers(t)
	announced := es.Metadata{Hash: hash.Of([]byte("sent")).String()}

	_, _, err := s.receiveBlob(t.Context(), strings.NewReader("bent"), announced, s.cutter.receive)
	require.ErrorIs(t, err, hash.ErrMismatch, "a body with the wrong SHA-256 is passed on to the data services")

	_, _, err = s.receiveBlob(t.Context(), strings.NewReader("sent"), announced, s.cutter.receive)
	require.NotErrorIs(t, err, hash.ErrMismatch, "a body with the announced SHA-256 is refused")
}
