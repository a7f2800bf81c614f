package app

import (
	"io"
	"log/slog"
	"sync"
)

// logger writes the lines of all parts, one at a time.
type logger struct {
	mu  sync.Mutex
	out io.Writer
}

// handler returns the log of a part. Each line names the part.
func (l *logger) handler(part string, level slog.Level) slog.Handler {
	handler := slog.NewTextHandler(l, &slog.HandlerOptions{Level: level})
	return handler.WithAttrs([]slog.Attr{slog.String("part", part)})
}

// Write takes one line.
func (l *logger) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.out.Write(line)
}
