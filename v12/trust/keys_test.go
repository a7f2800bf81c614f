package trust

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/service"
)

func TestKeyFromFile(t *testing.T) {
	digits := strings.Repeat("ab", 32)
	want, err := parseKey(digits)
	require.NoError(t, err)

	for _, file := range []string{
		"\ufeff" + digits + " \r\n",
		`"` + digits + `"` + "\n",
		"\xff\xfe" + strings.Repeat("A\x00B\x00", 32), // UTF-16
	} {
		got, err := ReadKey(strings.NewReader(file))
		require.NoError(t, err, "%q", file)
		require.Equal(t, want, got)
	}

	env := service.NewEnv(func(string) string { return "'" + digits + ", " + digits + "'\r" })
	require.Equal(t, Keys{want, want}, readKeys(env))
	require.NoError(t, env.Err())
}

func TestInvalidKeyHasCause(t *testing.T) {
	digits := strings.Repeat("ab", 32)

	for text, cause := range map[string]string{
		digits[1:]:             "it has 63",
		"\ufeff" + digits:      "character 1 ",
		digits + "\n" + digits: "character 65 ",
	} {
		_, err := parseKey(text)
		require.ErrorContains(t, err, cause)
		require.NotContains(t, err.Error(), "abab")
	}
}
