// Package damage logs the damaged shards that requests run into.
package damage

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"gostore/common/requestid"
)

const (
	// maxLogged is how many lines a Log remembers. Then it forgets them all, so a request in
	// progress may repeat a line.
	maxLogged = 10_000

	// repeatAfter is when a line may be logged again. Background work has no unique request ID, and
	// would otherwise never report that a repaired shard is damaged again.
	repeatAfter = time.Hour
)

// Log logs each damaged shard once per request. A flag in a reader would not be enough: a
// request may open a blob several times, and the repair reads it again under the same request ID.
// It is safe for concurrent use.
type Log struct {
	log *slog.Logger

	mu       sync.Mutex
	loggedAt map[finding]time.Time
}

// finding is a shard file, and the request that has found it damaged.
type finding struct {
	requestID string
	name      string
	address   string
}

// NewLog returns a Log that writes to log.
func NewLog(log *slog.Logger) *Log {
	return &Log{log: log, loggedAt: map[finding]time.Time{}}
}

// Report logs that the file called name, on the data service at address, is damaged.
func (l *Log) Report(ctx context.Context, name, address string, cause error) {
	if ctx.Err() != nil {
		return // canceled: the shard may be fine
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	key := finding{requestID: requestid.Of(ctx), name: name, address: address}
	if last, ok := l.loggedAt[key]; ok && time.Since(last) < repeatAfter {
		return
	}

	if len(l.loggedAt) >= maxLogged {
		clear(l.loggedAt)
	}
	l.loggedAt[key] = time.Now()

	l.log.WarnContext(ctx, "damaged shard", "name", name, "address", address, "error", cause)
}
