package maintenance

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/files"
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
		require.Equal(t, "200 ", send("PATCH", "ours", body), "a writer that is late has done nothing wrong")
		require.Equal(t, `200 {"number":2,"blob":"a"}`, send("GET", "ours", ""), "only a higher number may move the pointer")
	}
	require.Regexp(t, "^400", send("PATCH", "", `{"number":3}`), "a request without a store must get a 400")
	require.Regexp(t, "^400", send("PATCH", "ours", `{"number":3`), "a malformed pointer must get a 400")
	require.Equal(t, "200 {}", send("GET", "other", ""), "another store must not see the pointer")

	var writers sync.WaitGroup
	for n := 20; n > 2; n-- {
		writers.Go(func() { send("PATCH", "ours", fmt.Sprintf(`{"number":%d}`, n)) })
	}
	writers.Wait()
	require.Equal(t, `200 {"number":20}`, send("GET", "ours", ""), "concurrent requests have moved the pointer back")

	path := filepath.Join(root, "pointer")
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.Replace(file, []byte(":20"), []byte(":90"), 1), 0o600))
	require.Equal(t, "200 {}", send("GET", "ours", ""), "a corrupt pointer must count as none")
	require.NoError(t, os.RemoveAll(filepath.Join(root, "temp")))
	require.Regexp(t, "^5", send("PATCH", "ours", `{"number":99}`), "write with p.dir.Write, and return its error")
}
