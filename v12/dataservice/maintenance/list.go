package maintenance

import (
	"bufio"
	"net/http"
	"time"

	"gostore/common/httpd"
)

const (
	listBufferSize = 32 << 10

	// progressInterval is how often a list shows that it makes progress.
	progressInterval = time.Second

	// readerTimeout is how long the reader of a list may pause. Maintenance merges the lists of all
	// disks, so it pauses while the slowest one reads a partition, and while it works on a page.
	readerTimeout = time.Hour
)

// list streams the names of the shards. After an error the response breaks off, so that it is not
// taken for a complete list.
func (h *handler) list(w http.ResponseWriter, r *http.Request) error {
	out := newListWriter(w, r)

	after := r.URL.Query().Get("after")
	if err := h.store.List(after, out.showProgress, out.writeName, out.writeUnreadable); err != nil {
		return err
	}
	return out.lines.Flush()
}

// listWriter lets the reader of a list tell a slow disk from a hung one. The store reads a whole
// partition before it knows the first name, so listWriter sends empty lines meanwhile. It has no
// timer: if the disk hangs, the lines stop.
type listWriter struct {
	lines    *bufio.Writer
	control  *http.ResponseController
	lastSent time.Time
}

func newListWriter(w http.ResponseWriter, r *http.Request) *listWriter {
	return &listWriter{
		lines:    bufio.NewWriterSize(httpd.StreamWithin(w, r, readerTimeout), listBufferSize),
		control:  http.NewResponseController(w),
		lastSent: time.Now(),
	}
}

func (l *listWriter) writeName(name string) error {
	if _, err := l.lines.WriteString(name + "\n"); err != nil {
		return err
	}
	return l.showProgress()
}

// writeUnreadable writes the line that stands for all names of a partition that cannot be read.
func (l *listWriter) writeUnreadable(partition string) error {
	return l.writeName("unreadable " + partition)
}

// showProgress sends the buffered names and an empty line, at most once in progressInterval.
func (l *listWriter) showProgress() error {
	if time.Since(l.lastSent) < progressInterval {
		return nil
	}
	l.lastSent = time.Now()

	if err := l.lines.WriteByte('\n'); err != nil {
		return err
	}
	if err := l.lines.Flush(); err != nil {
		return err
	}
	return l.control.Flush()
}
