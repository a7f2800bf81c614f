package s3

import (
	"encoding/base64"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// FuzzFormPolicy checks that a form is accepted only if it meets every condition in the text of its
// policy. Anyone can send a policy, because it is parsed before its signature is verified.
func FuzzFormPolicy(f *testing.F) {
	for _, seed := range []string{
		`[{"key":"alice/cat"},["content-length-range",1,"10"]]`,
		`[["starts-with","$Key","alice/"],["EQ","$acl",""],["content-length-range",0,1e3]]`,

		// Package json takes the last of two fields.
		`[{"key":"bob/dog"}],"conditions":[["starts-with","$key",""]]`,
		`[{"key":"bob/dog","key":"alice/cat"}]`,

		`[{"key":"` + strings.Repeat("a", 5000) + `"}]`, // its error quotes the value
	} {
		f.Add([]byte(`{"expiration":"2026-12-24T12:00:00Z","conditions":`+seed+`}`), "alice/cat")
	}

	f.Fuzz(func(t *testing.T, text []byte, key string) {
		parsed, err := parseFormPolicy(base64.StdEncoding.EncodeToString(text))
		if err != nil {
			requireClientError(t, err)
			return
		}

		fields := http.Header{"Key": {key}}
		require.Error(t, parsed.checkFields(fields, parsed.expires.Add(time.Second)), "the policy never expires")
		if err := parsed.checkFields(fields, parsed.expires); err != nil {
			requireClientError(t, err)
			return
		}

		var mentioned []string
		for _, condition := range valuesAt(readJSON(t, text), "conditions") {
			words := valuesAt(condition)
			short, _ := condition.(map[string]any)
			for name, value := range short {
				require.Len(t, short, 1)
				words = []any{"eq", "$" + name, value}
			}

			requireCondition(t, words, fields, parsed)
			mentioned = append(mentioned, strings.ToLower(asText(words[1])))
		}
		require.Contains(t, mentioned, "$key", "a field without a condition is accepted")
	})
}

// requireCondition requires that accepted fields and the sizes in parsed meet a condition.
func requireCondition(t *testing.T, words []any, fields http.Header, parsed formPolicy) {
	require.Len(t, words, 3)
	value := fields.Get(strings.TrimPrefix(asText(words[1]), "$"))

	switch strings.ToLower(asText(words[0])) {
	case "eq":
		require.Equal(t, asText(words[2]), value)
	case "starts-with":
		require.True(t, strings.HasPrefix(value, asText(words[2])), "%q does not meet %q", value, words)
	case "content-length-range":
		if minSize, ok := words[1].(float64); ok {
			require.GreaterOrEqual(t, float64(parsed.minSize), minSize)
		}
		if maxSize, ok := words[2].(float64); ok {
			require.LessOrEqual(t, float64(parsed.maxSize), maxSize)
		}
	default:
		t.Fatalf("the unknown condition %q is accepted", words)
	}
}
