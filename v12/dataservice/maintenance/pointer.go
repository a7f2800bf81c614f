package maintenance

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"

	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// pointer leads to the newest segment of the journal. It is a JSON object, of which a data service knows only the
// number. In the file it follows a line with its checksum.
type pointer struct {
	mu   sync.Mutex
	path string
	dir  *files.Dir
}

// Pointer serves GET /pointer/ and PATCH /pointer/. A PATCH has no effect unless its number is higher.
func Pointer(root string, dir *files.Dir) http.Handler {
	p := &pointer{path: filepath.Join(root, "pointer"), dir: dir}
	return httpd.Methods{http.MethodGet: p.get, http.MethodPatch: p.advance}
}

// advance stores the body durably if its number is higher. A request without a store or a number gets 400.
func (p *pointer) advance(w http.ResponseWriter, r *http.Request) error {
	store := r.Header.Get(peer.StoreHeader)
	body, err := io.ReadAll(io.LimitReader(httpd.NewBody(w, r), 1<<20))
	if err != nil || store == "" || numberOf(body) < 1 {
		return httpd.Errorf(http.StatusBadRequest, "the request must name a store, and have a pointer with a number")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if old, err := p.read(store); err != nil || numberOf(old) >= numberOf(body) {
		return err
	}
	return p.dir.Write(p.path, fmt.Appendf(nil, "%s\n%s", checksum(store, body), body))
}

func (p *pointer) get(w http.ResponseWriter, r *http.Request) error {
	body, err := p.read(r.Header.Get(peer.StoreHeader))
	if err == nil {
		_, err = w.Write(body)
	}
	return err
}

// read returns the pointer, or {} if the file is missing, damaged or of another store.
func (p *pointer) read(store string) ([]byte, error) {
	file, err := os.ReadFile(p.path)
	if sum, body, _ := bytes.Cut(file, []byte("\n")); string(sum) == checksum(store, body) {
		return body, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return []byte("{}"), err
}

func checksum(store string, body []byte) string { return hash.Of(append([]byte(store), body...)).Hex() }

func numberOf(body []byte) int64 {
	var p struct{ Number int64 }
	_ = json.Unmarshal(body, &p) // a malformed pointer has the number 0
	return p.Number
}
