package watch

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxLog   = 1 << 20 // bytes read from one log at a time; older ones are skipped
	maxLines = 25      // sent at a time
	history  = 4 << 10 // bytes of each log to show when the page is opened
)

// line is one line of a service's log: a request, or a note about anything else.
type line struct {
	Time    time.Time     `json:"time"`
	Service string        `json:"service"`
	Method  string        `json:"method,omitempty"` // empty for a note
	Path    string        `json:"path,omitempty"`
	Status  int           `json:"status,omitempty"`
	MS      float64       `json:"ms"`
	Note    string        `json:"note,omitempty"`
	ID      string        `json:"id,omitempty"` // of the request that caused it
	took    time.Duration // the same as MS
	bytes   int64         // of the response
	problem string        // the error
	shard   int           // set by trace.sent
}

// start returns when a request began.
func (l line) start() time.Time { return l.Time.Add(-l.took) }

// logFile follows a service's log like tail -f.
type logFile struct {
	service, path string
	offset        int64
}

// openLogs returns logs, and those of the services that it does not have yet.
func (p *Page) openLogs(logs []*logFile) []*logFile {
	for _, process := range p.cfg.Cluster.All() {
		if slices.ContainsFunc(logs, func(log *logFile) bool { return log.service == process.Name }) {
			continue
		}
		log := &logFile{service: process.Name, path: filepath.Join(p.cfg.Logs, process.Name+".log")}
		if info, err := os.Stat(log.path); err == nil {
			log.offset = max(0, info.Size()-history)
		}
		logs = append(logs, log)
	}
	return logs
}

// readLogs returns the new lines of all logs, sorted by time.
func (s *stream) readLogs() (lines []line) {
	s.logs = s.page.openLogs(s.logs)
	for _, log := range s.logs {
		for text := range strings.Lines(log.read()) {
			if l := parse(strings.TrimSuffix(text, "\n")); l.isShown() {
				l.Service = log.service
				lines = append(lines, l)
			}
		}
	}
	slices.SortStableFunc(lines, func(a, b line) int { return a.Time.Compare(b.Time) })
	return lines
}

// read returns the complete lines added since the last call, or none if the log cannot be read.
func (l *logFile) read() string {
	file, err := os.Open(l.path)
	if err != nil {
		return ""
	}
	defer file.Close() // ignore the error: the file was only read
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil || size <= l.offset {
		return ""
	}
	from := max(l.offset, size-maxLog)
	added := make([]byte, size-from)
	n, err := file.ReadAt(added, from)
	if err != nil && !errors.Is(err, io.EOF) {
		return ""
	}
	added = added[:n]
	end := bytes.LastIndexByte(added, '\n') + 1
	l.offset = from + int64(end)
	return string(added[:end])
}

// isShown reports whether the page shows a line. It hides the page's own requests and broken lines. The first line of a
// log may be broken, because reading can begin in the middle of it.
func (l line) isShown() bool { return !l.Time.IsZero() && l.ID != pageID }

// parse parses a line that slog's TextHandler has written.
func parse(text string) (l line) {
	attrs, rest := fields(text)
	l.Time, _ = time.Parse(time.RFC3339Nano, attrs["time"]) // zero if it is broken
	l.Method, l.Path, l.ID = attrs["method"], attrs["path"], attrs["request_id"]
	l.Status, _ = strconv.Atoi(attrs["status"])           // 0 for a note
	l.took, _ = time.ParseDuration(attrs["took"])         // 0 for a note
	l.bytes, _ = strconv.ParseInt(attrs["bytes"], 10, 64) // 0 for a note
	l.problem = attrs["error"]
	l.MS = float64(l.took.Microseconds()) / 1000
	switch {
	case l.Method == "":
		l.Note = rest
	case l.problem != "":
		l.Note = l.problem
	case attrs["msg"] != "request":
		l.Note = attrs["msg"]
	}
	return l
}

// fields returns the attributes of a log line, and the rest of the line from its message on.
func fields(text string) (attrs map[string]string, fromMessage string) {
	attrs = map[string]string{}
	for text != "" {
		key, rest, ok := strings.Cut(text, "=")
		if !ok {
			break
		}
		if key == "msg" {
			fromMessage = rest
		}
		value, after, _ := strings.Cut(rest, " ")
		if quoted, err := strconv.QuotedPrefix(rest); err == nil {
			value, _ = strconv.Unquote(quoted) // never fails after QuotedPrefix
			after = strings.TrimPrefix(rest[len(quoted):], " ")
		}
		attrs[key], text = value, after
	}
	return attrs, fromMessage
}
