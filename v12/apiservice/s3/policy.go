package s3

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"gostore/chapter12/tenants/buckets"
	"gostore/common/httpd"
)

// policy is the one kind of bucket policy that the store has: it lets everybody read some keys.
// Unlike a public bucket, it need not let everybody list the keys too.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/example-bucket-policies.html
type policy struct {
	Version   string
	ID        string
	Statement list[statement]
}

// statement allows a principal some actions on some resources.
type statement struct {
	Sid       string
	Effect    string
	Principal any
	Action    list[string]
	Resource  list[string]
	Condition map[string]map[string]list[string] // by operator and key
}

const (
	getAction      = "s3:GetObject"
	listAction     = "s3:ListBucket"
	locationAction = "s3:GetBucketLocation"

	arnPrefix     = "arn:aws:s3:::" // followed by BUCKET or BUCKET/KEY, it names a resource
	maxPolicySize = 20 << 10        // bytes
)

// policyAllows reports whether the bucket's policy lets everybody read what the request names.
func (r *request) policyAllows() bool {
	if r.settings.Policy == "" {
		return false
	}
	var bucketPolicy policy
	if err := decodeStrictJSON([]byte(r.settings.Policy), &bucketPolicy); err != nil {
		return false
	}

	action, resource := r.actionAndResource()
	for _, statement := range bucketPolicy.Statement {
		applies := slices.Contains(statement.Action, action) && matchesAny(statement.Resource, resource)
		if applies && statement.allowsPrefix(r.query.Get("prefix")) {
			return true
		}
	}
	return false
}

// actionAndResource describes a read of what the request names, in the terms of a policy.
func (r *request) actionAndResource() (action, resource string) {
	switch {
	case r.key != "":
		return getAction, arnPrefix + r.objectName()
	case r.query.Has("location"):
		return locationAction, arnPrefix + r.bucket
	}
	return listAction, arnPrefix + r.bucket
}

// allowsPrefix reports whether the prefix of a listing meets the condition of a statement.
func (s statement) allowsPrefix(prefix string) bool {
	if len(s.Condition) == 0 {
		return true
	}

	exact := s.Condition["StringEquals"]["s3:prefix"]
	patterns := s.Condition["StringLike"]["s3:prefix"]
	return slices.Contains(exact, prefix) || matchesAny(patterns, prefix)
}

// matchesAny reports whether one of the patterns matches a text. A * at the end of a pattern stands
// for any text.
func matchesAny(patterns []string, text string) bool {
	for _, pattern := range patterns {
		if text == pattern {
			return true
		}

		prefix, hasWildcard := strings.CutSuffix(pattern, "*")
		if hasWildcard && strings.HasPrefix(text, prefix) {
			return true
		}
	}
	return false
}

func (s *Service) putPolicy(w http.ResponseWriter, r *request) error {
	document, err := r.readSmallBody(w, maxPolicySize)
	if err != nil {
		return err
	}
	text, err := decodeText(document)
	if err != nil {
		return refuse("MalformedPolicy", "%v: send the policy in UTF-8", err)
	}

	if err := checkPolicy(text, r.bucket); err != nil {
		return refuse("MalformedPolicy", "%.300v. A policy can only allow everybody (*) %s on %s%s/PREFIX*, and %s and %s "+
			"on the bucket, the last with one optional condition for s3:prefix. For other rights, %s",
			err, getAction, arnPrefix, r.bucket, locationAction, listAction, useAccounts)
	}
	if err := s.reauthorize(r); err != nil {
		return err
	}

	r.logPolicy(w, text) // first, because a write that fails may still take effect
	return s.setPolicy(w, r, string(text))
}

// setPolicy replaces the policy of the request's bucket, and responds. "" stands for none.
func (s *Service) setPolicy(w http.ResponseWriter, r *request, policy string) error {
	err := s.changeEverywhere(r, func(bucket *buckets.Bucket) error {
		bucket.Policy = policy
		return nil
	})
	if err != nil {
		return err
	}

	w.WriteHeader(http.StatusNoContent)
	return nil
}

func (s *Service) getPolicy(w http.ResponseWriter, r *request) error {
	if r.settings.Policy == "" {
		return refuse("NoSuchBucketPolicy", "the bucket has no policy")
	}

	w.Header().Set("Content-Type", "application/json")
	policy := strings.NewReader(r.settings.Policy)
	return httpd.Send(w, policy, policy.Size())
}

func (s *Service) deletePolicy(w http.ResponseWriter, r *request) error {
	return s.setPolicy(w, r, "")
}

// checkPolicy returns an error unless text is a policy that the store can apply to this bucket.
func checkPolicy(text []byte, bucket string) error {
	if err := checkJSON(text); err != nil {
		return err
	}
	var bucketPolicy policy
	if err := decodeStrictJSON(text, &bucketPolicy); err != nil {
		return err
	}

	if len(bucketPolicy.Statement) == 0 {
		return errors.New("there is no statement")
	}
	for _, statement := range bucketPolicy.Statement {
		if err := statement.checkSupported(bucket); err != nil {
			return err
		}
	}
	return nil
}

// checkSupported returns an error unless the store would do all that the statement says, and
// nothing more.
func (s statement) checkSupported(bucket string) error {
	principal, _ := json.Marshal(s.Principal) // never fails
	spellingsOfEverybody := []string{`"*"`, `{"AWS":"*"}`, `{"AWS":["*"]}`}
	if s.Effect != "Allow" || !slices.Contains(spellingsOfEverybody, string(principal)) {
		return fmt.Errorf("a statement has the effect %.20q for %.80s", s.Effect, principal)
	}

	if len(s.Action) == 0 {
		return errors.New("a statement has no action")
	}
	for _, action := range s.Action {
		if err := s.checkAction(action); err != nil {
			return err
		}
	}

	for _, resource := range s.Resource {
		if resource != arnPrefix+bucket && !strings.HasPrefix(resource, arnPrefix+bucket+"/") {
			return fmt.Errorf("%.200q is not in this bucket", resource)
		}
	}

	prefixes := slices.Concat(s.Condition["StringEquals"]["s3:prefix"], s.Condition["StringLike"]["s3:prefix"])
	for operator, keys := range s.Condition {
		isOnlyCondition := len(s.Condition) == 1 && len(keys) <= 1
		if !isOnlyCondition || len(prefixes) == 0 {
			return fmt.Errorf("the condition %.80q is unknown, or not the only one", operator)
		}
	}

	for _, pattern := range slices.Concat(s.Resource, prefixes) {
		hasOtherWildcard := strings.ContainsAny(strings.TrimSuffix(pattern, "*"), "*?")
		hasVariable := strings.Contains(pattern, "${")
		if hasOtherWildcard || hasVariable {
			return fmt.Errorf("%.200q has a variable, or a wildcard before its end", pattern)
		}
	}
	return nil
}

// checkAction returns an error unless the action is known, and fits the statement's condition and
// one of its resources.
func (s statement) checkAction(action string) error {
	isKnown := action == getAction || action == listAction || action == locationAction
	conditionFits := len(s.Condition) == 0 || action == listAction
	if !isKnown || !conditionFits {
		return fmt.Errorf("the action %.80q is unknown, or has a condition", action)
	}

	needsObjects := action == getAction // the other actions need the bucket itself
	for _, resource := range s.Resource {
		namesObjects := strings.Contains(resource, "/")
		if namesObjects == needsObjects {
			return nil
		}
	}
	return fmt.Errorf("%s applies to none of its resources", action)
}

// list is a JSON array, or a single element without the brackets.
type list[T any] []T

// UnmarshalJSON implements json.Unmarshaler.
func (l *list[T]) UnmarshalJSON(text []byte) error {
	if text[0] != '[' {
		text = slices.Concat([]byte("["), text, []byte("]"))
	}

	var elements []*T
	if err := decodeStrictJSON(text, &elements); err != nil {
		return err
	}

	for _, element := range elements {
		if element == nil { // as a prefix it would be "", which lists the whole bucket
			return errors.New("a value is null")
		}
		*l = append(*l, *element)
	}
	return nil
}

// decodeStrictJSON decodes text into v. It refuses unknown fields, such as NotResource.
func decodeStrictJSON(text []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	return decoder.Decode(v)
}

// checkJSON refuses text after the value, and repeated fields, of which package json would take the
// last.
func checkJSON(text []byte) error {
	if !isText(string(text)) {
		return errors.New("it is not UTF-8") // package json would replace such bytes
	}

	var value json.RawMessage
	if err := json.Unmarshal(text, &value); err != nil {
		return withLineNumber(err, text)
	}
	return checkUniqueFields(json.NewDecoder(bytes.NewReader(value)))
}

// withLineNumber adds to a syntax error where in text it is.
func withLineNumber(err error, text []byte) error {
	syntaxErr, ok := errors.AsType[*json.SyntaxError](err)
	if !ok {
		return err
	}

	end := min(int(syntaxErr.Offset), len(text))
	line := 1 + bytes.Count(text[:end], []byte("\n"))
	return fmt.Errorf("line %d breaks the syntax of JSON: %w", line, err)
}

// checkUniqueFields reads one value, and returns an error if any object in it repeats a field.
func checkUniqueFields(decoder *json.Decoder) error {
	first, err := decoder.Token()
	if err != nil {
		return err
	}
	isObject := first == json.Delim('{')
	if !isObject && first != json.Delim('[') {
		return nil
	}

	seen := map[string]bool{}
	for decoder.More() {
		if isObject {
			name, err := decoder.Token()
			if err != nil {
				return err
			}

			// Package json ignores case. Both steps are needed for letters with three forms: S, s and ſ.
			folded := strings.ToUpper(strings.ToLower(asText(name)))
			if seen[folded] {
				return fmt.Errorf("the field %.80q is repeated", name)
			}
			seen[folded] = true
		}

		if err := checkUniqueFields(decoder); err != nil {
			return err
		}
	}

	_, err = decoder.Token() // the closing bracket
	return err
}
