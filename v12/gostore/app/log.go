package app

import (
	"context"
	"io"
	"log/slog"
	"sync"
)

// logger writes the lines of all parts, one at a time.
type logger struct {
	adviser *adviser

	mu  sync.Mutex
	out io.Writer
}

// handler returns the log of a part. Each line names the part.
func (l *logger) handler(part string, level slog.Level) slog.Handler {
	handler := slog.NewTextHandler(l, &slog.HandlerOptions{Level: level})
	return advising{handler, l.adviser}.WithAttrs([]slog.Attr{slog.String("part", part)})
}

// Write takes one line.
func (l *logger) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.out.Write(line)
}

// advising rewords the lines that may have advice: warnings, errors, and what a part is waiting for.
// The line of an ordinary request costs nothing more.
type advising struct {
	slog.Handler
	adviser *adviser
}

func (h advising) Handle(ctx context.Context, record slog.Record) error {
	if record.Level < slog.LevelWarn && record.Message != "waiting" {
		return h.Handler.Handle(ctx, record)
	}

	reworded := slog.NewRecord(record.Time, record.Level, h.adviser.reword(record.Message), record.PC)
	for attr := range record.Attrs {
		switch attr.Key {
		case "error", "reason", "for": // others may be the names of objects
			attr = slog.String(attr.Key, h.adviser.reword(attr.Value.Resolve().String()))
		}
		reworded.AddAttrs(attr)
	}
	return h.Handler.Handle(ctx, reworded)
}

func (h advising) WithAttrs(attrs []slog.Attr) slog.Handler {
	return advising{h.Handler.WithAttrs(attrs), h.adviser}
}

func (h advising) WithGroup(name string) slog.Handler {
	return advising{h.Handler.WithGroup(name), h.adviser}
}
