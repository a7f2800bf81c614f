package erasure

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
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

// writeAgain writes body to a cluster that has the blob already, and checks the uploaded shards.
func (c *cluster) writeAgain(t *testing.T, body []byte, want [rs.Shards][]byte) {
	t.Helper()

	stripes := c.client.EncodeStripes(t.Context(), c.blob, bytes.NewReader(body), c.locations)
	_, _, err := c.client.Write(t.Context(), c.blob, stripes, c.locations, orderOf(nil), rs.Shards)
	require.NoError(t, err)

	for shard := range want {
		require.True(t, bytes.Equal(want[shard], c.uploaded[shard]), "shard %d has the wrong encoding", shard)
	}
}

// TestSameEncodingReadsNoBlock checks that stored bytes do not cross the network twice.
func TestSameEncodingReadsNoBlock(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).Encode)

	c.writeAgain(t, c.content, c.files)
	require.Empty(t, c.requestedShards(get), "blocks are read, although the table matches")
}

// TestOnlyOtherStripesAreRead has a blob that another encoder has stored without compression. Stripe
// 0 is unreadable, but its entry in the table matches, so that must not matter.
func TestOnlyOtherStripesAreRead(t *testing.T) {
	c := newMixedCluster(t, (*rs.Coder).EncodeParity)
	want := filesBy(t, c.blob, c.content, (*rs.Coder).EncodeParity)
	c.corrupt(0, 0, 1, 2)

	c.writeAgain(t, c.content, want)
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
