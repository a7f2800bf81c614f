// Package audit carries the changes of gostore-admin into the log of maintenance.
//
// The command adds a record to one document in Elasticsearch. Maintenance polls that document with
// the operator's other orders, logs the records, and only then removes them. So a command needs
// neither maintenance nor the broker. After a crash a record may be logged twice, with the same ID.
// Records that are still waiting are lost with the index of maintenance.
package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"gostore/chapter12/es"
	"gostore/common/httpd"
)

// DocumentID is the ID of the records in the index of maintenance.
const DocumentID = "audit"

// maxWaiting is how many records the document holds while maintenance is down.
const maxWaiting = 1000

// State says how far a command has come.
type State string

// A command has one record before its first change, and one when it ends.
const (
	Begun  State = "begun"
	Done   State = "done"
	Failed State = "failed" // it may have changed something anyway
)

// Record says who has run a command. It must contain no secret.
type Record struct {
	ID      string    `json:"id"` // random; the same in both records of a command
	State   State     `json:"state"`
	Time    time.Time `json:"time"`
	User    string    `json:"user"`
	Machine string    `json:"machine"`
	Command string    `json:"command"`
	Error   string    `json:"error,omitempty"`
}

// Attrs returns the fields of the record's log line.
func (r Record) Attrs() []slog.Attr {
	attrs := []slog.Attr{
		httpd.Quoted("command", r.Command),
		httpd.Field("state", string(r.State)),
		httpd.Quoted("user", r.User),
		httpd.Quoted("machine", r.Machine),
		slog.Time("at", r.Time),
		httpd.Field("id", r.ID),
	}
	if r.Error != "" {
		attrs = append(attrs, httpd.Field("error", r.Error))
	}
	return attrs
}

func (r Record) is(other Record) bool { return r.ID == other.ID && r.State == other.State }

// document is implemented by es.Document.
type document interface {
	Load(ctx context.Context, v any) error
	Save(ctx context.Context, v any) error
}

// content is the JSON of the document.
type content struct {
	Records []Record `json:"records"`
}

var errDamaged = errors.New("the document " + DocumentID + " is damaged")

func load(ctx context.Context, doc document) ([]Record, error) {
	source := json.RawMessage("{}") // if the document does not exist
	if err := doc.Load(ctx, &source); err != nil {
		return nil, err
	}

	var saved content
	if err := json.Unmarshal(source, &saved); err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return saved.Records, nil
}

// Add stores a record until maintenance has logged it. Any number of programs may call it at the
// same time.
func Add(ctx context.Context, doc document, record Record) error {
	for {
		records, err := load(ctx, doc)
		if err != nil {
			return err
		}
		if len(records) >= maxWaiting {
			return fmt.Errorf("%d records are waiting for maintenance: start it", len(records))
		}

		err = doc.Save(ctx, content{Records: append(records, record)})
		if !errors.Is(err, es.ErrConflict) {
			return err // success, or a real error
		}
	}
}

// Reader moves the records into a log. It is not safe for concurrent use.
type Reader struct {
	doc    document
	log    *slog.Logger
	logged []Record // and perhaps still in the document
}

// NewReader returns a reader of the document with the records.
func NewReader(doc document, log *slog.Logger) *Reader {
	return &Reader{doc: doc, log: log}
}

// Poll logs the new records, and removes all from the document. What it cannot read or remove stays
// there for the next call.
func (r *Reader) Poll(ctx context.Context) {
	records, err := load(ctx, r.doc)
	switch {
	case errors.Is(err, errDamaged):
		r.log.Warn("records of gostore-admin are lost", "error", err)
	case err != nil, len(records) == 0:
		return // maintenance reports an index that fails elsewhere
	}

	for _, record := range records {
		if !slices.ContainsFunc(r.logged, record.is) {
			r.log.LogAttrs(ctx, slog.LevelInfo, "gostore-admin", record.Attrs()...)
		}
	}
	r.logged = records

	_ = r.doc.Save(ctx, content{}) // never replaces a record that was added meanwhile
}
