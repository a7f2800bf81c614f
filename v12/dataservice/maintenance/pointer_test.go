package maintenance

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// TestPointer checks that the pointer only moves forward. Otherwise it could lead to segments that are gone.
func TestPointer(t *testing.T) {
	root := t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	defer dir.Close()
	server := httptest.NewServer(Pointer(root, dir))
	defer server.Close()
	send := func(method, store, body string) string {
		r, _ := http.NewRequest(method, server.URL+"/pointer/", strings.NewReader(body))
		r.Header.Set(peer.StoreHeader, store)
		response, err := server.Client().Do(r)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		var got bytes.Buffer
		_, _ = got.ReadFrom(response.Body)
		return fmt.Sprint(response.StatusCode, " ", &got)
	}
	for _, body := range []string{`{"number":2,"blob":"a"}`, `{"number":1}`, `{"number":2,"blob":"b"}`} {
		require.Equal(t, "200 ", send("PATCH", "ours", body), "a valid request must get an empty 200, even if it is late")
		require.Equal(t, `200 {"number":2,"blob":"a"}`, send("GET", "ours", ""), "only a higher number may move the pointer")
	}
	require.Regexp(t, "^400", send("PATCH", "", `{"number":3}`), "a request without a store must get a 400")
	require.Regexp(t, "^400", send("PATCH", "ours", `{"number":3`), "a malformed pointer must get a 400")
	require.Equal(t, "200 {}", send("GET", "other", ""), "another store must not see the pointer")

	send("PATCH", "ours", `{"number":20}`)
	require.Equal(t, `200 {"number":20}`, send("GET", "ours", ""), "a higher number does not move the pointer")

	path := filepath.Join(root, "pointer")
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.Replace(file, []byte(":20"), []byte(":90"), 1), 0o600))
	require.Equal(t, "200 {}", send("GET", "ours", ""), "a corrupt pointer must count as none")
	for _, store := range []string{"ours", "other"} {
		send("PATCH", store, `{"number":1}`)
		require.Equal(t, `200 {"number":1}`, send("GET", store, ""), "a corrupt pointer, or one of another store, must give way")
	}
	require.NoError(t, os.RemoveAll(filepath.Join(root, "temp")))
	require.Regexp(t, "^5", send("PATCH", "ours", `{"number":99}`), "write with p.dir.Write, and return its error")
}

func newPointer(t *testing.T) *pointer {
	root := t.TempDir()
	dir, err := files.Open(root)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, dir.Close()) })
	return &pointer{path: filepath.Join(root, "pointer"), dir: dir}
}

// recorder accepts the deadlines that httpd.Body sets.
type recorder struct{ *httptest.ResponseRecorder }

func (recorder) SetReadDeadline(time.Time) error  { return nil }
func (recorder) SetWriteDeadline(time.Time) error { return nil }

// patch returns the status of a request of our store.
func (p *pointer) patch(body io.Reader) int {
	w, r := recorder{httptest.NewRecorder()}, httptest.NewRequest(http.MethodPatch, "/pointer/", body)
	r.Header.Set(peer.StoreHeader, "ours")
	httpd.Methods{http.MethodPatch: p.advance}.ServeHTTP(w, r)
	return w.Code
}

// stored returns the pointer of our store, or {} if there is none.
func (p *pointer) stored() []byte {
	body, _ := p.read("ours") // the caller compares the body
	return body
}

func numbered(n int64) io.Reader { return strings.NewReader(fmt.Sprintf(`{"number":%d}`, n)) }

// padded returns a pointer of size bytes.
func padded(n int64, size int) string {
	start := fmt.Sprintf(`{"number":%d,"padding":"`, n)
	return start + strings.Repeat("x", size-len(start)-2) + `"}`
}

// TestPointerKeepsBody checks that the writer gets back exactly what it has sent.
func TestPointerKeepsBody(t *testing.T) {
	p := newPointer(t)
	for _, body := range []string{
		`{"number":1}`, " {\n\"z\": \"100%s <\",\n\"number\": 9\n}\n", `{"number":10}`, padded(11, 1<<20),
		`{"number":9007199254740992}`, `{"number":9007199254740993}`,
	} {
		status := p.patch(iotest.HalfReader(strings.NewReader(body))) // in parts, and without Content-Length
		require.Equal(t, http.StatusOK, status, "a valid pointer of %d bytes is refused", len(body))
		require.True(t, body == string(p.stored()), "the pointer %.40q is not stored byte for byte", body)
	}
}

// TestPointerRefuses checks that a bad request changes nothing, and cannot use up the memory.
func TestPointerRefuses(t *testing.T) {
	p := newPointer(t)
	for _, want := range []string{"{}", `{"number":2}`} {
		for what, body := range map[string]io.Reader{
			"is empty": http.NoBody, "has no number": strings.NewReader("{}"), "has the number 0": numbered(0),
			"has a negative number": numbered(-1), "has more after the pointer": strings.NewReader(`{"number":3}x`),
			"breaks off": io.MultiReader(numbered(3), iotest.ErrReader(io.ErrUnexpectedEOF)),
		} {
			require.Equal(t, http.StatusBadRequest, p.patch(body), "a body that %s must get a 400", what)
			require.Equal(t, want, string(p.stored()), "a body that %s changes the pointer", what)
			requireUnlocked(t, p)
		}
		p.patch(numbered(2))
		requireUnlocked(t, p)
	}
	for _, size := range []int{1<<20 + 2, 4 << 20} {
		huge := strings.NewReader(padded(3, size))
		status := p.patch(io.MultiReader(huge)) // without Content-Length
		require.LessOrEqual(t, size-huge.Len(), 1<<20+64<<10, "advance reads more than 1 MiB of the body")
		require.Contains(t, []int{400, 413}, status, "a pointer of more than 1 MiB must get a 400")
		require.EqualValues(t, 2, numberOf(p.stored()), "a pointer of more than 1 MiB is stored")
	}
}

func requireUnlocked(t *testing.T, p *pointer) {
	t.Helper()
	require.True(t, p.mu.TryLock(), "advance returns without unlocking p.mu")
	p.mu.Unlock()
}

// TestPointerOnBadDisk checks that a pointer which cannot be read is not replaced: its number may be higher.
func TestPointerOnBadDisk(t *testing.T) {
	p := newPointer(t)
	require.NoError(t, os.Symlink(p.path, p.path)) // reading fails, but replacing would work
	require.GreaterOrEqual(t, p.patch(numbered(1)), 500, "advance does not return the error of p.read")
	requireUnlocked(t, p)
	_, err := os.Readlink(p.path)
	require.NoError(t, err, "advance replaces a pointer that it could not read")

	require.NoError(t, os.Remove(p.path))
	p.patch(numbered(1))
	require.NoError(t, os.RemoveAll(filepath.Join(filepath.Dir(p.path), "temp")))
	require.GreaterOrEqual(t, p.patch(numbered(2)), 500, "advance does not return the error of p.dir.Write")
	requireUnlocked(t, p)
	require.EqualValues(t, 1, numberOf(p.stored()), "the old pointer is gone after a write that has failed")
}

// TestPointerIsLocked lets another writer move the pointer while a request waits for the lock.
func TestPointerIsLocked(t *testing.T) {
	p, body := newPointer(t), strings.NewReader(`{"number":5}`)
	var request sync.WaitGroup
	var status atomic.Int64
	p.mu.Lock()
	request.Go(func() { status.Store(int64(p.patch(body))) })
	stacks := make([]byte, 1<<20)
	require.Eventually(t, func() bool {
		return status.Load() != 0 || bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("[sync.Mutex.Lock"))
	}, time.Minute, time.Millisecond, "advance neither returns nor waits for the lock")
	waited, newer := status.Load() == 0, []byte(`{"number":9}`)
	err := p.dir.Write(p.path, fmt.Appendf(nil, "%s\n%s", checksum("ours", newer), newer))
	p.mu.Unlock()
	request.Wait()
	require.NoError(t, err)
	require.True(t, waited, "advance does not wait for p.mu")
	require.Equal(t, newer, p.stored(), "the pointer has gone back: advance reads the old one before it has the lock")
	requireUnlocked(t, p)

	slow, client := io.Pipe()
	request.Go(func() { p.patch(slow); _ = slow.Close() })
	_, _ = client.Write([]byte("{")) // returns once advance reads
	isFree := p.mu.TryLock()
	if isFree {
		p.mu.Unlock()
	}
	require.NoError(t, client.Close())
	request.Wait()
	require.True(t, isFree, "advance holds the lock while it reads the body, so a slow client blocks all writers")
}

// TestConcurrentPointers checks that the pointer never falls behind a number that was acknowledged.
func TestConcurrentPointers(t *testing.T) {
	const rounds, each = 10, 16
	p := newPointer(t)
	for round := range int64(rounds) {
		var writers sync.WaitGroup
		for n := range int64(each) {
			writers.Go(func() { p.patch(numbered(round*each + 1 + n*7%each)) })
		}
		writers.Wait()
		require.Equal(t, (round+1)*each, numberOf(p.stored()),
			"concurrent requests have moved the pointer back: hold the lock from reading to writing")
	}
}
