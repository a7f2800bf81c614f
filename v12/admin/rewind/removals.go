package rewind

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"gostore/chapter12/tenants/buckets"
)

// Removal is a setting that makes maintenance remove hidden versions. A rewind hides the current
// version of each key that it changes, so a removal can make it final.
type Removal struct {
	setting string // its name, for the operator
	when    string
	prefix  string // of the names that it covers
	kept    int64  // how many versions of a key it leaves alone, including the newest

	// What Count has found.
	keys     int
	versions int64
	example  string
}

// Removals returns the removals by some lifecycle rules, and by KEEP_VERSIONS unless that is 0.
func (r *Rewind) Removals(rules buckets.Rules, keepVersions int64) []*Removal {
	var removals []*Removal
	if keepVersions > 0 {
		removals = append(removals, &Removal{
			setting: fmt.Sprintf("KEEP_VERSIONS=%d", keepVersions),
			when:    "at the next pass of maintenance",
			kept:    keepVersions,
		})
	}

	for _, rule := range rules {
		if rule.Status != "Enabled" || rule.Old == nil {
			continue
		}

		removals = append(removals, &Removal{
			setting: fmt.Sprintf("the lifecycle rule %q", rule.ID),
			when:    r.describeDays(rule.Old.NoncurrentDays),
			prefix:  r.Name + "/" + rule.KeyPrefix(),
			kept:    int64(1 + rule.Kept()),
		})
	}
	return removals
}

// describeDays says when a rule with these days, which may be nil, removes a version.
func (r *Rewind) describeDays(days *int) string {
	if days == nil {
		return "within a day"
	}

	due := r.Began.UTC().AddDate(0, 0, *days).Format(time.RFC3339)
	return fmt.Sprintf("%s after each was hidden: older ones perhaps today, and those that this rewind hides at %s",
		english.Plural(*days, "day", ""), due)
}

// Count adds what the removal would take from a key after its step.
func (r *Removal) Count(step Step) {
	name := step.Current.Name
	if step.Action == None || !strings.HasPrefix(name, r.prefix) {
		return
	}

	const added = 1
	r.keys++
	r.versions += max(step.Count+added-r.kept, 0)
	if r.example == "" {
		_, r.example, _ = strings.Cut(name, "/")
	}
}

// Applies reports whether the removal covers a key that the rewind changes.
func (r *Removal) Applies() bool { return r.keys > 0 }

// String says what would go, and when.
func (r *Removal) String() string {
	covers := fmt.Sprintf("%s covers %s that the rewind changes, such as %q",
		r.setting, english.Plural(r.keys, "key", ""), r.example)
	if r.versions == 0 {
		return fmt.Sprintf("%s, and would remove their oldest versions once they have more than %d", covers, r.kept)
	}

	return fmt.Sprintf("%s, and would remove %d of their versions, unless locked, %s", covers, r.versions, r.when)
}
