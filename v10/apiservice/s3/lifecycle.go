package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"gostore/chapter10/es"
)

// lifecycle has the rules of a bucket. It is a document of its own, because every PUT reads the buckets.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/intro-lifecycle-rules.html
type lifecycle struct {
	Rules   rules
	Applied time.Time // when maintenance last began to apply them
}

type rules []rule

// rule says when maintenance removes objects with a prefix.
type rule struct {
	ID, Status string
	Prefix     *string // the old form of Filter
	Filter     *struct {
		Prefix string
		unknown
	}
	Expiration *struct {
		Days                      *int
		ExpiredObjectDeleteMarker *bool
		unknown
	}
	Old *struct {
		NoncurrentDays, NewerNoncurrentVersions *int
		unknown
	} `xml:"NoncurrentVersionExpiration"`
	Upload *struct {
		DaysAfterInitiation int
		unknown
	} `xml:"AbortIncompleteMultipartUpload"`
	unknown
}

const (
	maxRules  = 1000
	maxRuleID = 255 // bytes
	maxKept   = 100 // old versions
)

// check returns an error unless the store can do all that the rule says.
func (r rule) check() error {
	err, numbers := r.unknown.check(), []*int{}
	if r.Filter != nil {
		err = cmp.Or(err, r.Filter.check())
	}
	if r.Expiration != nil {
		err, numbers = cmp.Or(err, r.Expiration.check()), append(numbers, r.Expiration.Days)
	}
	if r.Old != nil {
		err, numbers = cmp.Or(err, r.Old.check()), append(numbers, r.Old.NoncurrentDays, r.Old.NewerNoncurrentVersions)
	}
	if r.Upload != nil {
		err, numbers = cmp.Or(err, r.Upload.check()), append(numbers, &r.Upload.DaysAfterInitiation)
	}
	numbers = slices.DeleteFunc(numbers, func(n *int) bool { return n == nil })
	switch {
	case err != nil:
		return err
	case r.Status != "Enabled" && r.Status != "Disabled", r.Filter != nil && r.Prefix != nil:
		return refuse("MalformedXML", "rule %.80q needs the status Enabled or Disabled, and at most one prefix", r.ID)
	case len(numbers) == 0 && (r.Expiration == nil || r.Expiration.ExpiredObjectDeleteMarker == nil):
		return refuse("InvalidRequest", "rule %.80q does nothing", r.ID)
	case slices.ContainsFunc(numbers, func(n *int) bool { return *n < 1 }), r.kept() > maxKept, len(r.ID) > maxRuleID:
		return refuse("InvalidArgument", "rule %.80q: days must be positive, versions 1 to %d, and the ID at most %d bytes",
			r.ID, maxKept, maxRuleID)
	}
	return nil
}

// kept returns how many old versions the rule keeps in any case.
func (r rule) kept() int {
	if r.Old == nil || r.Old.NewerNoncurrentVersions == nil {
		return 0
	}
	return *r.Old.NewerNoncurrentVersions
}

// covers reports whether the rule is enabled and applies to a key.
func (r rule) covers(key string) bool {
	prefix := cmp.Or(r.Prefix, new(""))
	if r.Filter != nil {
		prefix = &r.Filter.Prefix
	}
	return r.Status == "Enabled" && strings.HasPrefix(key, *prefix)
}

// forUpload returns the first rule to end an upload of a key, or nil.
func (all rules) forUpload(key string) (first *rule) {
	for _, r := range all {
		if r.Upload == nil || !r.covers(key) {
			continue
		}
		if first == nil || r.Upload.DaysAfterInitiation < first.Upload.DaysAfterInitiation {
			first = &r
		}
	}
	return first
}

func (s *Service) lifecycleOf(name string, b bucket) *es.Document {
	return s.Metadata.Document("lifecycle:" + name + ":" + b.ID)
}

func (s *Service) getLifecycle(w http.ResponseWriter, r *request) error {
	var l lifecycle
	err := s.lifecycleOf(r.bucket, r.settings).Load(r.Context(), &l)
	if err != nil || len(l.Rules) == 0 {
		return cmp.Or(err, refuse("NoSuchLifecycleConfiguration", "the bucket has no lifecycle rules"))
	}
	return send(w, struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ LifecycleConfiguration"`
		Rule    rules
	}{Rule: l.Rules})
}

func (s *Service) putLifecycle(w http.ResponseWriter, r *request) error {
	var body struct {
		Rule rules
		unknown
	}
	if err := s.decode(w, r, &body); err != nil {
		return err
	}
	if len(body.Rule) == 0 || len(body.Rule) > maxRules {
		return refuse("MalformedXML", "there are %d rules: it must be 1 to %d", len(body.Rule), maxRules)
	}
	for i, one := range body.Rule {
		if err := one.check(); err != nil {
			return err
		}
		id := cmp.Or(one.ID, "rule-"+strconv.Itoa(i+1)) // for the log
		if slices.ContainsFunc(body.Rule[:i], func(earlier rule) bool { return earlier.ID == id }) {
			return refuse("InvalidArgument", "there are two rules with the ID %q", id)
		}
		body.Rule[i].ID = id
	}
	return s.lifecycleOf(r.bucket, r.settings).Overwrite(r.Context(), lifecycle{Rules: body.Rule})
}

func (s *Service) deleteLifecycle(w http.ResponseWriter, r *request) error {
	return noContent(w, s.lifecycleOf(r.bucket, r.settings).Overwrite(r.Context(), lifecycle{}))
}
