package buckets

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"slices"
	"strings"
	"time"

	"gostore/chapter12/es"
)

// Lifecycle has the rules of a bucket. It has its own Elasticsearch document, because the one with
// the settings of all buckets must stay small: every API service has it in memory.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/intro-lifecycle-rules.html
type Lifecycle struct {
	Rules Rules

	// Minimum is the header X-Amz-Transition-Default-Minimum-Object-Size. It has no effect here, but
	// Terraform waits until it gets its value back.
	Minimum string `json:",omitempty"`

	Applied time.Time // when maintenance last began to apply the rules
}

// Rules are applied in their order.
type Rules []Rule

// Rule says when maintenance removes objects with a prefix. It has the structure of S3's XML, with
// nil for an element that is absent.
type Rule struct {
	ID     string
	Status string // "Enabled" or "Disabled"

	Prefix *string // the old form of Filter
	Filter *struct {
		Prefix string
		Unknown
	}

	// Expiration applies to the newest version of an object.
	Expiration *struct {
		Days                      *int
		ExpiredObjectDeleteMarker *bool
		Unknown
	}

	// Old applies to its other versions.
	Old *struct {
		NoncurrentDays          *int
		NewerNoncurrentVersions *int
		Unknown
	} `xml:"NoncurrentVersionExpiration"`

	// Upload applies to multipart uploads that are not complete.
	Upload *struct {
		DaysAfterInitiation int
		Unknown
	} `xml:"AbortIncompleteMultipartUpload"`

	Unknown
}

// Unknown collects the content of an XML element for which its struct has no field. The store would
// otherwise ignore a filter or a condition in it.
type Unknown struct {
	Other []struct{ XMLName xml.Name } `xml:",any" json:"-"`
	Text  string                       `xml:",chardata" json:"-"`
}

// MaxKept is the largest number of old versions that a rule can keep.
const MaxKept = 100

// Kept returns how many old versions the rule keeps in any case.
func (r Rule) Kept() int {
	if r.Old == nil || r.Old.NewerNoncurrentVersions == nil {
		return 0
	}
	return *r.Old.NewerNoncurrentVersions
}

// Covers reports whether the rule is enabled and applies to a key.
func (r Rule) Covers(key string) bool {
	return r.Status == "Enabled" && strings.HasPrefix(key, r.KeyPrefix())
}

// KeyPrefix returns the rule's prefix, whichever form it has.
func (r Rule) KeyPrefix() string {
	if r.Filter != nil {
		return r.Filter.Prefix
	}
	if r.Prefix != nil {
		return *r.Prefix
	}
	return ""
}

// Prefixes returns the sorted prefixes of the keys whose versions the rules may remove. None of them
// begins with another.
func (rules Rules) Prefixes() []string {
	var all []string
	for _, rule := range rules {
		removesVersions := rule.Expiration != nil || rule.Old != nil
		if removesVersions && rule.Status == "Enabled" {
			all = append(all, rule.KeyPrefix())
		}
	}
	slices.Sort(all)

	var outermost []string
	for _, prefix := range all {
		if len(outermost) == 0 || !strings.HasPrefix(prefix, outermost[len(outermost)-1]) {
			outermost = append(outermost, prefix)
		}
	}
	return outermost
}

// ForUpload returns the rule that ends a multipart upload of a key soonest, or nil.
func (rules Rules) ForUpload(key string) *Rule {
	var soonest *Rule
	for _, rule := range rules {
		if rule.Upload == nil || !rule.Covers(key) {
			continue
		}
		if soonest == nil || rule.Upload.DaysAfterInitiation < soonest.Upload.DaysAfterInitiation {
			soonest = &rule
		}
	}
	return soonest
}

// LifecycleOf returns the document with the Lifecycle of a bucket.
func (s *Store) LifecycleOf(name string, bucket Bucket) *es.Document {
	return s.Metadata.Document(lifecycleID(name, bucket))
}

// LifecyclePrefix is how the ID of that document begins. The bucket's name follows, a colon, and
// its ID.
const LifecyclePrefix = "lifecycle:"

func lifecycleID(name string, bucket Bucket) string {
	return LifecyclePrefix + name + ":" + bucket.ID
}

// WithLifecycle returns the sorted names of those buckets in all that have a Lifecycle, which may
// be empty. That saves a request for each of the others.
func (s *Store) WithLifecycle(ctx context.Context, all map[string]Bucket) ([]string, error) {
	var ids []string
	for name, bucket := range all {
		ids = append(ids, lifecycleID(name, bucket))
	}
	exists, err := s.Metadata.ExistingDocuments(ctx, ids)
	if err != nil {
		return nil, err
	}

	var names []string
	for name, bucket := range all {
		if exists[lifecycleID(name, bucket)] {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// EndRules empties the Lifecycle of a deleted bucket, if it has rules. The document stays, because
// the journal would miss its deletion, and a recovery would bring the rules back.
func EndRules(ctx context.Context, document *es.Document) error {
	var stored struct{ Rules *json.RawMessage }
	if err := document.Load(ctx, &stored); err != nil {
		return err
	}
	if stored.Rules == nil {
		return nil
	}

	return document.Overwrite(ctx, Lifecycle{})
}

// EndLeftoverRules ends the rules that deleted buckets have left behind: in an earlier release, in
// a crash, or in the last moments before a recovery. It reads the IDs of all documents but
// versions.
func (s *Store) EndLeftoverRules(ctx context.Context) error {
	// List the rules before the buckets. A bucket is older than its rules, so if it is missing from
	// the second list, it has been deleted.
	ids, err := s.Metadata.DocumentIDs(ctx, LifecyclePrefix)
	if err != nil {
		return err
	}
	current, err := s.read(ctx)
	if err != nil {
		return err
	}
	if current.buckets == nil {
		return nil // if somebody has deleted their document, the buckets may come back
	}

	isInUse := map[string]bool{}
	for name, bucket := range current.buckets {
		isInUse[lifecycleID(name, bucket)] = true
	}

	for _, id := range ids {
		if isInUse[id] {
			continue
		}
		if err := EndRules(ctx, s.Metadata.Document(id)); err != nil {
			return err
		}
	}
	return nil
}
