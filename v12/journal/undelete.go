package journal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/rs"
	"gostore/chapter12/tenants/accounts"
	"gostore/chapter12/tenants/buckets"
)

// The store never deletes a document: it replaces a removed version with a tombstone. So if a
// current index lacks a document of the journal, an operator has deleted it. The journal keeps it
// until the next checkpoint.

// undeletion is the state of one call of Undelete.
type undeletion struct {
	*Recovery
	store    *buckets.Store
	existing map[string]es.Change // what the index has under the IDs of the current segment
}

// Undelete creates the documents of the journal that a current index lacks. It reads the newest
// change first, and overwrites nothing. So each document returns in its last state, and Undelete can
// be killed and run again.
func (r *Recovery) Undelete(ctx context.Context) error {
	if r.newest.Number == 0 {
		return errNoJournal
	}
	if err := r.metadata.RefreshVersions(ctx); err != nil {
		return err
	}

	u := &undeletion{Recovery: r, store: &buckets.Store{Metadata: r.metadata}}
	if err := u.restoreAll(ctx); err != nil {
		return err
	}
	return r.metadata.RefreshVersions(ctx)
}

// restoreAll goes through the segments, the newest first. Without AcceptLoss it stops at an
// unreadable one, which may have the tombstone of an earlier version.
func (u *undeletion) restoreAll(ctx context.Context) error {
	for i, blob := range slices.Backward(u.newest.all()) {
		u.options.Progress("comparing the index with segment %d of %d", i+1, u.Segments)

		s, err := u.disks.readSegment(ctx, blob)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, es.ErrTooNew) {
			return err
		}
		if err != nil {
			u.Unreadable = append(u.Unreadable, err.Error())
		}
		if len(u.Unreadable) > 0 && !u.options.AcceptLoss {
			return ErrIncomplete
		}
		if err != nil {
			continue
		}

		if err := u.restoreSegment(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// restoreSegment brings back the missing documents of a segment, the last change first.
func (u *undeletion) restoreSegment(ctx context.Context, s segment) error {
	if s.Epoch != u.old.Epoch {
		return fmt.Errorf("segment %d is older than the last recovery, and may have what that has given up", s.Number)
	}

	var err error
	u.existing, err = u.metadata.Indices().Existing(ctx, s.changes)
	if err != nil {
		return err
	}

	for _, change := range slices.Backward(s.changes) {
		if version, ok := change.Version(); ok {
			err = u.restoreVersion(ctx, change, version)
		} else {
			err = u.restoreSettings(ctx, change)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// restoreVersion brings back the version or tombstone in a change, unless it conflicts with a newer
// write.
func (u *undeletion) restoreVersion(ctx context.Context, change es.Change, version es.Metadata) error {
	if existing, ok := u.existing[change.ID]; ok {
		current, _ := existing.Version() // a damaged document differs from every version
		if !version.Removed && isMissing(version, current, u.newest.Time) {
			u.skip(version, "its number is in use again")
		}
		return nil
	}
	if version.Removed {
		return u.create(ctx, change)
	}
	if version.Modified().IsZero() && version.Hash == "" {
		return u.create(ctx, change) // a deletion without a time, such as the end of a multipart upload
	}

	// While the version was missing, clients may have used lower numbers again.
	hides, err := u.metadata.Indices().WouldHide(ctx, version)
	if errors.Is(err, es.ErrDamaged) {
		u.skip(version, "another version of it is damaged")
		return nil
	}
	if err != nil {
		return err
	}
	if hides {
		u.skip(version, "it would hide a newer version")
		return u.metadata.Indices().CloseGap(ctx, version)
	}

	conflict, err := u.checkBucket(ctx, version)
	if err != nil {
		return err
	}
	if conflict != "" {
		u.skip(version, conflict)
		return nil
	}

	if err := u.create(ctx, change); err != nil {
		return err
	}
	return u.checkShards(ctx, version)
}

// checkBucket returns why a version must not come back into its bucket, or "". A client may have
// deleted or replaced a bucket that looked empty. It adds a missing bucket to u.MissingBuckets.
func (u *undeletion) checkBucket(ctx context.Context, version es.Metadata) (string, error) {
	name, _, hasSlash := strings.Cut(version.Name, "/")
	if !hasSlash || isOfUpload(version) {
		return "", nil
	}

	bucket, err := u.store.Cached(ctx, name)
	if err != nil {
		return "", err
	}
	isOfS3 := !buckets.IsNative(version)
	if isOfS3 && !bucket.Exists() && !slices.Contains(u.MissingBuckets, name) {
		u.MissingBuckets = append(u.MissingBuckets, name)
	}

	return u.conflictWith(bucket, version), nil
}

// conflictWith returns why a version must not come back into this bucket, or "".
func (u *undeletion) conflictWith(bucket buckets.Bucket, version es.Metadata) string {
	switch {
	case bucket.Created.UnixMilli() <= version.Added:
		return ""
	case !buckets.IsNative(version) && version.Added != 0:
		return "a newer bucket has the name of its bucket"
	case bucket.IsPublic() && !u.options.KeepPublic:
		// A native version may be older than its own bucket, and one without a time seems so.
		return "its bucket is public, and may be newer: add --keep-public to publish it"
	}
	return ""
}

// skip notes that a version is left out.
func (u *undeletion) skip(version es.Metadata, why string) {
	for _, loss := range u.Losses {
		if loss.Name == version.Name && loss.Version == version.Version && loss.Hash == version.Hash {
			return // several segments have the version
		}
	}

	u.noteLoss(version, "left out, because "+why)
}

// checkShards notes a loss if the data services have too few shards to read a version.
func (u *undeletion) checkShards(ctx context.Context, version es.Metadata) error {
	refs, err := u.metadata.Blobs(ctx, version)
	if err != nil {
		return err
	}

	for _, ref := range refs {
		if ref.Size == 0 {
			continue
		}

		blob := rs.NewBlob(ref.Size, ref.Hash)
		locations, _, err := u.disks.locator.Locate(ctx, blob) // a silent data service counts as down
		if err != nil {
			return err
		}
		if locations.NumShards() < blob.NeededShards() {
			u.noteLoss(version, "back but unreadable, because its shards are removed, or their disks are down")
			return nil
		}
	}
	return nil
}

// restoreSettings brings back a document that is not a version: tags, lifecycle rules, the
// accounts, the quotas, or the buckets.
func (u *undeletion) restoreSettings(ctx context.Context, change es.Change) error {
	if _, exists := u.existing[change.ID]; exists {
		return nil
	}
	if strings.Contains(change.ID, "_") || !needsSegment(change) {
		return nil // a damaged version, or what maintenance notes for itself
	}

	if change.ID == accounts.DocumentID {
		u.UndeletedAccounts = true // before the write, which may succeed despite an error
	}
	if change.ID == buckets.DocumentID {
		return u.restoreBuckets(ctx, change)
	}
	if change.ID == buckets.HeldRulesID {
		return u.restoreHeld(ctx, change)
	}
	if strings.HasPrefix(change.ID, buckets.LifecyclePrefix) {
		return u.restoreRules(ctx, change)
	}
	return u.create(ctx, change)
}

// restoreBuckets brings back the document with the settings of all buckets. As in any recovery,
// its last change may be lost, so the public ones become private first.
func (u *undeletion) restoreBuckets(ctx context.Context, change es.Change) error {
	var content struct {
		Buckets map[string]buckets.Bucket `json:"buckets"`
	}
	if err := json.Unmarshal(change.Source, &content); err != nil {
		return fmt.Errorf("decode the buckets: %w", err)
	}
	if err := u.reviewBuckets(ctx, u.store, content.Buckets); err != nil {
		return err
	}

	isBack := func(name string) bool { return content.Buckets[name].Exists() }
	u.MissingBuckets = slices.DeleteFunc(u.MissingBuckets, isBack)

	change.Source, _ = json.Marshal(content) // never fails
	return u.create(ctx, change)
}

// create writes a missing document.
func (u *undeletion) create(ctx context.Context, change es.Change) error {
	err := u.metadata.Indices().Recreate(ctx, change)
	if errors.Is(err, es.ErrConflict) {
		return fmt.Errorf("document %q has just been written: stop the API services, and try again", change.ID)
	}
	if err != nil {
		return err
	}

	u.existing[change.ID] = change
	u.Undeleted++
	return nil
}
