package es

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/olivere/elastic/v7"

	"gostore/chapter12/lock"
	"gostore/common/httpd"
)

// A swap reads a document, decides, and replaces the document only if nobody has written it since.
// Otherwise it begins again. Both a removal and a change of the lock are swaps on the version's own
// document. A check followed by a plain write would remove a version that was locked in between.

// ErrContended means that a swap has lost to other writers for too long.
var ErrContended = httpd.Unavailable("other requests keep changing the version: try again")

// CanBeLocked reports whether a version may have a lock, now or later. A version without content may
// not. Nor may one with the S3 ID "null", because the next such version replaces it without a removal.
func (m Metadata) CanBeLocked() bool {
	return m.Hash != "" && m.Headers["X-Amz-Version-Id"] != "null"
}

// Lock returns the lock that a version had when it was read.
func (m Metadata) Lock() lock.Lock {
	return lock.Of(m.Headers)
}

// SetLock replaces the lock in m.Headers. Like Date, it changes that map in place.
func (m *Metadata) SetLock(l lock.Lock) {
	for name := range m.Lock().Headers() {
		delete(m.Headers, name)
	}
	if l == (lock.Lock{}) {
		return
	}

	if m.Headers == nil {
		m.Headers = map[string]string{}
	}
	maps.Copy(m.Headers, l.Headers())
}

// Is reports whether m and other are the same version, even if its lock has changed. The number
// alone does not say that, because an index that has gone back in time uses it again.
func (m Metadata) Is(other Metadata) bool {
	hasSamePlace := m.Name == other.Name && m.Version == other.Version
	hasSameContent := m.Hash == other.Hash && m.Size == other.Size && m.Assembled == other.Assembled
	hasSameUpload := m.Upload == other.Upload && m.Pieces == other.Pieces
	hasSameLabels := maps.Equal(m.Meta, other.Meta) && maps.Equal(m.headersWithoutLock(), other.headersWithoutLock())

	// The request that adds an S3 version learns only its Last-Modified, not Added.
	hasSameTime := m.Modified().Equal(other.Modified())
	if m.Added != 0 && other.Added != 0 {
		hasSameTime = m.Added == other.Added
	}
	return hasSamePlace && hasSameContent && hasSameUpload && hasSameLabels && hasSameTime
}

func (m Metadata) headersWithoutLock() map[string]string {
	m.Headers = maps.Clone(m.Headers)
	m.SetLock(lock.Lock{})
	return m.Headers
}

// ChangeLock gives a version the lock that change makes of its current one. It may call change
// several times, and returns its error. It returns ErrNotFound if the version has been removed.
//
// It writes even if the lock stays the same, because a read does not prove that a lock is durable.
func (c *Client) ChangeLock(ctx context.Context, version Metadata, change func(lock.Lock) (lock.Lock, error)) error {
	if !version.CanBeLocked() {
		return fmt.Errorf("document %q cannot have a lock", version.id())
	}

	release := c.limitListWrites(version)
	defer release()

	return repeatSwap(func() error { return c.swapLock(ctx, version, change) })
}

// swapLock is one attempt of ChangeLock.
func (c *Client) swapLock(ctx context.Context, version Metadata, change func(lock.Lock) (lock.Lock, error)) error {
	id := version.id()
	found, err := retryRead(ctx, c.es.Get().Index(c.index).Id(id).Do)
	if err != nil {
		return convertError("get "+id, err)
	}

	current, err := decodeVersion(id, found.Source)
	if err != nil {
		return err
	}
	if current.Removed || !current.Is(version) {
		return ErrNotFound
	}

	next, err := change(current.Lock())
	if err != nil {
		return err
	}
	current.SetLock(next)

	doc, err := withHeadersOf(current, found.Source)
	if err != nil {
		return err
	}

	request := c.es.Index().Index(c.index).Id(id).BodyJson(doc)
	request.IfSeqNo(*found.SeqNo).IfPrimaryTerm(*found.PrimaryTerm)

	_, err = request.Do(ctx)
	return convertError("lock "+id, err)
}

// withHeadersOf returns the document in source with the headers of a version, also in its summary.
// The other fields stay as they are, so the long list of pieces is never decoded.
func withHeadersOf(version Metadata, source json.RawMessage) (map[string]json.RawMessage, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(source, &fields); err != nil {
		return nil, fmt.Errorf("document %q: %w", version.id(), err)
	}

	delete(fields, "headers")
	if len(version.Headers) > 0 {
		fields["headers"], _ = json.Marshal(version.Headers) // never fails
	}
	if summary := newDocument(version).Summary; summary != nil {
		fields["summary"], _ = json.Marshal(summary) // never fails
	}
	return fields, nil
}

// repeatSwap calls swap until it returns anything but ErrExists, which stands for a conflict.
func repeatSwap(swap func() error) error {
	began := time.Now()

	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := swap()
		if !errors.Is(err, ErrExists) {
			return err // success, or a real error
		}
		if time.Since(began) > addTimeout {
			return ErrContended
		}

		time.Sleep(rand.N(pause)) // at random, so that the losers do not meet again
	}
}

// VersionForSwap is like Version, for a caller that may remove the version next. RemoveAs then takes
// this read as the first step of its swap, which saves a request.
//
// Even a delete marker is swapped then. If the write that added it was never acknowledged, a replica
// may take over without it, and give its number to a locked version.
func (c *Client) VersionForSwap(ctx context.Context, name string, number int64) (Metadata, error) {
	found, err := c.getDocument(ctx, versionID(name, number))
	if err != nil {
		return Metadata{}, err
	}

	version, err := decodeVersion(found.Id, found.Source)
	if err != nil {
		return Metadata{}, err
	}
	if version.Removed {
		return Metadata{}, ErrNotFound
	}

	version.isForSwap = true
	version.read = found
	return version, nil
}

func (m Metadata) needsSwap() bool {
	return m.CanBeLocked() || m.isForSwap
}

// readLocks returns the documents of those versions that need a swap, by ID, and without their
// lists. It sends no request if there are none, or if VersionForSwap has read them.
func (c *Client) readLocks(ctx context.Context, versions []Metadata) (map[string]*elastic.GetResult, error) {
	byID := map[string]*elastic.GetResult{}

	var items []*elastic.MultiGetItem
	for _, version := range versions {
		if version.read != nil {
			byID[version.id()] = version.read
		} else if version.needsSwap() {
			item := elastic.NewMultiGetItem().Index(c.index).Id(version.id()).FetchSource(withoutBlobLists())
			items = append(items, item)
		}
	}

	docs, err := c.multiGet(ctx, items)
	if err != nil {
		return nil, err
	}

	for _, doc := range docs {
		byID[doc.Id] = doc
	}
	return byID, nil
}

// checkRemoval returns an error unless the actor may replace found with the tombstone of a version.
// found is the document with the version's ID, or nil.
func checkRemoval(found *elastic.GetResult, version Metadata, actor lock.Actor) error {
	if found == nil {
		return ErrRemoved
	}

	current, err := decodeVersion(found.Id, found.Source)
	if err != nil {
		return err
	}
	if current.Removed {
		return nil // write the tombstone again, because a read does not prove that it is durable
	}
	if !current.Is(version) {
		return ErrRemoved
	}

	return current.Lock().CheckRemoval(actor)
}
