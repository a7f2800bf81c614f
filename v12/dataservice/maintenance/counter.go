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
	"sync/atomic"

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/peer"
)

// counter is a number that only rises. Maintenance stores it outside Elasticsearch, to notice if
// the metadata goes back in time, as when an old backup is restored. The file has the line "NUMBER
// STORE": it names the store (the whole installation), because a disk may be handed over to another
// store.
type counter struct {
	mu   sync.Mutex
	path string
	dir  *files.Dir
	last atomic.Int64 // the number that was last read or written
}

// Counter serves GET /counter/ and PATCH /counter/?n=N. It uses PATCH, because a PUT would bind an
// empty disk to the sender's store.
//
// last returns the number without waiting for the disk. owner is the disk's store, or "".
func Counter(root string, dir *files.Dir, owner string) (handler http.Handler, last func() int64) {
	c := &counter{path: filepath.Join(root, "counter"), dir: dir}

	number, _ := c.read(owner) // 0 after an error, which requests will report
	c.last.Store(number)

	return httpd.Methods{http.MethodGet: c.get, http.MethodPatch: c.raise}, c.last.Load
}

func (c *counter) get(w http.ResponseWriter, r *http.Request) error {
	store := r.Header.Get(peer.StoreHeader)
	number, err := c.read(store)
	if err != nil {
		return err
	}
	if store != "" {
		c.last.Store(number) // heartbeats must say what maintenance and a recovery see
	}

	_, err = fmt.Fprint(w, number)
	return err
}

// raise stores the number in the request durably, if it is higher than the old one.
func (c *counter) raise(_ http.ResponseWriter, r *http.Request) error {
	store := r.Header.Get(peer.StoreHeader)
	if store == "" {
		return httpd.Errorf(http.StatusBadRequest, "the request names no store")
	}
	number, err := httpd.QueryNumber(r, "n", 1, maxNumber)
	if err != nil {
		return err
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	old, err := c.read(store)
	if err != nil {
		return err
	}
	if old >= number {
		return nil
	}

	line := fmt.Appendf(nil, "%d %s\n", number, store)
	if err := c.dir.Write(c.path, line); err != nil {
		return err
	}
	c.last.Store(number)
	return nil
}

// read returns the number, or 0 if the file is missing, is damaged or belongs to another store.
func (c *counter) read(store string) (int64, error) {
	line, err := os.ReadFile(c.path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}

	digits, isOurs := strings.CutSuffix(string(line), " "+store+"\n")
	if !isOurs {
		return 0, nil
	}

	number, err := strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return 0, nil // damaged
	}
	return number, nil
}
