package gc

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
)

// failingUploads fails every write, and remembers which were tried.
type failingUploads struct {
	batches [][]es.Record
	tried   []string
}

func (u *failingUploads) EachRecord(_ context.Context, do func([]es.Record) error) error {
	for _, batch := range u.batches {
		if err := do(batch); err != nil {
			return err
		}
	}
	return nil
}

func (u *failingUploads) fail(verb string, records ...es.Record) error {
	for _, record := range records {
		u.tried = append(u.tried, verb+" "+record.Upload)
	}
	return errors.New("cannot " + verb)
}

func (u *failingUploads) AddRecord(_ context.Context, record es.Record) error {
	return u.fail("end", record)
}

func (u *failingUploads) Release(_ context.Context, records []es.Record) error {
	return u.fail("release", records...)
}

func (u *failingUploads) RemoveRecords(_ context.Context, records []es.Record) error {
	return u.fail("remove", records...)
}

// TestFailedUploadStopsNoOther checks that one failed write holds up neither other uploads nor the
// removal of old versions. An upload that could not be ended must keep its pieces.
func TestFailedUploadStopsNoOther(t *testing.T) {
	piece := es.Blob{Size: 1}
	uploads := &failingUploads{batches: [][]es.Record{
		{{Upload: "a", Number: 2, Blob: piece}, {Upload: "a", Number: 1, Blob: piece}},
		{{Upload: "b", Number: 2, Ended: true}, {Upload: "b", Number: 1, Blob: piece}},
	}}
	h := &history{store: newStore(0), versions: numbered("x", 1, 2)}
	c := h.keeping(1)
	c.uploads = uploads

	err := c.RunOnce(t.Context())
	require.ErrorIs(t, err, errGarbageRemains)
	require.ErrorContains(t, err, "cannot end", "the first error is not the one returned")
	require.Equal(t, []string{"end a", "release b", "remove b"}, uploads.tried)
	require.Equal(t, numbered("x", 2), h.versions)
}

// TestRecordsStayAfterAMissedDataService checks when the records of an old upload may go. Without
// them, the pieces on a disk that comes back would be orphans that no deletion explains.
func TestRecordsStayAfterAMissedDataService(t *testing.T) {
	s := newStore(0)
	s.records = []es.Record{{Upload: "old", Number: 1, Ended: true}}
	c := s.collector()

	c.state.NoteUp([]string{"a data service that goes down"}, time.Hour)
	require.NoError(t, c.RunOnce(t.Context()))
	require.Empty(t, s.removedRecords, "records are removed although the pass has missed a data service")

	c.state.NoteUp(nil, 0) // it is no longer expected back
	s.set(doubt{lists: true})
	require.Error(t, c.RunOnce(t.Context()))
	require.Empty(t, s.removedRecords, "records are removed although the pass has failed")

	s.set(doubt{})
	require.NoError(t, c.RunOnce(t.Context()))
	require.Equal(t, s.records, s.removedRecords, "records stay although the pass has missed no data service")
}
