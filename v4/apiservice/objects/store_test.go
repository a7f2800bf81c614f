package objects

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter4/apiservice/objectstream"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/rabbitmq"
)

// dataService accepts every request, except that it responds to those with one method with a status.
type dataService struct {
	address string
	methods sync.Map // those that it has received
}

func newDataService(t *testing.T, method string, status int) *dataService {
	d := &dataService{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		d.methods.Store(r.Method, true)
		_, _ = io.Copy(io.Discard, r.Body) // the sender knows if it breaks off
		if r.Method == method {
			w.WriteHeader(status)
		}
		_, _ = io.WriteString(w, "ID\n") // the client may have left
	}))
	t.Cleanup(server.Close)
	d.address = server.Listener.Addr().String()
	return d
}

func (d *dataService) got(method string) bool {
	_, got := d.methods.Load(method)
	return got
}

// timed is a response that notes whether the body of its request is read with a timeout.
type timed struct {
	http.ResponseWriter
	timeout bool
}

func (w *timed) SetReadDeadline(time.Time) error { w.timeout = true; return nil }

// allocated returns how many bytes do allocates.
func allocated(do func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// TestSend checks that send commits only after a success, drops the upload otherwise, and reports whose fault it was.
func TestSend(t *testing.T) {
	content := strings.Repeat("a", 4<<20)
	right := hash.Of([]byte(content))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, test := range []struct {
		when, refused string
		ctx           context.Context
		blob          hash.Hash
		commits       bool
	}{
		{"nothing fails", "", t.Context(), right, true},
		{"the hash is wrong", "", t.Context(), hash.Of(nil), false},
		{"the data service refuses the body", http.MethodPatch, t.Context(), right, false},
		{"the data service refuses the commit", http.MethodPut, t.Context(), right, true},
		{"ctx is done", "", canceled, right, false},
	} {
		d := newDataService(t, test.refused, http.StatusInsufficientStorage)
		upload, err := objectstream.NewClient(nil).Begin(t.Context(), d.address, "name", int64(len(content)))
		require.NoError(t, err)
		body := hash.NewReader(strings.NewReader(content), test.blob, int64(len(content)))
		used := allocated(func() { err = send(test.ctx, upload, body) })
		require.Equal(t, test.commits && test.refused == "", err == nil, "send returns %v when %s", err, test.when)
		require.Equal(t, test.commits, d.got(http.MethodPut), "send commits: %t, when %s", !test.commits, test.when)
		require.True(t, test.commits || d.got(http.MethodDelete), "send does not drop the upload when %s", test.when)
		require.Less(t, used, len(content)/2, "send keeps the body in memory")
		if test.blob != right {
			require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status,
				"a wrong hash is reported as the fault of the data service: return body.Err() first")
		}
	}
}

// TestStoreOfKnownBlob stores a blob that a data service has. store must rely on that copy only if it is intact. The
// broker is down, so an upload fails with its error.
func TestStoreOfKnownBlob(t *testing.T) {
	content := strings.Repeat("a", 4<<20)
	blob, h := hash.Of([]byte(content)), withoutServers(t)
	h.dataClient = objectstream.NewClient(nil)
	for _, status := range []int{http.StatusOK, http.StatusNotFound, http.StatusInternalServerError} {
		d, w := newDataService(t, http.MethodPost, status), &timed{ResponseWriter: httptest.NewRecorder()}
		body := strings.NewReader(content)
		var err error
		used := allocated(func() { err = h.store(w, httptest.NewRequest(http.MethodPut, "/", body), blob, d.address) })
		require.Less(t, used, len(content)/2, "store keeps the body in memory")
		if status != http.StatusOK {
			require.ErrorIs(t, err, rabbitmq.ErrUnreachable,
				"after a %d from Check, store returns %v instead of the error of h.begin", status, err)
			continue
		}
		require.NoError(t, err, "store begins an upload although the data service has an intact copy")
		require.Zero(t, body.Len(), "store does not read the body of a blob that is stored")
		require.True(t, w.timeout, "store reads the body without a timeout: use httpd.NewBody")
	}
}
