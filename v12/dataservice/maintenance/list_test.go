package maintenance

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// listResponse records a response and its write deadline.
type listResponse struct {
	*httptest.ResponseRecorder
	deadline time.Time
}

func (r *listResponse) SetWriteDeadline(deadline time.Time) error {
	r.deadline = deadline
	return nil
}

// listSlowly lists one name, and then reads a partition for three seconds.
func listSlowly(t *testing.T) *listResponse {
	response := &listResponse{ResponseRecorder: httptest.NewRecorder()}
	out := newListWriter(response, httptest.NewRequest(http.MethodGet, "/maintenance/?after=0", nil))

	require.NoError(t, out.writeName("first"))
	for range 30 {
		time.Sleep(100 * time.Millisecond)
		require.NoError(t, out.showProgress())
	}
	return response
}

func TestOnlyProgressSendsEmptyLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		response := listSlowly(t)
		require.True(t, response.Flushed)
		require.Equal(t, time.Hour, time.Until(response.deadline), "a fast disk does not wait for a slow one")

		time.Sleep(time.Minute) // the disk hangs
		require.Equal(t, "first\n\n\n\n", response.Body.String())
	})
}
