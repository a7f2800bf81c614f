package s3

import (
	"bytes"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
)

// FuzzBucketPolicy compares each accepted policy with a second reading, which drops nothing and
// knows all wildcards of S3. If they differ, the store may publish more than the owner has written.
func FuzzBucketPolicy(f *testing.F) {
	const (
		get  = `"Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/public/*"`
		list = `"Effect":"Allow","Principal":{"AWS":["*"]},"Action":["s3:ListBucket"],"Resource":"arn:aws:s3:::photos"`
	)
	for _, seed := range []string{
		`"Sid":"a:b","Effect":"Allow",` + get,
		list + `,"Condition":{"StringLike":{"s3:prefix":["public/*","a"]}}},{"Effect":"Allow",` + get,
		list + `,"Condition":{"StringEquals":{"s3:prefix":"public/"}}`,

		// Package json takes the last of two fields, in any spelling, and reads null as "".
		`"Effect":"Deny","\u0045ffect":"Allow",` + get,
		`"Effect":"Allow",` + get + `,"Reſource":"arn:aws:s3:::photos/*"`,
		list + `,"Condition":{"StringEquals":{"s3:prefix":null}}`,
		list + `,"Condition":{"StringLike":{"s3:prefix":["a",null]}}`,
	} {
		f.Add([]byte(`{"Version":"2012-10-17","Statement":[{`+seed+`}]}`), "public/cat")
	}

	f.Fuzz(func(t *testing.T, text []byte, key string) {
		if checkPolicy(text, "photos") != nil || key == "" || !isText(key) {
			return
		}
		written := readJSON(t, text)
		settings := buckets.Bucket{Policy: string(text)}

		r := &request{bucket: "photos", key: key, settings: settings}
		require.Equal(t, grants(t, written, getAction, "photos/"+key, ""), r.policyAllows(), "GET of %q", key)

		r.bucket = "photos2"
		require.False(t, r.policyAllows(), "the policy reaches into another bucket")

		for _, prefix := range []string{"", key} {
			r = &request{bucket: "photos", query: url.Values{"prefix": {prefix}}, settings: settings}
			require.Equal(t, grants(t, written, listAction, "photos", prefix), r.policyAllows(), "list of %q", prefix)
		}
	})
}

// grants reports whether a policy, as readJSON returns it, allows an action.
func grants(t *testing.T, written any, action, name, prefix string) bool {
	isGranted := false
	for _, statement := range valuesAt(written, "Statement") {
		require.Equal(t, []any{"Allow"}, valuesAt(statement, "Effect"))
		principals := append(valuesAt(statement, "Principal"), valuesAt(statement, "Principal", "AWS")...)
		require.Contains(t, principals, "*")

		exact := valuesAt(statement, "Condition", "StringEquals", "s3:prefix")
		patterns := valuesAt(statement, "Condition", "StringLike", "s3:prefix")
		conditions, _ := fieldOf(statement, "Condition").(map[string]any)
		prefixFits := len(conditions) == 0 || slices.Contains(exact, any(prefix)) || isLike(prefix, patterns)

		actionFits := isLike(action, valuesAt(statement, "Action"))
		resourceFits := isLike(arnPrefix+name, valuesAt(statement, "Resource"))
		if actionFits && resourceFits && prefixFits {
			isGranted = true
		}
	}
	return isGranted
}

// isLike reports whether text matches one of the patterns, which may have * and ? anywhere.
func isLike(text string, patterns []any) bool {
	wildcards := strings.NewReplacer(`\*`, ".*", `\?`, ".")
	for _, value := range patterns {
		pattern, isString := value.(string)
		expression := "(?s)^" + wildcards.Replace(regexp.QuoteMeta(pattern)) + "$"
		if isString && regexp.MustCompile(expression).MatchString(text) {
			return true
		}
	}
	return false
}

// valuesAt follows the names of fields, and returns the elements of the array there, or the one value.
func valuesAt(value any, path ...string) []any {
	for _, name := range path {
		value = fieldOf(value, name)
	}

	if array, ok := value.([]any); ok {
		return array
	}
	return []any{value}
}

// fieldOf returns the field of a JSON object whose name matches in any case, or nil.
func fieldOf(object any, name string) any {
	fields, _ := object.(map[string]any)
	for other, value := range fields {
		if strings.EqualFold(name, other) {
			return value
		}
	}
	return nil
}

// readJSON decodes an accepted policy, and requires that no field hides another.
func readJSON(t *testing.T, text []byte) any {
	var value any
	require.NoError(t, json.Unmarshal(text, &value))

	decoder := json.NewDecoder(bytes.NewReader(text))
	for range countTokens(t, value) {
		_, err := decoder.Token()
		require.NoError(t, err)
	}

	rest := bytes.TrimSpace(text[decoder.InputOffset():])
	require.Empty(t, rest, "a policy with a repeated field is accepted")
	return value
}

// countTokens returns the number of brackets, names and simple values in decoded JSON.
func countTokens(t *testing.T, value any) int {
	count := len("[]")
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			count += countTokens(t, element)
		}
	case map[string]any:
		seen := map[string]any{}
		for name, field := range value {
			require.Nil(t, fieldOf(seen, name), "a policy with two spellings of %q is accepted", name)
			seen[name] = true
			count += 1 + countTokens(t, field)
		}
	default:
		return 1
	}
	return count
}
