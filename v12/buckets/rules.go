package buckets

import (
	"cmp"
	"encoding/xml"
	"strings"
	"time"

	"gostore/chapter12/es"
)

// Lifecycle has the rules of a bucket. It is a document of its own, because every PUT reads the buckets.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/intro-lifecycle-rules.html
type Lifecycle struct {
	Rules   Rules
	Minimum string    `json:",omitempty"` // see s3.minimumHeader
	Applied time.Time // when maintenance last began to apply them
}

// Rules are applied in their order.
type Rules []Rule

// Rule says when maintenance removes objects with a prefix.
type Rule struct {
	ID, Status string
	Prefix     *string // the old form of Filter
	Filter     *struct {
		Prefix string
		Unknown
	}
	Expiration *struct {
		Days                      *int
		ExpiredObjectDeleteMarker *bool
		Unknown
	}
	Old *struct {
		NoncurrentDays, NewerNoncurrentVersions *int
		Unknown
	} `xml:"NoncurrentVersionExpiration"`
	Upload *struct {
		DaysAfterInitiation int
		Unknown
	} `xml:"AbortIncompleteMultipartUpload"`
	Unknown
}

// Unknown collects the rest of an XML element. The store would otherwise ignore a filter or a condition in it.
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
	prefix := cmp.Or(r.Prefix, new(""))
	if r.Filter != nil {
		prefix = &r.Filter.Prefix
	}
	return r.Status == "Enabled" && strings.HasPrefix(key, *prefix)
}

// ForUpload returns the first rule to end an upload of a key, or nil.
func (all Rules) ForUpload(key string) (first *Rule) {
	for _, r := range all {
		if r.Upload == nil || !r.Covers(key) {
			continue
		}
		if first == nil || r.Upload.DaysAfterInitiation < first.Upload.DaysAfterInitiation {
			first = &r
		}
	}
	return first
}

// LifecycleOf returns the document with the Lifecycle of a bucket.
func (s *Store) LifecycleOf(name string, b Bucket) *es.Document {
	return s.Metadata.Document("lifecycle:" + name + ":" + b.ID)
}
