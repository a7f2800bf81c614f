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

// contentSize is large enough to show in the memory statistics if a body is buffered.
const contentSize = 4 << 20

// TestSend checks that sendAndCommit commits only after a success, drops the upload otherwise, and
// reports whose fault it was.
func TestSend(t *testing.T) {
	content := strings.Repeat("a", contentSize)
	rightHash := hash.Of([]byte(content))
	canceled, cancel := context.WithCancel(t.Context())
	cancel()

	tests := []struct {
		when          string
		ctx           context.Context
		blobHash      hash.Hash
		refusedMethod string
		wantCommit    bool
		wantSuccess   bool
	}{
		{when: "nothing fails", ctx: t.Context(), blobHash: rightHash, wantCommit: true, wantSuccess: true},
		{when: "the hash is wrong", ctx: t.Context(), blobHash: hash.Of(nil)},
		{
			when:          "the data service refuses the body",
			ctx:           t.Context(),
			blobHash:      rightHash,
			refusedMethod: http.MethodPatch,
		},
		{
			when:          "the data service refuses the commit",
			ctx:           t.Context(),
			blobHash:      rightHash,
			refusedMethod: http.MethodPut,
			wantCommit:    true,
		},
		{when: "ctx is done", ctx: canceled, blobHash: rightHash},
	}
	for _, test := range tests {
		dataService := newFakeDataService(t, test.refusedMethod, http.StatusInsufficientStorage)
		dataClient := objectstream.NewClient(nil)
		upload, err := dataClient.Begin(t.Context(), dataService.address, "name", contentSize)
		require.NoError(t, err)
		body := hash.NewReader(strings.NewReader(content), test.blobHash, contentSize)

		before := totalAllocated()
		err = sendAndCommit(test.ctx, upload, body)
		allocated := totalAllocated() - before

		require.Equal(t, test.wantSuccess, err == nil, "sendAndCommit returns %v when %s", err, test.when)
		require.Less(t, allocated, contentSize/2, "sendAndCommit keeps the body in memory")

		committed := dataService.received(http.MethodPut)
		dropped := dataService.received(http.MethodDelete)
		if test.wantCommit {
			require.True(t, committed, "sendAndCommit does not commit the upload when %s", test.when)
		} else {
			require.False(t, committed, "sendAndCommit commits the upload when %s", test.when)
			require.True(t, dropped, "sendAndCommit does not drop the upload when %s", test.when)
		}

		if test.blobHash != rightHash {
			require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status,
				"a wrong hash is reported as the fault of the data service: return body.Err() alone")
		}
	}
}

// TestStoreOfKnownBlob stores a blob that a data service has. storeBlob must rely on that copy only
// if it is intact. The broker is down, so an upload fails with its error.
func TestStoreOfKnownBlob(t *testing.T) {
	content := strings.Repeat("a", contentSize)
	blobHash := hash.Of([]byte(content))
	h := handlerWithoutServers(t)
	h.dataClient = objectstream.NewClient(nil)

	for _, checkStatus := range []int{http.StatusOK, http.StatusNotFound, http.StatusInternalServerError} {
		holder := newFakeDataService(t, http.MethodPost, checkStatus) // Check sends a POST
		body := strings.NewReader(content)
		w := &deadlineRecorder{ResponseWriter: httptest.NewRecorder()}
		r := httptest.NewRequest(http.MethodPut, "/", body)

		before := totalAllocated()
		err := h.storeBlob(w, r, blobHash, holder.address)
		allocated := totalAllocated() - before
		require.Less(t, allocated, contentSize/2, "storeBlob keeps the body in memory")

		if checkStatus != http.StatusOK {
			require.ErrorIs(t, err, rabbitmq.ErrUnreachable,
				"after a %d from Check, storeBlob returns %v instead of the error of beginUpload", checkStatus, err)
			continue
		}

		require.NoError(t, err, "storeBlob begins an upload although the data service has an intact copy")
		require.Zero(t, body.Len(), "storeBlob does not read the body of a blob that is stored")
		require.True(t, w.hasDeadline, "storeBlob reads the body without a timeout: use httpd.NewBody")
	}
}

// fakeDataService stores nothing, and records the methods of the requests that it receives.
type fakeDataService struct {
	address string
	methods sync.Map
}

// newFakeDataService starts a data service that responds with status to requests with the given
// method, and with 200 to all others.
func newFakeDataService(t *testing.T, method string, status int) *fakeDataService {
	fake := &fakeDataService{}
	serve := func(w http.ResponseWriter, r *http.Request) {
		fake.methods.Store(r.Method, true)
		_, _ = io.Copy(io.Discard, r.Body) // the sender knows if it breaks off

		if r.Method == method {
			w.WriteHeader(status)
		}
		_, _ = io.WriteString(w, "ID\n") // the client may have left
	}

	server := httptest.NewServer(http.HandlerFunc(serve))
	t.Cleanup(server.Close)
	fake.address = server.Listener.Addr().String()
	return fake
}

func (f *fakeDataService) received(method string) bool {
	_, found := f.methods.Load(method)
	return found
}

// deadlineRecorder records whether a handler sets a deadline for reading the request's body.
type deadlineRecorder struct {
	http.ResponseWriter
	hasDeadline bool
}

func (w *deadlineRecorder) SetReadDeadline(time.Time) error {
	w.hasDeadline = true
	return nil
}

// totalAllocated returns how many bytes the process has allocated since it started.
func totalAllocated() int {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.TotalAlloc)
}
