// Package rewind makes the keys of a bucket look as they did at an earlier time.
//
// There is one rule: a rewind only adds versions. A version names its content, so a key gets its
// old content back from a new version that names the same blobs. A key that did not exist gets a
// delete marker. No byte is copied, history and locks stay, and a rewind can itself be rewound.
//
// step.go decides what one key needs. plan.go and tombstones.go read the keys, and apply.go adds the
// versions.
package rewind

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
)

// Action is what a rewind does to a key.
type Action string

// The actions.
const (
	None    Action = "none"
	Restore Action = "restore" // add a copy of the old version
	Hide    Action = "hide"    // add a delete marker
)

// Step is what a rewind does to one key.
type Step struct {
	Action Action
	Doubt  string // why the key may not look as it did then, or ""

	History
}

// History is what a rewind knows about the versions of one key. Tags that were set later are in the
// headers of Current and Old.
type History struct {
	Current es.Metadata // the newest version
	Old     es.Metadata // the newest that had been added by the time; if there is none, it has the number 0
	Count   int64       // of all versions that remain

	// lacksVersion means that a version later than Old may have existed at the time, and is removed.
	lacksVersion bool

	lowestLater int64 // the lowest number among the remaining versions after the time, or 0
	problem     error // why this history cannot be trusted
}

// decide returns the step that takes a key back. began is when the rewind began.
func decide(h History, began time.Time) Step {
	if h.problem != nil {
		return h.leave(h.problem.Error())
	}

	step := Step{Action: h.action(), History: h}
	if h.lacksVersion {
		if h.Old.Version == 0 {
			return h.leave("all its versions of that time have been removed")
		}
		step.Doubt = "a later version of that time has been removed, so it may differ from then"
	}

	// The undo would not bring such a version back.
	if added := h.Current.AddedAt(); step.Action != None && added.After(began) {
		return h.leave(fmt.Sprintf("it was written at %s, after this command began", added.UTC().Format(time.RFC3339Nano)))
	}
	return step
}

// action returns what makes the current version look like the old one.
func (h History) action() Action {
	switch {
	case h.existed() && !looksLike(h.Current, h.Old):
		return Restore
	case !h.existed() && h.Exists():
		return Hide
	}
	return None
}

// existed reports whether the key had an object at the time, as far as its remaining versions show.
func (h History) existed() bool { return h.Old.Hash != "" }

// MayHaveExisted is false only if the key certainly had no object at the time.
func (h History) MayHaveExisted() bool {
	return h.existed() || h.lacksVersion || errors.Is(h.problem, es.ErrDamaged)
}

// Exists reports whether the key has an object now.
func (h History) Exists() bool { return h.Current.Hash != "" }

// leave returns the step that leaves a key alone, because of a doubt.
func (h History) leave(doubt string) Step {
	return Step{Action: None, Doubt: doubt + "; it stays as it is", History: h}
}

// Size returns the bytes that the step brings back or hides.
func (s Step) Size() int64 {
	switch s.Action {
	case Restore:
		return s.Old.Size
	case Hide:
		return s.Current.Size
	}
	return 0
}

// copyOf returns what a new version takes over from an old one: its content, ETag, checksums,
// metadata and tags. The copy has no number, time, ID, lock or list of pieces yet.
func copyOf(old es.Metadata) es.Metadata {
	version := es.Metadata{
		Name:      old.Name,
		Size:      old.Size,
		Hash:      old.Hash,
		Pieces:    old.Pieces,
		Assembled: old.Assembled,
		Meta:      old.Meta,
		Headers:   map[string]string{},
	}

	maps.Copy(version.Headers, old.Headers)
	delete(version.Headers, "Last-Modified")
	delete(version.Headers, buckets.VersionHeader)
	version.SetLock(lock.Lock{})
	return version
}

// looksLike reports whether a copy of old would change nothing. That makes a second run add
// nothing.
func looksLike(current, old es.Metadata) bool {
	return copyOf(current).Is(copyOf(old))
}
