package erasure

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
)

// TestChooseTable checks which shards a reader gives up. Each shard has a letter: a and b are encodings, x is an
// unknown one, a capital letter is on a slow data service, and - has no location.
func TestChooseTable(t *testing.T) {
	content := bytes.Repeat([]byte(greeting), 10_000)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	tables := map[string]*rs.Table{}
	for letter, encode := range map[string]func(*rs.Coder, *rs.Stripe) error{"a": (*rs.Coder).Encode, "b": (*rs.Coder).EncodeParity} {
		file := filesBy(t, b, content, encode)[0]
		var err error
		tables[letter], err = rs.ParseTable(b, 0, file[len(file)-int(b.TableSize()):])
		require.NoError(t, err)
	}
	for _, test := range []struct {
		shards, left string
		most         int
	}{
		{"aaaaaa", "aaaaaa", 6}, {"-aaaa-", "-aaaa-", 4}, {"baaaab", "-aaaa-", 4}, {"xaaaaa", "-aaaaa", 5},
		{"XaaaaX", "XaaaaX", 4}, {"aaaBAA", "aaa-AA", 5},
		{"aaabbX", "aaabbX", 3}, {"XXXXbb", "XXXXbb", 2}, {"------", "------", 0},
	} {
		reader := newTestClient(t).Open(t.Context(), b, placement.Locations{})
		for i, letter := range strings.Split(test.shards, "") {
			lower := strings.ToLower(letter)
			reader.sources[i] = source{shard: i, address: strings.Trim(letter, "-"), slow: letter != lower}
			if table := tables[lower]; table != nil {
				reader.sources[i].table = new(*table) // each shard has a copy of its own
			}
		}
		most, left := reader.chooseTable(), ""
		for _, s := range reader.sources {
			left += cmp.Or(s.address, "-")
		}
		require.Equal(t, test.most, most, "chooseTable returns %d instead of %d for the shards %s", most, test.most, test.shards)
		require.Equal(t, test.left, left, "%s is left of the shards %s, instead of %s", left, test.shards, test.left)
		require.Equal(t, left != test.shards, reader.Damaged(), "handleFailure is not called for exactly those of the shards %s that are given up", test.shards)
		if most < rs.DataShards {
			require.Nil(t, reader.table, "a table is chosen, although only %d shards share it", most)
		} else {
			require.Equal(t, tables["a"], reader.table, "r.table is not the table that most shards share")
		}
		reader.Close()
	}
}
