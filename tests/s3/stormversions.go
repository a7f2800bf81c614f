package s3

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"gostore/tests/suite"
)

// raceHold is the mode of a raceLock that is a legal hold.
const raceHold = "hold"

// raceLock is a retention, or a legal hold, which has no date.
type raceLock struct {
	mode  string
	until time.Time
}

func (l raceLock) date() string { return l.until.UTC().Format(time.RFC3339) }

// protectsAt reports whether a version with this lock must still exist at a time.
func (l raceLock) protectsAt(at time.Time) bool {
	return l.mode == raceHold || at.Before(l.until)
}

// isIn reports whether the headers of a response show this lock, or an extension of it.
func (l raceLock) isIn(header http.Header) bool {
	if l.mode == raceHold {
		return header.Get("X-Amz-Object-Lock-Legal-Hold") == "ON"
	}

	until, err := time.Parse(time.RFC3339, header.Get("X-Amz-Object-Lock-Retain-Until-Date"))
	return err == nil && header.Get("X-Amz-Object-Lock-Mode") == l.mode && !until.Before(l.until)
}

// racedVersion is a version in a storm, and what clients know about it. Its content is its key.
type racedVersion struct {
	races  *LockRaces
	random *rand.Rand // of the client that uses the version now
	key    string
	id     string
	raced  suite.Period // from its PUT to the end of its race

	mu       sync.Mutex
	promises []raceLock // acknowledged, and no client has tried to release them
	goneAt   time.Time  // when a response has first shown that it is removed, or zero
	faults   []string   // what look has found wrong
	history  []string   // for the message of a failure
}

func (v *racedVersion) path() string { return "/" + v.key + "?versionId=" + v.id }

// put adds the version with a lock, which may be zero. It reports whether that was acknowledged.
func (v *racedVersion) put(ctx context.Context, first raceLock) bool {
	var header []string
	if first.mode == raceHold {
		header = []string{"X-Amz-Object-Lock-Legal-Hold", "ON"}
	} else if first.mode != "" {
		header = []string{"X-Amz-Object-Lock-Mode", first.mode, "X-Amz-Object-Lock-Retain-Until-Date", first.date()}
	}

	got := v.send(ctx, http.MethodPut, "/"+v.key, v.key, header...)
	if got.Status != http.StatusOK {
		return false
	}

	v.id = IDOf(got)
	if first.mode != "" {
		v.promises = []raceLock{first}
	}
	return true
}

// lock sets or extends a lock.
func (v *racedVersion) lock(ctx context.Context, wanted raceLock) {
	var got suite.Answer
	if wanted.mode == raceHold {
		got = v.putHold(ctx, "ON")
	} else {
		fields := fmt.Sprintf("<Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate>", wanted.mode, wanted.date())
		got = v.putRetention(ctx, fields, false)
	}
	v.note("lock", got.Status)

	v.mu.Lock()
	defer v.mu.Unlock()
	if got.Status == http.StatusOK {
		v.promises = append(v.promises, wanted)
	}
}

// release ends a hold or GOVERNANCE. The caller must have given up that promise.
func (v *racedVersion) release(ctx context.Context, old raceLock) {
	if old.mode == raceHold {
		v.note("release", v.putHold(ctx, "OFF").Status)
	} else {
		v.note("release", v.putRetention(ctx, "", true).Status)
	}
}

// discard removes the version with all that the root account may do, and returns the status of the DELETE.
func (v *racedVersion) discard(ctx context.Context) int {
	v.putHold(ctx, "OFF") // if this fails, the DELETE fails too
	return v.send(ctx, http.MethodDelete, v.path(), "", raceBypass(true)...).Status
}

func (v *racedVersion) putHold(ctx context.Context, status string) suite.Answer {
	body := "<LegalHold><Status>" + status + "</Status></LegalHold>"
	return v.send(ctx, http.MethodPut, v.path()+"&legal-hold", body)
}

func (v *racedVersion) putRetention(ctx context.Context, fields string, bypass bool) suite.Answer {
	body := "<Retention>" + fields + "</Retention>"
	return v.send(ctx, http.MethodPut, v.path()+"&retention", body, raceBypass(bypass)...)
}

func raceBypass(bypass bool) []string {
	return []string{"X-Amz-Bypass-Governance-Retention", strconv.FormatBool(bypass)}
}

// attack tries one of the ways to get rid of the version.
func (v *racedVersion) attack(ctx context.Context, bypass bool) {
	switch v.random.IntN(5) {
	case 0:
		v.noteRemoval("S3 DELETE", v.send(ctx, http.MethodDelete, v.path(), "", raceBypass(bypass)...).Status)
	case 1:
		v.noteRemoval("DeleteObjects", v.deleteInBatch(ctx, bypass))
	case 2:
		v.noteRemoval("native DELETE", v.sendNative(ctx, "?version="+NumberOf(v.id)).Status)
	case 3:
		v.note("clear", v.putRetention(ctx, "", bypass).Status)
	case 4: // now KEEP_VERSIONS wants to remove it
		v.note("overwrite", v.send(ctx, http.MethodPut, "/"+v.key, "").Status)
	}
}

// deleteInBatch sends a DeleteObjects. It returns the status that a DELETE with the same result would have, or 0.
func (v *racedVersion) deleteInBatch(ctx context.Context, bypass bool) int {
	body := fmt.Sprintf("<Delete><Object><Key>%s</Key><VersionId>%s</VersionId></Object></Delete>", v.key, v.id)
	got := v.send(ctx, http.MethodPost, "?delete", body, raceBypass(bypass)...)

	switch {
	case got.Status != http.StatusOK:
		return 0
	case Field(got, "Code") == "AccessDenied":
		return http.StatusForbidden
	case Field(got, "Code") == "" && Field(got, "Key") == v.key:
		return http.StatusNoContent
	}
	return 0
}

// look reads the version, and compares it with the promises. It reports whether it has got an answer. No other
// request for the version may be waiting for its response.
func (v *racedVersion) look(ctx context.Context) bool {
	got := v.send(ctx, http.MethodGet, v.path(), "")
	v.noteRemoval("GET", got.Status)
	if got.Status != http.StatusOK {
		return got.Status == http.StatusNotFound
	}

	if string(got.Body) != v.key {
		v.faults = append(v.faults, "a GET returns other bytes")
	}
	for _, promise := range v.promises {
		if promise.protectsAt(time.Now()) && !promise.isIn(got.Header) {
			v.faults = append(v.faults, fmt.Sprintf("a GET lacks %v: %v", promise, got.Header))
		}
	}
	return true
}

// note records the status of a request.
func (v *racedVersion) note(request string, status int) {
	v.races.count(request, strconv.Itoa(status))

	v.mu.Lock()
	defer v.mu.Unlock()
	v.history = append(v.history, fmt.Sprintf("%s %s: %d", time.Now().Format(time.StampMilli), request, status))
}

// noteRemoval is like note, for a request whose status may show that the version is gone.
func (v *racedVersion) noteRemoval(request string, status int) {
	v.note(request, status)

	v.mu.Lock()
	defer v.mu.Unlock()
	isGone := status == http.StatusNoContent || status == http.StatusNotFound
	if isGone && v.goneAt.IsZero() {
		v.goneAt = time.Now()
	}
}

// brokenPromise returns an error if the responses so far show that a lock was broken. A removal that was
// acknowledged before the lock counts too: then the lock should have been refused.
func (v *racedVersion) brokenPromise() error {
	if v.races.losses.MayInclude(v.raced) {
		return nil // a recovery may have lost the version, its lock or its removal
	}

	for _, promise := range v.promises {
		if !v.goneAt.IsZero() && promise.protectsAt(v.goneAt) {
			return fmt.Errorf("%s is gone despite the lock %v: %q", v.path(), promise, v.history)
		}
	}
	if len(v.faults) > 0 {
		return fmt.Errorf("%s: %q: %q", v.path(), v.faults, v.history)
	}
	return nil
}

// send sends a request to any API service. The status is 0 if there is no complete response, or if the
// response may come from a lost index.
func (v *racedVersion) send(ctx context.Context, method, path, body string, header ...string) suite.Answer {
	owners := v.races.owners
	began := time.Now()

	got, err := owners[v.random.IntN(len(owners))].Do(ctx, method, path, body, header...)
	if err != nil || v.races.losses.MayInclude(suite.PeriodSince(began)) {
		return suite.Answer{}
	}
	return got
}

// sendNative is like send, for a DELETE in the native API.
func (v *racedVersion) sendNative(ctx context.Context, query string) suite.Answer {
	bucket := v.races.bucket
	s := bucket.store
	url := suite.ObjectURL(s.API[v.random.IntN(len(s.API))], bucket.Name+"/"+v.key)

	began := time.Now()
	got, err := s.Do(ctx, http.MethodDelete, url+query, nil)
	if err != nil || v.races.losses.MayInclude(suite.PeriodSince(began)) {
		return suite.Answer{}
	}
	return got
}
