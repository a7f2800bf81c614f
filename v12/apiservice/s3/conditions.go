package s3

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// formPolicy says what a form may contain.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-HTTPPOSTConstructPolicy.html
type formPolicy struct {
	expires          time.Time
	conditions       []fieldCondition
	minSize, maxSize int64 // of the file, in bytes
}

// fieldCondition says that a field equals a value, or starts with it.
type fieldCondition struct{ operator, field, value string }

// needNoCondition are the fields that a policy need not mention. A checksum can only make an upload fail.
const needNoCondition = "Policy X-Amz-Signature Signature Awsaccesskeyid X-Amz-Checksum-*"

// check returns an error unless the fields meet all conditions. A field without a condition is an error too: otherwise
// a visitor could add one, and upload a web page instead of an image.
func (p formPolicy) check(fields http.Header, now time.Time) error {
	if now.After(p.expires) {
		return refuse("AccessDenied", "the policy expired at %s", p.expires.Format(time.RFC3339))
	}
	for _, c := range p.conditions {
		if value := fields.Get(c.field); !c.allows(value) {
			return refuse("AccessDenied", "%s is %.200q, but the policy says %s %q", c.field, value, c.operator, c.value)
		}
	}
	for name := range fields {
		hasCondition := slices.ContainsFunc(p.conditions, func(c fieldCondition) bool { return c.field == name })
		if !hasCondition && !has(needNoCondition, name) {
			return refuse("AccessDenied", "the policy has no condition for the field %.80s", name)
		}
	}
	return nil
}

func (c fieldCondition) allows(value string) bool {
	if c.operator == "eq" {
		return value == c.value
	}
	values := []string{value}
	if c.field == "Content-Type" { // of "image/png, text/html", a browser takes the last
		values = strings.Split(strings.ReplaceAll(value, ", ", ","), ",")
	}
	return !slices.ContainsFunc(values, func(v string) bool { return !strings.HasPrefix(v, c.value) })
}

// parseFormPolicy reads JSON in base64, such as
//
//	{"expiration": "2026-12-24T12:00:00Z", "conditions": [{"bucket": "photos"}, ["starts-with", "$key", "alice/"]]}
func parseFormPolicy(encoded string) (p formPolicy, err error) {
	var elements map[string]json.RawMessage // a struct would accept any case
	var conditions []any
	text, err := base64.StdEncoding.DecodeString(encoded)
	err = cmp.Or(err, json.Unmarshal(text, &elements))
	err = cmp.Or(err, json.Unmarshal(elements["expiration"], &p.expires))
	if cmp.Or(err, json.Unmarshal(elements["conditions"], &conditions)) != nil || len(elements) != 2 {
		return p, refuse("InvalidPolicyDocument", "the policy must be JSON in base64, with expiration and conditions")
	}
	p.maxSize = maxPut
	for _, c := range conditions {
		if !p.add(c) {
			return p, refuse("InvalidPolicyDocument", "%.200s is not a condition: use eq, starts-with or content-length-range",
				fmt.Sprint(c))
		}
	}
	return p, nil
}

// add adds a condition such as {"acl": "private"} or ["eq", "$acl", "private"], and reports whether it is valid.
func (p *formPolicy) add(condition any) bool {
	if exact, is := condition.(map[string]any); is && len(exact) == 1 {
		for field, value := range exact {
			condition = []any{"eq", "$" + field, value}
		}
	}
	words, _ := condition.([]any)
	if len(words) != 3 {
		return false
	}
	switch operator := strings.ToLower(asText(words[0])); operator {
	case "eq", "starts-with":
		field, isField := strings.CutPrefix(asText(words[1]), "$")
		p.conditions = append(p.conditions, fieldCondition{operator, http.CanonicalHeaderKey(field), asText(words[2])})
		return isField
	case "content-length-range":
		least, err := strconv.ParseUint(asText(words[1]), 10, 63)
		most, err2 := strconv.ParseUint(asText(words[2]), 10, 63)
		p.minSize, p.maxSize = max(p.minSize, int64(least)), min(p.maxSize, int64(most))
		return err == nil && err2 == nil
	}
	return false
}

// asText formats a JSON value. Some SDKs quote numbers, and others don't.
func asText(value any) string {
	if number, is := value.(float64); is {
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	return fmt.Sprint(value)
}
