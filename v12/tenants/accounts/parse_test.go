package accounts

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRights checks that a right works or is refused.
func TestRights(t *testing.T) {
	account, err := Parse("alice", []string{"photos:read, backup,a*", "app-*:admin"})
	require.NoError(t, err)
	require.Equal(t, []string{"photos"}, account.Read)
	require.Equal(t, []string{"backup", "a*"}, account.Write)

	require.True(t, account.MayAdminister("app-one"))
	require.False(t, account.MayAdminister("apple"))
	for _, bucket := range []string{"photos2", "my-app-one", "", All} {
		require.False(t, account.MayRead(bucket), bucket)
	}

	for _, right := range []string{
		"", ":read", "photos:", "photos:raed", "photos:read:admin", "Photos", "ab", "s3://photos",
		"app-one/*", "app-one/", "*app", "a*p", "**", "app?", "-*", "a..*", "192.168.0.1",
		"a,b", "photos,", "photos backup", "photos,backup:read",
	} {
		_, err := Parse("alice", []string{right})
		require.Error(t, err, right)
	}
}

// TestCredentials checks that keys and secrets are refused unless clients can sign with them.
func TestCredentials(t *testing.T) {
	for _, key := range []string{"", "-", "-f", "a/b", "a,b", "a b", "a:b"} {
		_, err := Parse(key, []string{All})
		require.Error(t, err, key)
	}

	for input, cause := range map[string]string{
		"":                       "has 0",
		"\n":                     "has 0",
		"short\n":                "has 5",
		strings.Repeat("x", 129): "has 129",
		"two words":              "a space or a tab",
		"password\nmore\n":       "several lines",
		"“password”":             "curly quote",
		`"password"` + "\n":      "in quotes",
		`"password",`:            "in quotes",
		"\ufeff'password' \r\n":  "in quotes",
	} {
		_, err := ReadSecret(strings.NewReader(input))
		require.ErrorContains(t, err, cause, input)
		require.NotContains(t, err.Error(), "password")
	}

	for input, want := range map[string]string{
		"pass/w+rd\r\n":             "pass/w+rd",
		"\ufeff pass/w+rd \r\n\r\n": "pass/w+rd",
		`"pass"word'`:               `"pass"word'`,
	} {
		secret, err := ReadSecret(strings.NewReader(input))
		require.NoError(t, err)
		require.Equal(t, want, secret)
	}
}
