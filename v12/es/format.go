package es

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/chapter12/format"
	"gostore/common/httpd"
)

// The format of an index can change under a running program: an upgrade raises it, and a restored
// snapshot may lower it. So a client checks it before each write, and thus after the reads that have
// led to that write.

// ErrTooNew and ErrTooOld mean that the store has another format. They carry an HTTP status. A
// program waits for the upgrade of an old store, but can never use a newer one.
var (
	ErrTooNew = unusableIndex("the store has the format of a later release: upgrade this machine")
	ErrTooOld = httpd.Unavailable(`the store has the format of an earlier release: run "gostore-admin upgrade", ` +
		`or "gostore-admin recover" if you have restored a snapshot: see "Upgrade" in docs/operations.md`)
)

// IsOtherFormat reports whether err is ErrTooNew or ErrTooOld.
func IsOtherFormat(err error) bool {
	return errors.Is(err, ErrTooNew) || errors.Is(err, ErrTooOld)
}

// isTooOld reports whether the client must leave one of these indices of versions alone.
func (c *Client) isTooOld(indices map[string]indexInfo) bool {
	if c.upgrades {
		return false
	}

	for _, info := range indices {
		if info.Mappings.Meta.Format < format.Current && !info.createdByWrite() {
			return true
		}
	}
	return false
}

// admitRequest returns an error if a request is a write, and the index may have another format. The
// transport calls it, so no write can forget the check.
func (c *Client) admitRequest(r *http.Request) error {
	if isRead(r) {
		return nil
	}

	seenAt := c.formatSeenAt.Load()
	if c.formatAge > 0 && seenAt != nil && !IsPast(seenAt.Add(c.formatAge)) {
		return nil
	}

	indices, err := c.describeIndices(r.Context(), c.index)
	if elastic.IsNotFound(err) {
		return nil // the write creates the index, recovers it, or fails by itself
	}
	if c.isTooOld(indices) {
		return ErrTooOld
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

// noteFormat records whether a request for the client's index, sent at a time, has found our format.
func (c *Client) noteFormat(sentAt time.Time, isOurs bool) {
	if isOurs {
		c.formatSeenAt.Store(&sentAt)
	} else {
		c.formatSeenAt.Store(nil)
	}
}

// storedMeta is an IndexMeta as the mapping has it.
type storedMeta struct {
	plainMeta

	// Fence keeps out the programs before release 1.1.1, which ignore the format. They match the names
	// of fields in any case, so they take this one for "store", and fail because it is not a string.
	Fence bool `json:"STORE,omitempty"`
}

// plainMeta is an IndexMeta without its methods for JSON.
type plainMeta IndexMeta

// UnmarshalJSON implements json.Unmarshaler. It returns ErrTooNew for a higher format, so every
// request that reads a mapping checks for that.
func (m *IndexMeta) UnmarshalJSON(data []byte) error {
	// The format comes first: in another one, the other fields may have other types.
	var first struct{ Format int }
	if err := json.Unmarshal(data, &first); err != nil || first.Format > format.Current {
		return ErrTooNew // a format that is not a whole number is not ours either
	}

	var stored storedMeta
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	*m = IndexMeta(stored.plainMeta)
	return nil
}

// MarshalJSON implements json.Marshaler.
func (m IndexMeta) MarshalJSON() ([]byte, error) {
	return json.Marshal(storedMeta{plainMeta: plainMeta(m), Fence: m.Format == format.Current})
}
