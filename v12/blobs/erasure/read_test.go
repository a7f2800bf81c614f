package erasure

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"log/slog"
	"math/bits"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/blobs/objectstream"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/damage"
	"gostore/common/hash"
	"gostore/tools/ci"
)

// shardFiles encodes content as shard files of the blob, even if the blob has another hash.
func shardFiles(t *testing.T, blob rs.Blob, content []byte) [rs.Shards][]byte {
	return filesBy(t, blob, content, (*rs.Coder).Encode)
}

// filesBy is like shardFiles, but encodes each stripe with the given method of rs.Coder.
func filesBy(t *testing.T, blob rs.Blob, content []byte, encode func(*rs.Coder, *rs.Stripe) error) [rs.Shards][]byte {
	coder, err := rs.NewCoder()
	require.NoError(t, err)

	var files [rs.Shards][]byte
	for shard := range files {
		files[shard] = blob.Header(shard)
	}

	stripe := rs.NewStripe(blob)
	table := rs.NewTable(blob)
	for number := range blob.Stripes() {
		stripe.Reset(number)
		copy(stripe.Data(), content[number*rs.StripeSize:])
		require.NoError(t, encode(coder, stripe))
		table.Add(stripe)

		for shard := range files {
			block, sum := stripe.Buffers(shard)
			files[shard] = slices.Concat(files[shard], block, sum)
		}
	}

	for shard := range files {
		files[shard] = append(files[shard], table.Trailer(shard)...)
	}
	return files
}

// serveShards starts a data service that holds all shards of a blob.
func serveShards(t *testing.T, blob rs.Blob, content []byte) placement.Locations {
	files := shardFiles(t, blob, content)
	return serveFiles(t, &files)
}

// serveFiles starts a data service that holds these shard files.
func serveFiles(t *testing.T, files *[rs.Shards][]byte) placement.Locations {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sendShard(w, r, files)
	}))
	t.Cleanup(server.Close)

	var locations placement.Locations
	for shard := range locations {
		locations[shard] = strings.TrimPrefix(server.URL, "http://")
	}
	return locations
}

// sendShard answers a GET as a data service does.
func sendShard(w http.ResponseWriter, r *http.Request, files *[rs.Shards][]byte) {
	file := files[shardOf(r)]
	from, _ := strconv.Atoi(r.URL.Query().Get("from")) // always a number
	to, _ := strconv.Atoi(r.URL.Query().Get("to"))     // always a number
	if from < 0 {
		from += len(file)
	}
	body := file[from:min(to, len(file))]

	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.Header().Set("Size", strconv.Itoa(len(file)))
	_, _ = w.Write(body) // the reader notices missing bytes
}

func newTestClient(t *testing.T) *Client {
	client, err := NewClient(objectstream.NewClient(nil), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	return client
}

// TestReadWithoutAnyTwoShards checks that a blob is readable without any two of its shards, but not
// without more.
func TestReadWithoutAnyTwoShards(t *testing.T) {
	client := newTestClient(t)
	content := bytes.Repeat([]byte("0123456789"), rs.StripeSize/4)
	blob := blobOf(content)
	all := serveShards(t, blob, content)

	for first := range rs.Shards {
		for second := range first {
			four := withoutShards(all, first, second)
			reader := client.Open(t.Context(), blob, four)
			got, err := io.ReadAll(reader)
			reader.Close()
			require.NoError(t, err, "the object cannot be read without shards %d and %d", first, second)
			require.True(t, bytes.Equal(content, got), "the bytes are wrong without shards %d and %d", first, second)

			tooFew := withoutShards(four, (first+1)%rs.Shards, (second+1)%rs.Shards)
			reader = client.Open(t.Context(), blob, tooFew)
			_, err = io.ReadAll(reader)
			reader.Close()
			require.ErrorIs(t, err, rs.ErrTooFewShards, "the error for too few shards does not wrap rs.ErrTooFewShards")
		}
	}
}

// TestMismatchedShardIsLeftOut checks that a repair finds the shards that have the right content,
// if there are any.
func TestMismatchedShardIsLeftOut(t *testing.T) {
	client := newTestClient(t)
	content := random(20_000)
	otherContent := random(len(content))
	blob := blobOf(content)

	mismatched := serveShards(t, blob, otherContent)
	valid := client.FindValid(t.Context(), blob, mismatched)
	require.Zero(t, valid, "FindValid returns shards, although all have the wrong bytes")

	locations := serveShards(t, blob, content)
	locations[4] = mismatched[4]
	valid = client.FindValid(t.Context(), blob, locations)
	require.Equal(t, rs.DataShards, valid.NumShards(), "FindValid does not return four shards")
	require.Empty(t, valid[4], "FindValid returns the shard with the wrong bytes")
}

// TestRangeAcrossStripes checks that a range returns exactly its bytes, or an error if too few
// shards are left.
func TestRangeAcrossStripes(t *testing.T) {
	client, content := newTestClient(t), bytes.Repeat([]byte("0123456789"), rs.StripeSize/4)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	const from, to = 2*rs.StripeSize - 3, 2*rs.StripeSize + 1
	reader := client.OpenRange(t.Context(), b, serveShards(t, b, content), from, to)
	defer reader.Close()
	var got bytes.Buffer
	_, err := io.Copy(&got, reader)
	require.NoError(t, err)
	require.Equal(t, content[from:to], got.Bytes())

	reader = client.OpenRange(t.Context(), b, placement.Locations{}, from, to)
	defer reader.Close()
	_, err = io.Copy(&got, reader)
	require.ErrorIs(t, err, rs.ErrTooFewShards)
}

// TestRangeReadsOnlyItsStripes destroys the first and the last of three compressed stripes in every
// shard.
func TestRangeReadsOnlyItsStripes(t *testing.T) {
	var content []byte
	for i := 0; len(content) < 3*rs.StripeSize; i++ {
		content = append(content, "line "+strconv.Itoa(i)+"\n"...)
	}
	content = content[:3*rs.StripeSize]
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	files := shardFiles(t, b, content)
	for _, file := range files {
		require.Less(t, len(file), len(content)/rs.DataShards/2, "the stripes are not compressed")
		file[len(b.Header(0))] ^= 1
		file[len(file)-1000] ^= 1
	}
	const from, to = rs.StripeSize, 2 * rs.StripeSize
	reader := newTestClient(t).OpenRange(t.Context(), b, serveFiles(t, &files), from, to)
	defer reader.Close()
	var got bytes.Buffer
	_, err := io.Copy(&got, reader)
	require.NoError(t, err)
	require.True(t, bytes.Equal(content[from:to], got.Bytes()))
	require.False(t, reader.Damaged())
}

// TestSlowShardsComeLast checks that a reader tries slow shards last.
func TestSlowShardsComeLast(t *testing.T) {
	locations := placement.Locations{"a", "b", "", "d", "e", "f"}
	reader := newTestClient(t).Open(t.Context(), rs.Blob{}, locations)
	reader.sources[1].slow = true
	reader.sources[3].tried = true

	wantOrder := []int{0, 4, 5, 1}
	for n := range rs.Shards {
		got := []int{}
		for _, src := range reader.untriedSources(n) {
			require.True(t, src == &reader.sources[src.shard],
				"untriedSources returns a copy instead of a pointer into r.sources")
			got = append(got, src.shard)
		}

		want := wantOrder[:min(n, len(wantOrder))]
		require.Equal(t, want, got, "untriedSources(%d) returns the shards %v instead of %v", n, got, want)
	}

	reader.sources[0].slow = true
	reader.sources[2].slow = true // has no address
	reader.sources[3].slow = true // was tried
	want := []*source{&reader.sources[4], &reader.sources[5], &reader.sources[0], &reader.sources[1]}
	require.True(t, slices.Equal(want, reader.untriedSources(rs.Shards)),
		"untriedSources does not end with the slow shards that have an address and were not tried, by their numbers")
	require.Len(t, reader.untriedSources(3), 3,
		"untriedSources(3) does not return three shards, if some of them are slow")
}

// TestLastStripeOfWrongContentIsHeldBack checks that a reader never returns the last stripe of a
// blob with the wrong hash.
func TestLastStripeOfWrongContentIsHeldBack(t *testing.T) {
	client := newTestClient(t)
	readAs := func(blob rs.Blob, content []byte) (got []byte, damaged bool, err error) {
		locations := serveShards(t, blob, content)
		reader := client.Open(t.Context(), blob, locations)
		defer reader.Close()

		got, err = io.ReadAll(reader)
		return got, reader.Damaged(), err
	}

	for _, size := range []int{1, 100_000, rs.StripeSize + 1, 5 * rs.StripeSize} {
		content := make([]byte, size)
		for i := range content {
			content[i] = byte(rand.Uint32())
		}
		blob := blobOf(content)

		got, damaged, err := readAs(blob, content)
		require.False(t, damaged, "r.damaged is set, although the hash of the object is right")
		require.NoError(t, err, "an intact object of %d bytes cannot be read", size)
		require.True(t, bytes.Equal(content, got), "an intact object of %d bytes comes back wrong", size)

		wrongHash := blob.Hash()
		wrongHash[0] ^= 1
		got, damaged, err = readAs(rs.NewBlob(blob.Size(), wrongHash), content)
		require.True(t, damaged, "r.damaged is not set, although the hash of the object is wrong")
		require.ErrorIs(t, err, hash.ErrMismatch, "an object with the wrong hash is read without hash.ErrMismatch")

		beforeLastStripe := content[:(blob.Stripes()-1)*rs.StripeSize]
		require.True(t, bytes.Equal(beforeLastStripe, got), "the last stripe is handed out although the hash is wrong")
	}
}

// TestHeaderAndTableCorrupt checks that a blob is readable although two shards have a corrupt
// header or table. It corrupts every byte of both.
func TestHeaderAndTableCorrupt(t *testing.T) {
	client, content := newTestClient(t), bytes.Repeat([]byte("hello, world\n"), 1000)
	blob := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	files := shardFiles(t, blob, content)
	locations := serveFiles(t, &files)
	var ends []int // positions, from the end if negative
	for at := range rs.HeaderSize {
		ends = append(ends, at)
	}
	for back := range int(blob.TableSize()) {
		ends = append(ends, -1-back)
	}
	flip := func(shard, at int) {
		if at < 0 {
			at += len(files[shard])
		}
		files[shard][at] ^= 1 << rand.IntN(8)
	}
	intact := files
	for i, at := range ends {
		a := i % rs.Shards
		b := (a + 1 + i%(rs.Shards-1)) % rs.Shards // every pair comes up within 30 rounds
		files = intact
		files[a], files[b] = bytes.Clone(intact[a]), bytes.Clone(intact[b])
		flip(a, at)
		flip(b, ends[7*i%len(ends)])
		requireRead(t, client, blob, locations, content)
	}
}

// TestEncodingsAreNotMixed checks that a reader needs four shards of the same encoding.
func TestEncodingsAreNotMixed(t *testing.T) {
	client, content := newTestClient(t), bytes.Repeat([]byte("hello, world\n"), 60_000)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	packed := shardFiles(t, b, content)
	raw := filesBy(t, b, content, (*rs.Coder).EncodeParity)
	files := packed
	locations := serveFiles(t, &files)

	step := uint(ci.Size(5, 1)) // every fifth combination still has all three outcomes
	for chosen := uint(0); chosen < 1<<rs.Shards; chosen += step {
		for i := range files {
			files[i] = [][]byte{packed[i], raw[i]}[chosen>>i&1]
		}
		switch bits.OnesCount(chosen) {
		case 0, 1, 2, 4, 5, 6:
			requireRead(t, client, b, locations, content)
		default:
			reader := client.Open(t.Context(), b, locations)
			_, err := io.ReadAll(reader)
			reader.Close()
			require.ErrorIs(t, err, rs.ErrTooFewShards, "three shards of each encoding are decoded together")
		}
	}
}

func requireRead(t *testing.T, client *Client, b rs.Blob, locations placement.Locations, content []byte) {
	t.Helper()
	reader := client.Open(t.Context(), b, locations)
	defer reader.Close()
	got, err := io.ReadAll(reader)
	require.NoError(t, err, "the object cannot be read, although four shards are usable")
	require.True(t, bytes.Equal(content, got))
}

// TestReaderSearchesAgain starts with two shards. Each search finds one more, as if data services
// were slow. The reader must go on searching until it has enough, or until Search fails.
func TestReaderSearchesAgain(t *testing.T) {
	client := newTestClient(t)
	content := bytes.Repeat([]byte("0123456789"), 10_000)
	blob := blobOf(content)
	all := serveShards(t, blob, content)

	read := func(reachableShards int) error {
		found := placement.Locations{all[0], all[1]}
		reader := client.Open(t.Context(), blob, found)
		defer reader.Close()

		reader.Search = func(context.Context, placement.Locations) (placement.Locations, error) {
			next := found.NumShards()
			if next == reachableShards {
				return placement.Locations{}, errors.New("no use to search again")
			}
			found[next] = all[next]
			return found, nil
		}

		_, err := io.ReadAll(reader)
		return err
	}

	require.NoError(t, read(4), "the reader gives up although Search would find more shards")
	require.ErrorIs(t, read(3), rs.ErrTooFewShards, "the error is not rs.ErrTooFewShards after Search has failed")
}

// TestOtherEncodingIsGivenUp checks that a reader does not even try a shard of another encoding. If
// its blocks happened to have the same length, they would pass their checksums.
func TestOtherEncodingIsGivenUp(t *testing.T) {
	content := bytes.Repeat([]byte("hello, world\n"), 10_000)
	b := rs.NewBlob(int64(len(content)), sha256.Sum256(content))
	files := shardFiles(t, b, content)
	files[0] = filesBy(t, b, content, (*rs.Coder).EncodeParity)[0]

	var logged bytes.Buffer
	client := newTestClient(t)
	client.damageLog = damage.NewLog(slog.New(slog.NewTextHandler(&logged, nil)))
	reader := client.Open(t.Context(), b, serveFiles(t, &files))
	defer reader.Close()

	require.NoError(t, reader.findTable())
	require.Empty(t, reader.sources[0].address, "a shard of another encoding is not given up")
	require.Contains(t, logged.String(), ErrOtherEncoding.Error(),
		"the log does not say why a shard is given up: pass ErrOtherEncoding to handleFailure")
}
