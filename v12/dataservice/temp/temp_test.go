package temp

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/dataservice/store"
	"gostore/common/files"
	"gostore/common/metrics"
)

// newTestUploads returns an Uploads that commits to a new store in root.
func newTestUploads(t *testing.T, root string) *Uploads {
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })

	s, err := store.Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)
	return NewUploads(s)
}

// deadlineRecorder records the last deadline for reading the body of a request.
type deadlineRecorder struct {
	http.ResponseWriter
	deadline time.Time
}

func (d *deadlineRecorder) SetReadDeadline(deadline time.Time) error {
	d.deadline = deadline
	return nil
}

// TestPatchWaitsLong checks the timeout of a PATCH. If it is short, the uploads of slow clients
// break, because the API service passes their bytes on as they come. If there is none, a frozen API
// service blocks the upload forever.
func TestPatchWaitsLong(t *testing.T) {
	uploads := newTestUploads(t, t.TempDir())
	id, err := uploads.begin("name", 5, store.NoReserve)
	require.NoError(t, err)

	w := &deadlineRecorder{ResponseWriter: httptest.NewRecorder()}
	r := httptest.NewRequest(http.MethodPatch, "/temp/"+id, strings.NewReader("hello"))
	start := time.Now()
	require.NoError(t, uploads.patch(w, r))

	require.False(t, w.deadline.IsZero(), "patch reads the body without a timeout")
	timeout := w.deadline.Sub(start).Round(time.Second)
	require.Greater(t, timeout, time.Minute, "patch gives up after a pause of %v, so slow uploads break", timeout)
}
