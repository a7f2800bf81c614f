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

const maxPointerSize = 1 << 20 // bytes

// pointer says where to find the newest part of the journal, the log from which lost metadata is
// rebuilt. The pointer is a JSON object, of which a data service reads only the number: a newer
// pointer has a higher one. In the file, the JSON follows a line with its checksum.
type pointer struct {
	mu   sync.Mutex
	path string
	dir  *files.Dir
}

// Pointer serves GET /pointer/ and PATCH /pointer/. A PATCH has no effect unless its number is
// higher than the stored one.
func Pointer(root string, dir *files.Dir) http.Handler {
	p := &pointer{path: filepath.Join(root, "pointer"), dir: dir}
	return httpd.Methods{http.MethodGet: p.get, http.MethodPatch: p.advance}
}

// advance stores the body durably if its number is higher. A request without a store or a number
// gets 400.
func (p *pointer) advance(w http.ResponseWriter, r *http.Request) error {
	limited := io.LimitReader(httpd.NewBody(w, r), maxPointerSize)
	body, err := io.ReadAll(limited)
	if err != nil {
		return badPointerError()
	}

	store := r.Header.Get(peer.StoreHeader)
	if store == "" || numberOf(body) < 1 {
		return badPointerError()
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	old, err := p.read(store)
	if err != nil {
		return err
	}
	if numberOf(old) >= numberOf(body) {
		return nil
	}

	content := fmt.Appendf(nil, "%s\n%s", checksum(store, body), body)
	return p.dir.Write(p.path, content)
}

func (p *pointer) get(w http.ResponseWriter, r *http.Request) error {
	store := r.Header.Get(peer.StoreHeader)
	body, err := p.read(store)
	if err != nil {
		return err
	}

	_, err = w.Write(body)
	return err
}

// read returns the pointer, or {} if the file is missing, is damaged or belongs to another store.
func (p *pointer) read(store string) ([]byte, error) {
	content, err := os.ReadFile(p.path)
	if errors.Is(err, fs.ErrNotExist) {
		return []byte("{}"), nil
	}
	if err != nil {
		return nil, err
	}

	firstLine, body, _ := bytes.Cut(content, []byte("\n")) // the checksum reveals a damaged file
	if string(firstLine) != checksum(store, body) {
		return []byte("{}"), nil
	}
	return body, nil
}

// checksum covers the store too, so that the pointer of another store does not count.
func checksum(store string, body []byte) string {
	covered := append([]byte(store), body...)
	return hash.Of(covered).Hex()
}

// numberOf returns the number in the JSON of a pointer.
func numberOf(body []byte) int64 {
	var fields struct{ Number int64 }
	_ = json.Unmarshal(body, &fields) // a malformed pointer has the number 0
	return fields.Number
}

func badPointerError() error {
	return httpd.Errorf(http.StatusBadRequest, "the request must name a store, and have a pointer with a number")
}
