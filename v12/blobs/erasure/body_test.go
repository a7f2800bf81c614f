package erasure

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
)

// TestBodyIsReadOneStripeAhead fails if a PUT stops receiving while it sends a stripe, or if the next
// stripe overwrites that one.
func TestBodyIsReadOneStripeAhead(t *testing.T) {
	client := newTestClient(t)
	synctest.Test(t, func(t *testing.T) {
		content := random(3*rs.StripeSize + 1)
		var bytesRead atomic.Int64
		body := readFunc(func(p []byte) (int, error) {
			n := copy(p, content[bytesRead.Load():])
			bytesRead.Add(int64(n))
			return n, nil
		})

		rest := content
		for stripe, err := range client.EncodeStripes(t.Context(), blobOf(content), body) {
			require.NoError(t, err)
			synctest.Wait()

			length := len(stripe.Data())
			require.Equal(t, rest[:length], stripe.Data())
			rest = rest[length:]

			wantUnread := max(len(rest)-rs.StripeSize, 0)
			require.EqualValues(t, len(content)-wantUnread, bytesRead.Load())
		}
		require.Empty(t, rest)
	})
}

// TestBodyIsNotReadAfterTheEnd stops the iteration during a read. A handler must not use its body
// after it has returned.
func TestBodyIsNotReadAfterTheEnd(t *testing.T) {
	client := newTestClient(t)
	synctest.Test(t, func(t *testing.T) {
		blob := rs.NewBlob(2*rs.StripeSize, [32]byte{})
		body, sender := io.Pipe()

		var returned atomic.Bool
		go func() {
			for _, err := range client.EncodeStripes(t.Context(), blob, body) {
				assert.NoError(t, err)
				break
			}
			returned.Store(true)
		}()

		_, err := sender.Write(make([]byte, rs.StripeSize))
		require.NoError(t, err)
		synctest.Wait()
		returnedEarly := returned.Load()

		require.NoError(t, sender.Close())
		require.False(t, returnedEarly, "the iteration returns while the body is being read")
	})
}
