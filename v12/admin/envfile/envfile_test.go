package envfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestValues has the values that systemd 252 gives a service. tests/deploy compares a file with the running systemd.
func TestValues(t *testing.T) {
	for text, want := range map[string]string{
		"A=b":                            "b",
		"A=":                             "",
		"# one\r\n; two\r\n\r\nA=b\r\n":  "b",
		" \tA = b \t\n":                  "b",
		"A=old\nA=new\n":                 "new",
		"A=x.example, y.example\n":       "x.example, y.example",
		"A=b#c\n":                        "b#c",
		"A='b #c'\n":                     "b #c",
		"A=$HOME;`id`&\n":                "$HOME;`id`&",
		"A=it's\n":                       "it's",
		`A=' b\$ "' ` + "\r\n":           ` b\$ "`,
		`A="\" \\ \$ \n '"`:              `" \ $ \n '`,
		`A='b' "c" d 'e'`:                "bcd 'e'",
		"A=b\\\nc\\ \n":                  "bc ",
		"A=\"b\\\nc\"\n":                 "bc",
		"# Latin-1: \xe4\nA=密码\n":        "密码",
		"A=b==\n#A=c\n  # A='d\n;A=e\n ": "b==",
	} {
		file, err := Parse(text)
		require.NoError(t, err, "%q", text)
		require.Equal(t, File{Settings: map[string]string{"A": want}}, file, "%q", text)
	}
}

// TestWarnings checks that no line is lost silently, and that no warning shows a secret.
func TestWarnings(t *testing.T) {
	for line, want := range map[string]string{
		"export KEY=secret":     `line 2 is ignored: systemd does not know "export"`,
		"\uFEFFKEY=secret":      "line 2 is ignored: it begins with a byte order mark",
		"KEY: secret":           "line 2 is ignored: write NAME=VALUE",
		"KEY secret==":          "line 2 is ignored: write NAME=VALUE",
		"secret":                "line 2 is ignored: write NAME=VALUE",
		"=KEY=secret":           "line 2 is ignored: write NAME=VALUE",
		"\u00a0KEY=secret":      "line 2 is ignored: write NAME=VALUE",
		`# KEY=secret\`:         "line 2 ends with a backslash",
		"B=secret # note":       "line 2 has a #",
		"B='secret' # it's old": "line 2 has a #",
		"B='secret\r\nKEY=c":    "line 2 opens a quote",
	} {
		file, err := Parse("A=b\r\n" + line + "\r\n")
		require.NoError(t, err, "%q", line)
		require.Equal(t, "b", file.Settings["A"])
		require.NotContains(t, file.Settings, "KEY", "%q", line)

		require.Len(t, file.Warnings, 1, "%q", line)
		require.Contains(t, file.Warnings[0], want)
		require.NotContains(t, file.Warnings[0], "secret")
	}
}

func TestUnreadableFiles(t *testing.T) {
	_, err := Parse("\xff\xfeA\x00=\x00b\x00")
	require.ErrorContains(t, err, "save it as UTF-8")

	_, err = Parse("A=b\nKEY=secr\xe9t\n")
	require.EqualError(t, err, "line 2 is not UTF-8, so systemd cannot read the file")
}

// FuzzQuotedValue checks that no text causes a panic, and that a value in single quotes stays as it is.
func FuzzQuotedValue(f *testing.F) {
	f.Add(`"\ $b #`)
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = Parse(text) // any result will do

		value := strings.ReplaceAll(text, "'", "")
		if file, err := Parse(fmt.Sprintf("A='%s'\n", value)); err == nil {
			require.Equal(t, value, file.Settings["A"])
		}
	})
}
