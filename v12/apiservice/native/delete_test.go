package native

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestDeleteWithoutMetadata checks that a DELETE gets neither 204 nor 404 while Elasticsearch is
// unreachable.
func TestDeleteWithoutMetadata(t *testing.T) {
	h := handlerWithoutServers(t)
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodDelete, "/objects/name", nil)

	err := h.delete(w, r)

	require.ErrorIs(t, err, es.ErrUnreachable, "delete returns %v instead of the error of Elasticsearch", err)
	require.NotEqual(t, http.StatusNoContent, w.Code, "delete responds with 204 before the version is added")
}
