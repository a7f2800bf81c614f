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

// deadlines records the last deadline for reading the body of a request.
type deadlines struct {
	http.ResponseWriter
	read time.Time
}

func (d *deadlines) SetReadDeadline(at time.Time) error {
	d.read = at
	return nil
}

// TestPatchWaitsLong checks the timeout of a PATCH. If it is short, the uploads of slow clients break, because the API
// service passes their bytes on as they come. If there is none, a frozen API service blocks the upload forever.
func TestPatchWaitsLong(t *testing.T) {
	dir, err := files.Open(t.TempDir())
	require.NoError(t, err)
	defer func() { require.NoError(t, dir.Close()) }()
	s, err := store.Open(dir, time.Hour, metrics.New())
	require.NoError(t, err)
	us := NewUploads(s)
	id, err := us.begin("name", 5, false)
	require.NoError(t, err)

	w, start := &deadlines{ResponseWriter: httptest.NewRecorder()}, time.Now()
	require.NoError(t, us.patch(w, httptest.NewRequest(http.MethodPatch, "/temp/"+id, strings.NewReader("hello"))))
	require.False(t, w.read.IsZero(), "patch reads the body without a timeout")
	timeout := w.read.Sub(start).Round(time.Second)
	require.Greater(t, timeout, time.Minute, "patch gives up after a pause of %v, so slow uploads break", timeout)
}
