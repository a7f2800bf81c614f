package es

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/chapter12/jsonfields"
)

// A release raises the format of the index before it stores something that earlier ones would harm,
// such as a lock on a version. A later release may do that at any time. So a client checks the format
// before each write, and thus after the reads that have led to that write.

// The formats of the index and the journal.
const (
	FirstFormat = 1
	LockFormat  = 2 // versions and buckets may have locks

	// Format is the highest that this release knows, and that of a new store.
	Format = LockFormat
)

// ErrTooNew means that the index or the journal has a higher format. It carries an HTTP status.
var ErrTooNew = unusableIndex("the store has the format of a later release: upgrade this machine")

// CheckFormat returns ErrTooNew if the index has a higher format now. A missing index has none.
func (c *Client) CheckFormat(ctx context.Context) error {
	_, err := c.describeIndices(ctx, c.index)
	if elastic.IsNotFound(err) {
		return nil
	}
	return convertError("show the index "+c.index, err)
}

// CurrentFormat returns the format that the index has now.
func (c *Client) CurrentFormat(ctx context.Context) (int, error) {
	indices, err := c.describeIndices(ctx, c.index)
	if err != nil {
		return 0, convertError("show the index "+c.index, err)
	}

	realName, err := onlyIndex(c.index, indices)
	if err != nil {
		return 0, err
	}
	return max(indices[realName].Mappings.Meta.Format, FirstFormat), nil
}

// RaiseFormat gives the index a format, unless it has that or a higher one.
func (ix Indices) RaiseFormat(ctx context.Context, format int) error {
	state, err := ix.State(ctx)
	if err != nil {
		return err
	}
	if state.Outdated {
		return ErrOutdated
	}
	if state.Format >= format {
		return nil
	}

	// Use the real name, so that an index which has replaced this one keeps its own label.
	state.Format = format
	return state.client.Indices().SetMeta(ctx, state.IndexMeta)
}

// admitRequest returns an error if a request is a write, and the format may be too high for it. The
// transport calls it, so no write can forget the check.
func (c *Client) admitRequest(r *http.Request) error {
	if isRead(r) {
		return nil
	}

	seenAt := c.formatSeenAt.Load()
	if c.formatAge > 0 && seenAt != nil && !IsPast(seenAt.Add(c.formatAge)) {
		return nil
	}

	_, err := c.describeIndices(r.Context(), c.index)
	if elastic.IsNotFound(err) {
		return nil // the write creates the index, recovers it, or fails by itself
	}
	return err // the method that has sent the write converts it
}

// isRead reports whether a request to Elasticsearch changes neither a document nor an index.
func isRead(r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return true
	}

	// No ID of a document ends like these: one that a client can choose ends with a number.
	for _, endpoint := range []string{"/_search", scrollPath, "/_search_shards", "/_mget", "/_refresh"} {
		if strings.HasSuffix(r.URL.Path, endpoint) {
			return true
		}
	}
	return false
}

// noteFormat records the result of a request for the client's index that was sent at a time.
func (c *Client) noteFormat(sentAt time.Time, err error) {
	if err == nil {
		c.formatSeenAt.Store(&sentAt)
	} else {
		c.formatSeenAt.Store(nil)
	}
}

// plainMeta is an IndexMeta without its methods for JSON.
type plainMeta IndexMeta

// UnmarshalJSON implements json.Unmarshaler. It returns ErrTooNew for a higher format, so every
// request that reads a mapping is a check of the format.
func (m *IndexMeta) UnmarshalJSON(data []byte) error {
	// The format comes first: in another one, the other fields may have other types.
	var stored struct{ Format int }
	if err := json.Unmarshal(data, &stored); err != nil || stored.Format > Format {
		return ErrTooNew // a format that is not a whole number is not ours either
	}

	var known plainMeta
	if err := json.Unmarshal(data, &known); err != nil {
		return err
	}
	others, err := jsonfields.FindUnknown(data, known)
	if err != nil {
		return err
	}

	*m = IndexMeta(known)
	m.others = others
	return nil
}

// MarshalJSON implements json.Marshaler.
func (m IndexMeta) MarshalJSON() ([]byte, error) {
	return m.others.Marshal(plainMeta(m))
}

// AfterRecovery returns what the index notes after a recovery. It keeps the unknown fields of m, and
// its format if that is higher than the journal's, unless m belongs to another store.
func (m IndexMeta) AfterRecovery(store string, epoch int64, journalFormat int) IndexMeta {
	recovered := IndexMeta{Store: store, Epoch: epoch}
	if m.Store == store {
		recovered.Format = m.Format
		recovered.others = m.others
	}
	if journalFormat > FirstFormat {
		recovered.Format = max(recovered.Format, journalFormat)
	}
	return recovered
}
