package maintenance

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// counter is a number that only rises. With it, maintenance notices if the metadata goes back in time. The file also
// names the store, because a disk may be handed over to another one.
type counter struct {
	mu   sync.Mutex
	path string
	dir  *files.Dir
}

// Counter serves GET /counter/ and PATCH /counter/?n=N. Unlike a PUT, a PATCH does not bind an empty disk to a store.
func Counter(root string, dir *files.Dir) http.Handler {
	c := &counter{path: filepath.Join(root, "counter"), dir: dir}
	return httpd.Methods{http.MethodGet: c.get, http.MethodPatch: c.raise}
}

func (c *counter) get(w http.ResponseWriter, r *http.Request) error {
	n, err := c.read(r.Header.Get(peer.StoreHeader))
	if err == nil {
		_, err = fmt.Fprint(w, n)
	}
	return err
}

func (c *counter) raise(_ http.ResponseWriter, r *http.Request) error {
	store := r.Header.Get(peer.StoreHeader)
	if store == "" {
		return httpd.Errorf(http.StatusBadRequest, "the request names no store")
	}
	n, err := httpd.Number(r, "n", 1, 1<<62)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old, err := c.read(store); err != nil || old >= n {
		return err
	}
	return c.dir.Write(c.path, fmt.Appendln(nil, n, store))
}

// read returns the number, or 0 if the file is missing, damaged or of another store.
func (c *counter) read(store string) (int64, error) {
	line, err := os.ReadFile(c.path)
	text, isOurs := strings.CutSuffix(string(line), " "+store+"\n")
	if n, malformed := strconv.ParseInt(text, 10, 64); isOurs && malformed == nil {
		return n, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	return 0, err
}
