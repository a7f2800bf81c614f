package locate

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter8/rs"
	"gostore/common/hash"
)

// fileSet is a Holder that has the files in the set.
type fileSet map[string]bool

func (s fileSet) Has(file string) (bool, error) { return s[file], nil }

// TestAnswer asks for a stored blob, for a missing one, and for an invalid name.
func TestAnswer(t *testing.T) {
	storedHash := hash.Of([]byte("stored"))
	otherHash := hash.Of([]byte("other"))
	holder := fileSet{rs.Name(storedHash, 0): true, rs.Name(storedHash, 5): true}

	body, err := answerFor("localhost:12345", storedHash.Hex(), holder)
	require.NoError(t, err)
	require.Equal(t, `{"address":"localhost:12345","shards":[0,5]}`, string(body))

	body, err = answerFor("localhost:12345", otherHash.Hex(), holder)
	require.NoError(t, err)
	require.Equal(t, `{"address":"localhost:12345","shards":[]}`, string(body))

	_, err = answerFor("localhost:12345", "../"+otherHash.Hex(), holder)
	require.Error(t, err, "a name that is not a hash gets an answer")
}

type holdsAll struct{}

func (holdsAll) Has(string) (bool, error) { return true, nil }

// TestAnswerForInvalidName checks that a name that is not a hash gets no answer, whatever the disk
// would say.
func TestAnswerForInvalidName(t *testing.T) {
	for _, name := range []string{"", "..", "a\x00", strings.Repeat("n", 300)} {
		_, err := answerFor("localhost:12345", name, holdsAll{})
		require.Error(t, err, "the invalid name %.20q gets an answer", name)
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

// TestAnswerOfBrokenDisk checks that a data service does not say no if it cannot tell. Its shards
// would count as missing.
func TestAnswerOfBrokenDisk(t *testing.T) {
	_, err := answerFor("localhost:12345", hash.Of(nil).Hex(), brokenDisk{})
	require.ErrorIs(t, err, syscall.EIO, "the data service answers although it cannot read its disk")
}
