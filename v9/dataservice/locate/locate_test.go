package locate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter9/rs"
	"gostore/common/hash"
)

// fileSet is a Holder that has the files in the set.
type fileSet map[string]bool

func (s fileSet) Has(file string) (bool, error) { return s[file], nil }

func TestAnswerNamesTheShards(t *testing.T) {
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
