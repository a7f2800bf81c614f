package tus

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// TestErrorIsLoggedOnce checks that the log gets the cause of an error, and does not repeat it.
func TestErrorIsLoggedOnce(t *testing.T) {
	err := tusError(http.MethodHead, fmt.Errorf("read record: %w", httpd.Unavailable("no index")))

	require.EqualError(t, err, "read record: no index")
	require.Equal(t, http.StatusLocked, httpd.AsError(err).Status)
}
