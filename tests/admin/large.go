package admin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// rewindAndExtendLongestList brings back and locks an object with the most pieces that there can be.
func rewindAndExtendLongestList(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := newVersionedBucket(t, s)
	b.setDefault(compliance, 30)

	piece := suite.NewBody(suite.Wide)
	s.AddLongestList(t, b.name+"/key", piece)
	good := moment(t)
	b.hide("key")

	require.Equal(t, tally{Count: 1, Bytes: suite.MaxPieces * len(piece)}, b.rewind(good).Restored)
	require.Equal(t, 2, b.extend(0, "--all-versions").Locked.Count)
	require.Equal(t, "COMPLIANCE 31", b.lockOf("/key"))

	got := b.Want(t, "206", "GET /key", "", "Range", fmt.Sprint("bytes=-", len(piece)))
	require.Equal(t, piece, got.Body)
}

// rewindAndExtendManyKeys overwrites many keys with copies through S3, rewinds them, and locks them. It prints how
// long each step takes. With -long, there are 100,000 keys.
func rewindAndExtendManyKeys(t *testing.T, s *suite.Store) {
	numKeys := 1200 // more than two batches
	if suite.IsLong() {
		numKeys = 100_000
	}

	s = s.Quiet(t)
	b := newVersionedBucket(t, s)
	b.setDefault(compliance, 30)
	b.plantKeys(numKeys, "old")
	b.put("rubbish", "rubbish")
	good := moment(t)

	began := time.Now()
	b.copyOnto(numKeys, "rubbish")
	copies := time.Since(began)

	began = time.Now()
	got := b.rewind(good)
	rewind := time.Since(began)
	require.Zero(t, got.code, got.Error)
	require.Len(t, got.actions(), numKeys)
	require.Equal(t, "old", b.read(fmt.Sprint(numKeys-1)).body)

	began = time.Now()
	locked := b.extend(0)
	extension := time.Since(began)
	require.Len(t, locked.actions(), numKeys+1)
	require.Equal(t, "COMPLIANCE 31", b.lockOf("/0"))

	t.Logf("%d keys: copies through S3 take %.0f s, the rewind %.0f s, and the extension %.0f s",
		numKeys, copies.Seconds(), rewind.Seconds(), extension.Seconds())
}

// plantKeys writes the keys "0", "1" and so on directly to the index. They all have one body.
func (b bucket) plantKeys(numKeys int, body string) {
	const document = `{"create":{"_id":"%s/%d_1"}}` + "\n" +
		`{"name":"%[1]s/%[2]d","version":1,"size":%[3]d,"hash":%[4]q,"added":%[5]d,"blobs":["%[6]s:%[3]d"]}` + "\n"

	b.Store.Put(b.t, suite.NewName(), []byte(body))
	sum := hash.Of([]byte(body))

	var lines strings.Builder
	for key := range numKeys {
		fmt.Fprintf(&lines, document, b.name, key, len(body), sum.String(), time.Now().UnixMilli(), sum.Hex())

		if key%1000 == 0 || key == numKeys-1 {
			require.NoError(b.t, b.Store.Bulk(b.t.Context(), lines.String()))
			lines.Reset()
		}
	}
}

// copyOnto overwrites the keys of plantKeys with a source, with as many requests at a time as the commands send.
func (b bucket) copyOnto(numKeys int, source string) {
	group, ctx := errgroup.WithContext(b.t.Context())
	group.SetLimit(32)

	for key := range numKeys {
		group.Go(func() error {
			got, err := b.Do(ctx, http.MethodPut, fmt.Sprint("/", key), "", "X-Amz-Copy-Source", b.name+"/"+source)
			if err != nil {
				return err
			}
			if got.Status != http.StatusOK {
				return fmt.Errorf("copy onto %d: %s", key, got.Excerpt())
			}
			return nil
		})
	}
	require.NoError(b.t, group.Wait())
}
