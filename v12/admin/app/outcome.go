package app

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"gostore/chapter12/journal"
)

// outcome is the result of recover. Its warnings are the same sentences in text and in JSON.
type outcome struct {
	*journal.Recovery
	Warnings []string `json:"warnings"`
}

// describeEnd says what the operator gives up. The journal cannot tell an idle store from one whose
// maintenance was down, so this never claims that nothing is lost.
func (r *recovery) describeEnd(found *journal.Recovery) []string {
	end := "the journal is not complete up to any time"
	if !found.Complete.IsZero() {
		age := time.Since(found.Complete).Round(time.Second)
		end = fmt.Sprintf("the journal ends at %s, %v ago", found.Complete.Format(time.RFC3339), age)
	}

	switch {
	case !found.Needed && r.undelete:
		return []string{end + ": any later changes to the deleted documents are lost"}
	case !found.Needed:
		return nil
	case found.Comparison != nil:
		return []string{end + ": later changes are lost with either choice, unless the index has them"}
	case r.acceptRollback:
		return []string{end + ": all changes that the outdated index lacks are lost"}
	case found.Complete.IsZero():
		return []string{end + ": changes of any age may be lost"}
	}
	return []string{end + ": any later changes are lost, and so are unfinished tus uploads"}
}

// describePublic warns of what a recovery that has not run yet will do to public buckets.
func (r *recovery) describePublic(found *journal.Recovery) []string {
	isPending := found.Comparison != nil || r.dryRun && found.Needed
	if !isPending || r.keepPublic {
		return nil
	}
	return []string{"public buckets will come back private, unless you add --keep-public"}
}

// describeAccounts warns if the accounts may go back to before a revocation that was confirmed. A
// whole journal has all of those. It cannot name any account, because their document is sealed.
func (r *recovery) describeAccounts(result *journal.Recovery) []string {
	isWhole := !result.Complete.IsZero() && len(result.Unreadable) == 0 && len(result.Silent) == 0
	replacesAccounts := result.Needed || result.UndeletedAccounts
	if !replacesAccounts || isWhole && !r.acceptRollback {
		return nil
	}
	return []string{`revocations may be undone: after the recovery, repeat recent changes with "gostore-admin account"`}
}

// describeLosses returns a line for everything that a recovery knows to be missing.
func describeLosses(result *journal.Recovery) []string {
	var lines []string
	for _, why := range result.Unreadable {
		lines = append(lines, "cannot read "+why)
	}
	if len(result.Unreadable) > 0 {
		lines = append(lines, "without those segments, changes of any age may be lost, and removed versions may return")
	}
	if len(result.Silent) > 0 {
		lines = append(lines, "the journal may have a later end on "+strings.Join(result.Silent, ", "))
	}
	if result.MovedOn {
		lines = append(lines, "the store has moved on meanwhile, and will refuse this index: "+
			"unless this is a rehearsal, stop maintenance on the old servers, and recover again")
	}
	if result.Gaps > 0 {
		lines = append(lines, fmt.Sprintf("versions that are lost, although later ones exist: %d", result.Gaps))
	}

	for _, loss := range result.Losses {
		kind := "version"
		if loss.Hash == "" {
			kind = "delete marker"
		}
		lines = append(lines, fmt.Sprintf("%s %d of %q is %s", kind, loss.Version, loss.Name, loss.Why))
	}
	if result.MoreLosses > 0 {
		lines = append(lines, fmt.Sprintf("standard error lists %d more versions", result.MoreLosses))
	}

	for _, name := range result.LeftOutBuckets {
		lines = append(lines,
			"bucket "+name+" of the old index is left out: the journal has deleted it, or never had it")
	}
	for _, name := range result.MissingBuckets {
		lines = append(lines,
			"bucket "+name+" does not exist, but objects of it are back: anyone who creates it gets them")
	}
	if result.HasDamaged {
		lines = append(lines, "damaged documents of the old index are left out: standard error lists them")
	}
	if result.OldIndex != "" {
		lines = append(lines, "removals, and changes of tags and settings, are lost if only the old index has them")
	}
	return lines
}

// describeBuckets returns lines about the buckets whose settings their owners should check.
func (r *recovery) describeBuckets(result *journal.Recovery) []string {
	var lines []string
	for _, name := range result.Expiring {
		lines = append(lines, "bucket "+name+" has lifecycle rules, which remove nothing for now: "+
			r.reword(`check that its owner has not withdrawn them, and run "gostore-admin confirm-rules"`))
	}
	for _, access := range result.Public {
		lines = append(lines, "bucket "+access.Bucket+" stays public: check that its owner has not made it private")
	}

	for _, access := range result.Private {
		lines = append(lines, fmt.Sprintf("the recovery at %s made bucket %s of %s private; to publish it again:",
			access.Time.Format(time.RFC3339), access.Bucket, access.Owner))
		if access.ACL {
			lines = append(lines, "  aws s3api put-bucket-acl --bucket "+access.Bucket+" --acl public-read")
		}
		if access.Policy != "" {
			policy := quotePolicy(access.Policy)
			lines = append(lines, "  aws s3api put-bucket-policy --bucket "+access.Bucket+" --policy "+policy)
		}
	}
	return lines
}

// quotePolicy returns a policy in one line, as one word for a shell. A client has chosen its text.
func quotePolicy(policy string) string {
	var line bytes.Buffer
	_ = json.Compact(&line, []byte(policy)) // the API stores only valid JSON

	return "'" + strings.ReplaceAll(line.String(), "'", `'\''`) + "'"
}

// describeIndex returns lines about the index that a recovery has put into service, if any.
func describeIndex(result *journal.Recovery) []string {
	if result.Index == "" {
		return nil
	}

	var lines []string
	for _, v := range result.Versions {
		lines = append(lines, fmt.Sprintf("added again: %q, version %d is now %d", v.Name, v.Was, v.Version))
	}
	for _, name := range result.Buckets {
		lines = append(lines, "kept bucket "+name)
	}
	lines = append(lines, describeLocks(result)...)

	if result.OldIndex != "" {
		lines = append(lines, "the old index is kept as "+result.OldIndex+
			": it may have the only copy of later changes, so delete it only after the owners have checked their data")
	}
	if result.Changes > 0 {
		lines = append(lines, fmt.Sprintf("changes replayed: %d, gaps filled: %d", result.Changes, result.Gaps))
	}
	return append(lines, "the store now uses index "+result.Index)
}

// describeLocks returns lines about the locks that a recovery has taken from the old index.
func describeLocks(result *journal.Recovery) []string {
	var lines []string
	for _, name := range result.LockedBuckets {
		lines = append(lines, "kept the object lock of bucket "+name)
	}

	for _, kept := range result.Locks {
		var parts []string
		if kept.Mode != "" {
			parts = append(parts, kept.Mode+" until "+kept.Until)
		}
		if kept.LegalHold != "" {
			parts = append(parts, "legal hold "+kept.LegalHold)
		}
		lines = append(lines, fmt.Sprintf("kept the stricter lock of %q, version %d: %s",
			kept.Name, kept.Version, strings.Join(parts, ", ")))
	}
	if result.MoreLocks > 0 {
		lines = append(lines, fmt.Sprintf("standard error lists %d more locks", result.MoreLocks))
	}
	return lines
}
