package erasure

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/hash"
)

// newMixedCluster returns a cluster for a blob of three stripes and a short one. Stripes 1 and 3 are
// text, and the others random. encode makes the stored shards.
func newMixedCluster(t *testing.T, encode func(*rs.Coder, *rs.Stripe) error) *cluster {
	text := bytes.Repeat([]byte(greeting), rs.StripeSize)[:rs.StripeSize]

	c := newCluster(t, 0)
	c.content = slices.Concat(random(rs.StripeSize), text, random(rs.StripeSize), text[:20_001])
	c.blob = blobOf(c.content)
	c.files = filesBy(t, c.blob, c.content, encode)
	return c
}

// writeOver writes body as the blob, which the cluster has already.
func (c *cluster) writeOver(ctx context.Context, body []byte) error {
	verified := hash.NewReader(bytes.NewReader(body), c.blob.Hash(), c.blob.Size())
	stripes := c.client.EncodeStripes(ctx, c.blob, verified)

	old := Located{Blob: c.blob, Locations: c.locations}
	_, _, err := c.client.WriteOver(ctx, old, stripes, c.locations, orderOf(nil), rs.Shards)
	return err
}

// writeAgain writes body to a cluster that has the blob already, and checks the committed shards.
func (c *cluster) writeAgain(t *testing.T, body []byte, want [rs.Shards][]byte) {
	t.Helper()

	require.NoError(t, c.writeOver(t.Context(), body))

	for shard := range want {
		require.True(t, bytes.Equal(want[shard], c.durable[shard]), "shard %d has the wrong encoding", shard)
	}
}

// TestSameEncodingReadsNoBlock checks that stored bytes do not cross the network twice.
func TestSameEncodingReadsNoBlock(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).Encode)

	c.writeAgain(t, c.content, c.files)
	require.Empty(t, c.requestedShards(get), "blocks are read, although the table matches")
}

// TestWrongBodyReadsNoBlock fails if the time of a refusal can tell a client that a blob exists.
func TestWrongBodyReadsNoBlock(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).Encode)

	err := c.writeOver(t.Context(), random(len(c.content)))
	require.ErrorIs(t, err, hash.ErrMismatch)
	require.Empty(t, c.requestedShards(get), "blocks are read for a body that has not proved its hash")
	require.Empty(t, c.requestedShards(commit))
}

// TestEncodedKeepsStoredEncoding has a blob that another encoder has stored without compression. A
// second PUT must commit blocks that can be decoded together with those, and drop its own.
func TestEncodedKeepsStoredEncoding(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).EncodeParity)

	c.writeAgain(t, c.content, c.files)
	require.Len(t, c.requestedShards(commit), rs.Shards)
	require.Len(t, c.requestedShards(drop), rs.Shards, "the uploads in our encoding stay on the disks")
}

// TestRefusedEncodingIsNotReplaced has data services without space for the shards in the stored
// encoding. Ours must not replace a readable blob, because a crash could leave three of each.
func TestRefusedEncodingIsNotReplaced(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).EncodeParity)
	c.before = func(req request, _ http.ResponseWriter, _ *http.Request) int {
		if req.method == begin && len(c.requestedShards(begin)) > rs.Shards {
			return http.StatusInsufficientStorage
		}
		return 0
	}

	require.Error(t, c.writeOver(t.Context(), c.content))
	require.Empty(t, c.requestedShards(commit))
	require.Len(t, c.requestedShards(drop), rs.Shards)
}

// TestUnreadableEncodingIsReplaced loses a stripe that another encoder has stored. All shards must
// then have our encoding.
func TestUnreadableEncodingIsReplaced(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).EncodeParity)
	c.corrupt(1, 0, 1, 2)

	c.writeAgain(t, c.content, shardFiles(t, c.blob, c.content))
}

// TestWrongStripeIsNotKept has stored shards with valid checksums, but other bytes than the body.
func TestWrongStripeIsNotKept(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).Encode)
	want := c.files
	c.files = shardFiles(t, c.blob, random(len(c.content)))

	c.writeAgain(t, c.content, want)
}
