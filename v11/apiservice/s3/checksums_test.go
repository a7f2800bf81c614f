package s3

import (
	"encoding/base64"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter11/es"
)

// TestWholeOfParts compares the checksum combined from parts with the checksum of the whole. If they differ, clients
// reject intact objects.
func TestWholeOfParts(t *testing.T) {
	whole := make([]byte, 100_000)
	for i := range whole {
		whole[i] = byte(rand.Uint32())
	}
	for name := range polynomials {
		var parts []es.Metadata
		for from, to := 0, 0; from < len(whole); from = to {
			to = min(from+1+rand.IntN(30_000), len(whole))
			sum := newHash(name)
			sum.Write(whole[from:to])
			value := base64.StdEncoding.EncodeToString(sum.Sum(nil))
			parts = append(parts, es.Metadata{Size: int64(to - from), Headers: map[string]string{checksumPrefix + name: value}})
		}
		want := newHash(name)
		want.Write(whole)
		got, err := combineChecksums(name, fullObject, parts)
		require.NoError(t, err)
		require.Equal(t, base64.StdEncoding.EncodeToString(want.Sum(nil)), got, name)
	}
}
