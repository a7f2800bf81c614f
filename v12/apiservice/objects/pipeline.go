package objects

import (
	"context"
	"crypto/sha256"
	"encoding"
	"errors"
	"fmt"
	stdhash "hash"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"gostore/chapter12/blobs/leases"
	"gostore/chapter12/es"
	"gostore/chapter12/tenants/quota"
	"gostore/common/hash"
)

// The pieces of a body pass through three stages, so that the client never waits for the disks:
//
//	the request's goroutine     receives a piece, and plans its record
//	a goroutine for each piece  hashes it, and stores it as a blob
//	the recorder                creates the records, in order, each after its blob is stored
//
// Only a record moves the offset, and the recorder creates none after a failure. So an offset that a
// client has seen is durable, and no piece is missing before it.

// maxStoring is how many pieces of one body are stored at the same time. With two, one is sent while
// the other waits for fsync.
const maxStoring = 2

// pipeline adds pieces to an upload. Until wait returns, only the recorder may use the upload's
// fields last and sum.
type pipeline struct {
	upload  *Upload
	first   *pendingPiece // of this body
	planned es.Record     // the record that the latest piece will get

	queue     chan *pendingPiece // for the recorder, which holds one more
	recorder  sync.WaitGroup
	hasFailed atomic.Bool
	err       error // the first failure; the recorder sets it
}

// pendingPiece is a piece that has no record yet.
type pendingPiece struct {
	piece
	merged int       // how many of its bytes come from earlier pieces
	record es.Record // without the hashes, until it is stored

	storing     sync.WaitGroup // for the fields below, and the hash of the blob
	sum         stdhash.Hash   // of its own bytes
	leasedUntil time.Time
	err         error
}

// addPieces cuts a body into pieces, and adds them to the upload. If the body breaks off, it adds
// what has arrived.
func (u *Upload) addPieces(ctx context.Context, body io.Reader) error {
	p := u.startPipeline(ctx)
	add := func(next piece) error { return p.add(ctx, next) }

	receiveErr := cut(&untilFailure{body: body, hasFailed: &p.hasFailed}, u.receive, add)
	return errors.Join(p.wait(), receiveErr)
}

// addEmptyPiece adds the only piece of an empty object.
func (u *Upload) addEmptyPiece(ctx context.Context) error {
	p := u.startPipeline(ctx)
	addErr := p.add(ctx, inOwnBuffer(nil))
	return errors.Join(p.wait(), addErr)
}

// startPipeline starts the recorder. The caller must call wait.
func (u *Upload) startPipeline(ctx context.Context) *pipeline {
	p := &pipeline{upload: u, planned: u.last, queue: make(chan *pendingPiece, maxStoring-1)}
	p.recorder.Go(func() { p.recordAll(ctx) })
	return p
}

// wait returns when all pieces are recorded or given up, with the first failure.
func (p *pipeline) wait() error {
	close(p.queue)
	p.recorder.Wait()
	return p.err
}

// add begins to store the next piece, and releases it later. It blocks while maxStoring pieces have
// no record. After a failure it drops the piece, and wait returns the reason.
func (p *pipeline) add(ctx context.Context, next piece) error {
	if p.hasFailed.Load() {
		next.release()
		return nil
	}

	pending, err := p.plan(ctx, next)
	if err != nil {
		next.release()
		return err
	}
	p.planned = pending.record
	if p.first == nil {
		p.first = pending
	}

	pending.storing.Add(1)
	p.queue <- pending
	go func() {
		defer pending.storing.Done()
		p.store(ctx, pending)
	}()
	return nil
}

// plan decides on the record of the next piece. It must run in the goroutine that reads the body,
// because the end of a body adds to the headers that it checks.
func (p *pipeline) plan(ctx context.Context, next piece) (*pendingPiece, error) {
	u := p.upload
	position := positionAfter(p.planned)

	// Only the last piece of a body is short. So a piece that has no record yet is never merged.
	arrived := len(next.bytes)
	next.bytes = u.mergeShortPieces(ctx, p.planned, next.bytes, &position)
	size := int64(len(next.bytes))

	if err := checkPieceLimit(position.Count, u.Size()-position.Offset-size); err != nil {
		return nil, err
	}
	if err := u.leaseClient.CheckPiece(ctx, *u.first.Object); err != nil {
		return nil, err
	}

	record := es.Record{Number: p.planned.Number + 1, Blob: es.Blob{Size: size}, Piece: &position}
	return &pendingPiece{piece: next, merged: len(next.bytes) - arrived, record: record}, nil
}

// positionAfter describes the piece that follows a record, without its Sum.
func positionAfter(previous es.Record) es.Piece {
	if previous.Piece == nil { // the upload has just begun
		return es.Piece{Before: previous.Number, Count: 1}
	}
	return es.Piece{Offset: previous.Offset + previous.Blob.Size, Before: previous.Number, Count: previous.Count + 1}
}

// store hashes a piece, and stores it as a blob.
func (p *pipeline) store(ctx context.Context, pending *pendingPiece) {
	pending.sum = sha256.New()
	pending.sum.Write(pending.bytes) // never fails
	blobHash := hash.Hash(pending.sum.Sum(nil))
	pending.record.Blob.Hash = blobHash

	// If the data services refuse the first piece, the upload must leave no shards. A short piece
	// needs fewer of them, and might be accepted.
	if pending != p.first {
		p.first.storing.Wait()
		if p.first.err != nil {
			pending.err = errDropped
			return
		}
	}

	// An earlier piece may have failed while this one waited for its place in the queue.
	if p.hasFailed.Load() {
		pending.err = errDropped
		return
	}

	pending.leasedUntil, pending.err = p.upload.blobs.Put(ctx, blobHash, pending.bytes)
}

// recordAll records the pieces in order, until one fails. It gives up those that follow.
func (p *pipeline) recordAll(ctx context.Context) {
	for pending := range p.queue {
		p.awaitBlob(pending)

		if p.err != nil {
			p.giveUp(ctx, pending)
		} else if err := p.record(ctx, pending); err != nil {
			p.hasFailed.Store(true)
			p.err = p.upload.leaseClient.NoteOrphan(ctx, err)
		}
	}
}

// awaitBlob waits until the attempt to store a piece has ended, and releases the piece. Meanwhile
// it adds the piece to the hash of the object.
func (p *pipeline) awaitBlob(pending *pendingPiece) {
	defer pending.release()

	if pending.record.Offset == 0 { // both hashes are the same so far
		pending.storing.Wait()
		p.upload.sum = pending.sum
		return
	}

	p.upload.sum.Write(pending.bytes[pending.merged:]) // never fails
	pending.storing.Wait()
}

// record creates the record of a piece, if its blob is stored. Pass an error to NoteOrphan.
func (p *pipeline) record(ctx context.Context, pending *pendingPiece) error {
	if pending.err != nil {
		return pending.err
	}

	u := p.upload
	record := pending.record
	record.Sum, _ = u.sum.(encoding.BinaryMarshaler).MarshalBinary() // never fails for SHA-256

	// The lease may have ended while earlier pieces were recorded. Then this takes a new one.
	err := u.addLeasedRecord(ctx, record, pending.leasedUntil)
	if errors.Is(err, es.ErrExists) {
		err = leases.NotAdded(u.ConflictError(ctx))
	}
	if err != nil {
		return leases.WithOrphan(err, record.Blob)
	}

	quota.ClaimOf(ctx).Add(record.Blob.Size - int64(pending.merged))
	return nil
}

// errDropped is the error of a piece that follows a failure.
var errDropped = errors.New("a later piece was dropped")

// giveUp tells the collector about a piece that follows a failure, and so never gets a record.
func (p *pipeline) giveUp(ctx context.Context, pending *pendingPiece) {
	err := pending.err
	if err == nil {
		err = leases.WithOrphan(leases.NotAdded(errDropped), pending.record.Blob)
	}

	// If the note fails, the log must name the orphan. The first failure still decides the status.
	if err := p.upload.leaseClient.NoteOrphan(ctx, err); leases.HasOrphan(err) {
		p.err = fmt.Errorf("%w; %s", p.err, err.Error())
	}
}

// untilFailure ends a body early if a piece has failed, so that a slow client soon gets the error.
type untilFailure struct {
	body      io.Reader
	hasFailed *atomic.Bool
}

func (r *untilFailure) Read(p []byte) (int, error) {
	if r.hasFailed.Load() {
		return 0, io.EOF
	}
	return r.body.Read(p)
}
