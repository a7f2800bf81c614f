package quota

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"gostore/chapter12/es"
	"gostore/chapter12/internal/fresh"
	"gostore/common/httpd"
)

// ErrExceeded is wrapped by the 403 for a write that does not fit. Its text is the code in S3.
var ErrExceeded = errors.New("QuotaExceeded")

// Ledger admits or refuses the writes of one API service. It is safe for concurrent use.
type Ledger struct {
	metadata *es.Client
	check    *fresh.Check
	log      *slog.Logger
	lastPoll poll // only the check uses it

	mu       sync.Mutex
	accounts map[string]*account // by the name of the bucket; nil until the limits are known
}

// NewLedger returns a Ledger. Its claims wait until Run is running.
func NewLedger(metadata *es.Client, log *slog.Logger) *Ledger {
	l := &Ledger{metadata: metadata, log: log}
	l.check = fresh.NewCheck(l.reload, MaxAge)
	return l
}

// Write is what a client wants to store.
type Write struct {
	Name      string // of the object, which begins with its bucket
	Size      int64  // bytes, at most
	Versioned bool   // an ordinary DELETE would keep the bytes, as an old version

	// Unsigned means that a stranger may have chosen Size, and may never send that much. The write
	// must fit too, but gets its room only as its bytes pass through Claim.Reader.
	Unsigned bool
}

// Claim reserves room for a write. The caller must release the claim when the write has ended. The
// error is a 403 that wraps ErrExceeded, or a 503 if only a new count can tell.
func (l *Ledger) Claim(ctx context.Context, write Write) (*Claim, error) {
	bucket, _, isInBucket := strings.Cut(write.Name, "/")
	if !isInBucket || write.Size == 0 {
		return &Claim{}, nil
	}
	if err := l.refresh(ctx); err != nil {
		return nil, err
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	account := l.accounts[bucket]
	if account == nil {
		return &Claim{}, nil
	}
	if err := account.admit(write, account.used()); err != nil {
		return nil, err
	}

	claim := &Claim{ledger: l, account: account, write: write}
	if !write.Unsigned {
		claim.reserve(write.Size)
	}
	return claim, nil
}

// account is what an API service knows about a bucket with a quota. All sizes are in bytes.
type account struct {
	limit int64

	counted    int64
	countBegan time.Time // by our clock; zero if there is no count
	countRead  time.Time // the count cannot include what was written later

	written recentWrites // by this API service, since the count began
	claimed int64        // by writes that are still running
}

// used returns the bytes that are taken. Those that were written during the count may count twice.
func (a *account) used() int64 {
	return a.counted + a.written.total + a.claimed
}

// admit returns an error unless a write fits beside the used bytes.
func (a *account) admit(write Write, used int64) error {
	if write.Size <= a.limit-used {
		return nil
	}
	bucket, _, _ := strings.Cut(write.Name, "/")

	// The ledger knows no deletions, so without counts it can only grow.
	isOutdated := time.Since(a.countBegan) > MaxCountAge
	fitsBesideCount := write.Size <= a.limit-a.counted
	if isOutdated && fitsBesideCount {
		return httpd.Unavailable("bucket %s may have reached its quota of %s, but maintenance has not counted it "+
			"for a while: try again, and ask the operator to run gostore-admin status", bucket, describe(a.limit))
	}

	advice := "delete objects or abort uploads"
	if write.Versioned {
		advice = "with versioning, a plain DELETE frees nothing: remove versions or abort uploads"
	}
	if write.Size <= a.limit-(used-a.claimed) {
		advice = fmt.Sprintf("%s of that are still arriving: try again when those writes have ended",
			describe(a.claimed))
	}

	err := fmt.Errorf("%w: bucket %s uses %s of its quota of %s, so %s do not fit: %s, or have the quota raised",
		ErrExceeded, bucket, describe(used), describe(a.limit), describe(write.Size), advice)
	return httpd.WithCause(httpd.Errorf(http.StatusForbidden, "%v", err), err)
}

// describe returns a size for a message. The rounded form alone may not show what is missing.
func describe(size int64) string {
	return fmt.Sprintf("%s (%d bytes)", humanize.IBytes(uint64(size)), size)
}

// Claim is the room for one write. It is not safe for concurrent use. The zero value is for a write
// without a quota, and does nothing.
type Claim struct {
	ledger  *Ledger
	account *account
	write   Write
	left    int64        // bytes that may still be stored
	stored  int64        // bytes
	pieces  recentWrites // when they were stored
}

// reserve takes size more bytes of the quota. The caller must hold the ledger's mu.
func (c *Claim) reserve(size int64) {
	c.left += size
	c.account.claimed += size
	c.ledger.check.Within(MaxAge) // starts the polls; reload repeats them until a count includes this write
}

// Complete notes that the write has succeeded with this size, including its pieces.
func (c *Claim) Complete(size int64) {
	c.Add(size - c.stored)
}

// Add notes that more bytes of the write are stored, so that the next count will include them.
func (c *Claim) Add(size int64) {
	if c.account == nil {
		return
	}

	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()

	size = min(size, c.left)
	c.left -= size
	c.stored += size
	c.account.claimed -= size

	now := time.Now()
	c.account.written.add(size, now)
	c.pieces.add(size, now)
}

// Release gives back the room that the write has not used.
func (c *Claim) Release() {
	if c.account == nil {
		return
	}

	c.ledger.mu.Lock()
	defer c.ledger.mu.Unlock()

	c.account.claimed -= c.left
	c.left = 0
}

type claimKey struct{}

// WithClaim returns a context that carries a claim to the code that stores the write in pieces. A
// count includes such a piece before the write has ended, so the claim must let go of it.
func WithClaim(ctx context.Context, claim *Claim) context.Context {
	return context.WithValue(ctx, claimKey{}, claim)
}

// ClaimOf returns the claim in a context, or one that does nothing.
func ClaimOf(ctx context.Context) *Claim {
	claim, ok := ctx.Value(claimKey{}).(*Claim)
	if !ok {
		return &Claim{}
	}
	return claim
}
