package suite

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// NewBody returns n random bytes. If the store compresses, every other stripe is text.
func (s *Store) NewBody(n int) []byte {
	body := NewBody(n)
	if compressing().has(s.chapter) {
		for at := 0; at < n; at += 2 * Stripe {
			copy(body[at:min(at+Stripe, n)], NewText(Stripe))
		}
	}
	return body
}

// NewText returns n bytes of JSON log lines, which compress to about a quarter.
func NewText(n int) []byte {
	var b bytes.Buffer
	b.Grow(n + 100)
	for b.Len() < n {
		fmt.Fprintf(&b, `{"level":"info","request":"GET","path":"/objects/%08x","status":%d,"bytes":%d}`+"\n",
			rand.Uint32(), 200+rand.IntN(8), rand.IntN(10_000))
	}
	return b.Bytes()[:n]
}

// textTakesAQuarter checks that the six shards of text take at most 40% of its size, and those of a repeated letter 1%.
// Random bytes may take 1% more than without compression. A short text must shrink too, and so must
// text that follows random bytes.
func textTakesAQuarter(t *testing.T, s *Store) {
	size := Size(2<<20, 10<<20)
	for _, c := range []struct {
		kind string
		body []byte
		most int // maximum size of all six shard files together
	}{
		{"text", NewText(size), size * 4 / 10},
		{"random data", NewBody(size), size * 3 / 2 * 101 / 100},
		{"one repeated letter", bytes.Repeat([]byte("a"), size), size / 100},
		{"a short text", NewText(60_000), 30_000},
		{"a random stripe and one of text", append(NewBody(Stripe), NewText(Stripe)...), 2 * Stripe},
	} {
		_, files, _ := s.PutShards(t, c.body)
		var sum int64
		for _, file := range files {
			info, err := os.Stat(file)
			require.NoError(t, err)
			sum += info.Size()
		}
		require.LessOrEqual(t, sum, int64(c.most), "%d bytes of %s take %d bytes on the disks, instead of at most %d",
			len(c.body), c.kind, sum, c.most)
	}
}

// compressionIsInvisible sends various Accept-Encoding headers. The client must get the original bytes, size and ETag,
// and no Content-Encoding.
func compressionIsInvisible(t *testing.T, s *Store) {
	for _, body := range [][]byte{NewText(100), s.NewBody(Stripe + 1), s.NewBody(3*Stripe + 1)} {
		name := NewName()
		s.Put(t, name, body)
		for _, encoding := range []string{"", "identity", "gzip, zstd", "zstd;q=1.0", "*"} {
			for _, method := range []string{http.MethodGet, http.MethodHead} {
				got, content := s.sendWithAcceptEncoding(t, method, name, encoding)
				request := fmt.Sprintf("a %s with Accept-Encoding %q", method, encoding)
				require.Equal(t, http.StatusOK, got.StatusCode, "%s gets %d instead of 200", request, got.StatusCode)
				require.EqualValues(t, len(body), got.ContentLength, "%s does not get the original size", request)
				require.Empty(t, got.Header.Get("Content-Encoding"), "%s gets a Content-Encoding", request)
				require.Equal(t, `"`+hash.Of(body).String()+`"`, got.Header.Get("ETag"),
					"%s does not get the ETag of the original bytes", request)
				require.True(t, method == http.MethodHead || bytes.Equal(body, content),
					"%s does not get the original bytes", request)
			}
		}
		require.EqualValues(t, len(body), s.versionsOf(t, name)[0].Size, "the version does not have the original size")
	}
}

// lastStripeOfAByte reads ranges around the start of a last stripe that has only one byte, also with missing shards.
// Each must return the right bytes.
func lastStripeOfAByte(t *testing.T, s *Store) {
	for _, body := range [][]byte{s.NewBody(2*Stripe + 1), s.NewBody(3*Stripe + 1)} {
		name, files, _ := s.PutShards(t, body)
		size := len(body)
		for _, lost := range [][]string{nil, files[:1], files[4:5]} {
			for _, file := range lost {
				require.NoError(t, os.Remove(file))
			}
			for _, part := range [][2]int{{0, size}, {size - 1, size}, {size - 2, size}, {size - 2, size - 1},
				{size - Stripe - 2, size}} {
				asked := fmt.Sprintf("bytes=%d-%d", part[0], part[1]-1)
				got := s.getRange(t, name, http.Header{"Range": {asked}})
				RequireStatus(t, http.StatusPartialContent, got, "Range:", asked)
				require.True(t, bytes.Equal(body[part[0]:part[1]], got.Body),
					"Range: %s of an object of %d bytes gets other bytes than were put", asked, size)
			}
		}
	}
}
