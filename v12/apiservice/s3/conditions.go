package s3

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// formPolicy says what an upload from an HTML form may contain.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-HTTPPOSTConstructPolicy.html
type formPolicy struct {
	expires    time.Time
	conditions []fieldCondition
	minSize    int64 // of the file, in bytes
	maxSize    int64
}

// fieldCondition says that a field equals a value, or starts with it.
type fieldCondition struct {
	operator string // "eq" or "starts-with"
	field    string
	value    string
}

// needNoCondition are the fields that a policy need not mention. A checksum can only make an upload
// fail.
const needNoCondition = "Policy X-Amz-Signature Signature Awsaccesskeyid X-Amz-Checksum-*"

// checkFields returns an error if the policy has expired, or if the fields do not meet all
// conditions. A field without a condition is an error too: otherwise a visitor could add
// Content-Type, and upload a web page instead of an image.
func (p formPolicy) checkFields(fields http.Header, now time.Time) error {
	if now.After(p.expires) {
		return refuse("AccessDenied", "the policy expired at %s", p.expires.Format(time.RFC3339))
	}

	for _, condition := range p.conditions {
		value := fields.Get(condition.field)
		if !condition.allows(value) {
			return refuse("AccessDenied", "%.80s is %.200q, but the policy says %s %.200q",
				condition.field, value, condition.operator, condition.value)
		}
	}

	for name := range fields {
		hasCondition := slices.ContainsFunc(p.conditions, func(c fieldCondition) bool { return c.field == name })
		if !hasCondition && !listHas(needNoCondition, name) {
			return refuse("AccessDenied", "the policy has no condition for the field %.80s", name)
		}
	}
	return nil
}

func (c fieldCondition) allows(value string) bool {
	if c.operator == "eq" {
		return value == c.value
	}
	if c.field != "Content-Type" {
		return strings.HasPrefix(value, c.value)
	}

	// Every type in a list must match: given "image/png, text/html", a browser takes the last.
	contentTypes := strings.ReplaceAll(value, ", ", ",")
	for contentType := range strings.SplitSeq(contentTypes, ",") {
		if !strings.HasPrefix(contentType, c.value) {
			return false
		}
	}
	return true
}

// parseFormPolicy reads JSON in base64, such as
//
//	{"expiration": "2026-12-24T12:00:00Z", "conditions": [{"bucket": "photos"}, ["starts-with", "$key", "alice/"]]}
func parseFormPolicy(encoded string) (formPolicy, error) {
	document, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return formPolicy{}, errMalformedFormPolicy()
	}
	text, err := decodeText(document)
	if err != nil {
		return formPolicy{}, errMalformedFormPolicy()
	}
	if err := checkJSON(text); err != nil {
		return formPolicy{}, refuse("InvalidPolicyDocument", "the policy is not valid JSON: %.200v", err)
	}

	var elements map[string]json.RawMessage // a struct would also accept names in upper case
	if err := json.Unmarshal(text, &elements); err != nil {
		return formPolicy{}, errMalformedFormPolicy()
	}
	if len(elements) != 2 { // expiration and conditions
		return formPolicy{}, errMalformedFormPolicy()
	}

	parsed := formPolicy{maxSize: maxPutSize}
	if err := json.Unmarshal(elements["expiration"], &parsed.expires); err != nil {
		return formPolicy{}, errMalformedFormPolicy()
	}

	var conditions []any
	if err := json.Unmarshal(elements["conditions"], &conditions); err != nil {
		return formPolicy{}, errMalformedFormPolicy()
	}
	for _, condition := range conditions {
		if ok := parsed.addCondition(condition); !ok {
			return formPolicy{}, refuse("InvalidPolicyDocument",
				"%.200s is not a condition: use eq, starts-with or content-length-range", fmt.Sprint(condition))
		}
	}
	return parsed, nil
}

func errMalformedFormPolicy() error {
	return refuse("InvalidPolicyDocument", "the policy must be JSON in base64, with expiration and conditions")
}

// addCondition adds a condition such as ["eq", "$acl", "private"], and reports whether it is valid.
func (p *formPolicy) addCondition(condition any) bool {
	// {"acl": "private"} is short for ["eq", "$acl", "private"].
	if short, ok := condition.(map[string]any); ok && len(short) == 1 {
		for field, value := range short { // runs once
			condition = []any{"eq", "$" + field, value}
		}
	}

	words, ok := condition.([]any)
	if !ok || len(words) != 3 {
		return false
	}

	operator := strings.ToLower(asText(words[0]))
	switch operator {
	case "eq", "starts-with":
		return p.addFieldCondition(operator, asText(words[1]), asText(words[2]))
	case "content-length-range":
		return p.addSizeRange(asText(words[1]), asText(words[2]))
	}
	return false
}

// addFieldCondition adds a condition for a variable such as "$acl", and reports whether it is
// valid.
func (p *formPolicy) addFieldCondition(operator, variable, value string) bool {
	field, ok := strings.CutPrefix(variable, "$")
	if !ok {
		return false
	}

	condition := fieldCondition{operator: operator, field: http.CanonicalHeaderKey(field), value: value}
	p.conditions = append(p.conditions, condition)
	return true
}

// addSizeRange narrows the sizes that the file may have, and reports whether both limits are valid.
func (p *formPolicy) addSizeRange(minText, maxText string) bool {
	minSize, err := strconv.ParseUint(minText, 10, 63) // 63 bits fit into an int64
	if err != nil {
		return false
	}
	maxSize, err := strconv.ParseUint(maxText, 10, 63)
	if err != nil {
		return false
	}

	p.minSize = max(p.minSize, int64(minSize))
	p.maxSize = min(p.maxSize, int64(maxSize))
	return true
}

// asText formats a JSON value. Some SDKs quote numbers, and others don't.
func asText(value any) string {
	if number, ok := value.(float64); ok {
		return strconv.FormatFloat(number, 'f', -1, 64) // no exponent, and only the digits needed
	}
	return fmt.Sprint(value)
}
