package locate

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// fileSet is a Holder that has the files in the set.
type fileSet map[string]bool

func (s fileSet) Has(file string) (bool, error) { return s[file], nil }

// TestAnswer asks for existing objects, for missing ones, and for an invalid name.
func TestAnswer(t *testing.T) {
	holder := fileSet{"a%2Fb": true, "1%25%20": true}
	foundByName := map[string]bool{
		"a/b":   true,
		"1% ":   true,
		"a":     false,
		"a%2Fb": false, // the name of a file, but of no object
		"..":    false,
	}

	for name, found := range foundByName {
		body, err := answerFor("localhost:12345", name, holder)
		require.NoError(t, err, "the name %q gets an error instead of an answer", name)
		require.NotEmpty(t, body, "the name %q gets no answer, so the API service has to wait", name)

		want := fmt.Sprintf(`{"address":"localhost:12345","found":%t}`, found)
		require.JSONEq(t, want, string(body), "the answer for the name %q is wrong", name)
	}
}

type holdsAll struct{}

func (holdsAll) Has(string) (bool, error) { return true, nil }

// TestAnswerForInvalidName checks that a name that cannot be a file gets a no, whatever the disk
// would say.
func TestAnswerForInvalidName(t *testing.T) {
	for _, name := range []string{"", "..", "a\x00", strings.Repeat("n", 300)} {
		body, err := answerFor("localhost:12345", name, holdsAll{})
		require.NoError(t, err, "the invalid name %.20q gets an error instead of a no", name)
		require.JSONEq(t, `{"address":"localhost:12345","found":false}`, string(body),
			"the answer for the name %.20q is not a no, although names.File refuses it", name)
	}
}

func BenchmarkAnswer(b *testing.B) {
	name := strings.Repeat("a1", 32) // as long as a hash in hexadecimal
	b.ReportAllocs()
	for b.Loop() {
		_, err := answerFor("localhost:12345", name, holdsAll{})
		require.NoError(b, err)
	}
}

type brokenDisk struct{}

func (brokenDisk) Has(string) (bool, error) { return false, syscall.EIO }

// TestAnswerOfBrokenDisk checks that a data service does not say no if it cannot tell. The client
// would get a 404.
func TestAnswerOfBrokenDisk(t *testing.T) {
	_, err := answerFor("localhost:12345", "a", brokenDisk{})
	require.ErrorIs(t, err, syscall.EIO, "the data service answers although it cannot read its disk")
}
