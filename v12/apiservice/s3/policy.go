package s3

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gostore/chapter12/buckets"
)

// policy is the one kind of bucket policy that the store has: it lets everybody read some keys. Unlike a public bucket,
// it can do so without a public list.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/example-bucket-policies.html
type policy struct {
	Version, ID string
	Statement   list[statement]
}

type statement struct {
	Sid, Effect      string
	Principal        any
	Action, Resource list[string]
	Condition        map[string]map[string]list[string] // by operator and key
}

const (
	getAction, listAction, locationAction = "s3:GetObject", "s3:ListBucket", "s3:GetBucketLocation"

	arnPrefix = "arn:aws:s3:::"
	maxPolicy = 20 << 10 // bytes
)

// policyAllows reports whether the bucket's policy lets everybody read what the request names.
func (r *request) policyAllows() bool {
	var p policy
	if r.settings.Policy == "" || decodeJSON([]byte(r.settings.Policy), &p) != nil {
		return false
	}
	action, resource := listAction, arnPrefix+r.bucket
	switch {
	case r.key != "":
		action, resource = getAction, arnPrefix+r.name()
	case r.query.Has("location"):
		action = locationAction
	}
	return slices.ContainsFunc(p.Statement, func(s statement) bool {
		return slices.Contains(s.Action, action) && matches(s.Resource, resource) && s.allowsPrefix(r)
	})
}

// allowsPrefix reports whether a request meets the condition of a statement.
func (s statement) allowsPrefix(r *request) bool {
	prefix := r.query.Get("prefix")
	return len(s.Condition) == 0 || slices.Contains(s.Condition["StringEquals"]["s3:prefix"], prefix) ||
		matches(s.Condition["StringLike"]["s3:prefix"], prefix)
}

// matches reports whether one of the patterns matches a text. A * at the end stands for any text.
func matches(patterns []string, text string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, isOpen := strings.CutSuffix(pattern, "*")
		return text == pattern || isOpen && strings.HasPrefix(text, prefix)
	})
}

// check returns an error unless policyAllows does all that the statement says, and nothing more.
func (s statement) check(bucket string) error {
	principal, _ := json.Marshal(s.Principal) // never fails
	if s.Effect != "Allow" || !slices.Contains([]string{`"*"`, `{"AWS":"*"}`, `{"AWS":["*"]}`}, string(principal)) {
		return fmt.Errorf("a statement has the effect %.20q for %.80s", s.Effect, principal)
	}
	if len(s.Action) == 0 {
		return errors.New("a statement has no action")
	}
	for _, action := range s.Action {
		if action != listAction && (action != getAction && action != locationAction || len(s.Condition) > 0) {
			return fmt.Errorf("the action %.80q is unknown, or has a condition", action)
		}
		fits := func(resource string) bool { return strings.Contains(resource, "/") == (action == getAction) }
		if !slices.ContainsFunc(s.Resource, fits) {
			return fmt.Errorf("%s applies to none of its resources", action)
		}
	}
	for _, resource := range s.Resource {
		if resource != arnPrefix+bucket && !strings.HasPrefix(resource, arnPrefix+bucket+"/") {
			return fmt.Errorf("%.200q is not in this bucket", resource)
		}
	}
	prefixes := slices.Concat(s.Condition["StringEquals"]["s3:prefix"], s.Condition["StringLike"]["s3:prefix"])
	for operator, keys := range s.Condition {
		if len(s.Condition) > 1 || len(keys) > 1 || len(prefixes) == 0 {
			return fmt.Errorf("the condition %.80q is unknown, or not the only one", operator)
		}
	}
	for _, pattern := range slices.Concat(s.Resource, prefixes) {
		if strings.ContainsAny(strings.TrimSuffix(pattern, "*"), "*?") || strings.Contains(pattern, "${") {
			return fmt.Errorf("%.200q has a variable, or a wildcard before its end", pattern)
		}
	}
	return nil
}

func (s *Service) putPolicy(w http.ResponseWriter, r *request) error {
	text, err := r.readAll(w, maxPolicy)
	if err != nil {
		return err
	}
	var p policy
	if err = cmp.Or(checkJSON(text), decodeJSON(text, &p)); err == nil && len(p.Statement) == 0 {
		err = errors.New("there is no statement")
	}
	for _, one := range p.Statement {
		err = cmp.Or(err, one.check(r.bucket))
	}
	if err != nil {
		return refuse("MalformedPolicy", "%.300v. A policy can only allow everybody (*) %s on %s%s/PREFIX*, and %s and %s "+
			"on the bucket, the last with one optional condition for s3:prefix",
			err, getAction, arnPrefix, r.bucket, locationAction, listAction)
	}
	if err := s.reauthorize(r); err != nil {
		return err
	}
	return noContent(w, s.set(r, func(b *buckets.Bucket) { b.Policy = string(text) }))
}

func (s *Service) getPolicy(w http.ResponseWriter, r *request) error {
	if r.settings.Policy == "" {
		return refuse("NoSuchBucketPolicy", "the bucket has no policy")
	}
	w.Header().Set("Content-Type", "application/json")
	_, err := w.Write([]byte(r.settings.Policy))
	return err
}

func (s *Service) deletePolicy(w http.ResponseWriter, r *request) error {
	return noContent(w, s.set(r, func(b *buckets.Bucket) { b.Policy = "" }))
}

// list is a JSON array, or a single element without the brackets.
type list[T any] []T

// UnmarshalJSON implements json.Unmarshaler.
func (l *list[T]) UnmarshalJSON(text []byte) error {
	if text[0] != '[' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}
	return decodeJSON(text, (*[]T)(l))
}

// decodeJSON refuses unknown fields, such as NotResource.
func decodeJSON(text []byte, v any) error {
	strict := json.NewDecoder(bytes.NewReader(text))
	strict.DisallowUnknownFields()
	return strict.Decode(v)
}

// checkJSON refuses text after the value, and repeated fields, of which package json would take the last. Encoding the
// value again loses their colons.
func checkJSON(text []byte) error {
	var value any
	text = bytes.ReplaceAll(bytes.ToLower(text), []byte(`\u003a`), []byte(":"))
	err := json.Unmarshal(text, &value)
	if again, _ := json.Marshal(value); err == nil && bytes.Count(again, []byte(":")) != bytes.Count(text, []byte(":")) {
		return errors.New("a field is repeated")
	}
	return err
}
