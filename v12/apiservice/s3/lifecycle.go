package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"slices"
	"strconv"

	"gostore/chapter12/buckets"
)

const (
	maxRules  = 1000
	maxRuleID = 255 // bytes

	// minimumHeader changes nothing in a store without transitions, but Terraform waits until it gets its value back.
	minimumHeader, defaultMinimum = "X-Amz-Transition-Default-Minimum-Object-Size", "all_storage_classes_128K"
)

// checkRule returns an error unless the store can do all that the rule says.
func checkRule(r buckets.Rule) error {
	err, numbers := unknown(r.Unknown).check(), []*int{}
	if r.Filter != nil {
		err = cmp.Or(err, unknown(r.Filter.Unknown).check())
	}
	if r.Expiration != nil {
		err, numbers = cmp.Or(err, unknown(r.Expiration.Unknown).check()), append(numbers, r.Expiration.Days)
	}
	if r.Old != nil {
		err = cmp.Or(err, unknown(r.Old.Unknown).check())
		numbers = append(numbers, r.Old.NoncurrentDays, r.Old.NewerNoncurrentVersions)
	}
	if r.Upload != nil {
		err, numbers = cmp.Or(err, unknown(r.Upload.Unknown).check()), append(numbers, &r.Upload.DaysAfterInitiation)
	}
	numbers = slices.DeleteFunc(numbers, func(n *int) bool { return n == nil })
	switch {
	case err != nil:
		return err
	case r.Status != "Enabled" && r.Status != "Disabled", r.Filter != nil && r.Prefix != nil:
		return refuse("MalformedXML", "rule %.80q needs the status Enabled or Disabled, and at most one prefix", r.ID)
	case len(numbers) == 0 && (r.Expiration == nil || r.Expiration.ExpiredObjectDeleteMarker == nil):
		return refuse("InvalidRequest", "rule %.80q does nothing", r.ID)
	case slices.ContainsFunc(numbers, func(n *int) bool { return *n < 1 }),
		r.Kept() > buckets.MaxKept, len(r.ID) > maxRuleID:
		return refuse("InvalidArgument", "rule %.80q: days must be positive, versions 1 to %d, and the ID at most %d bytes",
			r.ID, buckets.MaxKept, maxRuleID)
	}
	return nil
}

func (s *Service) getLifecycle(w http.ResponseWriter, r *request) error {
	var l buckets.Lifecycle
	err := s.buckets.LifecycleOf(r.bucket, r.settings).Load(r.Context(), &l)
	if err != nil || len(l.Rules) == 0 {
		return cmp.Or(err, refuse("NoSuchLifecycleConfiguration", "the bucket has no lifecycle rules"))
	}
	w.Header().Set(minimumHeader, cmp.Or(l.Minimum, defaultMinimum))
	return send(w, struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ LifecycleConfiguration"`
		Rule    buckets.Rules
	}{Rule: l.Rules})
}

func (s *Service) putLifecycle(w http.ResponseWriter, r *request) error {
	var body struct {
		Rule buckets.Rules
		unknown
	}
	if err := s.decode(w, r, &body); err != nil {
		return err
	}
	if len(body.Rule) == 0 || len(body.Rule) > maxRules {
		return refuse("MalformedXML", "there are %d rules: it must be 1 to %d", len(body.Rule), maxRules)
	}
	for i, one := range body.Rule {
		if err := checkRule(one); err != nil {
			return err
		}
		id := cmp.Or(one.ID, "rule-"+strconv.Itoa(i+1)) // for the log
		if slices.ContainsFunc(body.Rule[:i], func(earlier buckets.Rule) bool { return earlier.ID == id }) {
			return refuse("InvalidArgument", "there are two rules with the ID %q", id)
		}
		body.Rule[i].ID = id
	}
	l := buckets.Lifecycle{Rules: body.Rule, Minimum: cmp.Or(r.Header.Get(minimumHeader), defaultMinimum)}
	if l.Minimum != defaultMinimum && l.Minimum != "varies_by_storage_class" {
		return refuse("InvalidArgument", "%s cannot be %.80q", minimumHeader, l.Minimum)
	}
	w.Header().Set(minimumHeader, l.Minimum)
	return s.buckets.LifecycleOf(r.bucket, r.settings).Overwrite(r.Context(), l)
}

func (s *Service) deleteLifecycle(w http.ResponseWriter, r *request) error {
	return noContent(w, s.buckets.LifecycleOf(r.bucket, r.settings).Overwrite(r.Context(), buckets.Lifecycle{}))
}
