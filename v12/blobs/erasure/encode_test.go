package erasure

import (
	"crypto/rand"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
)

// TestEncodeKeepsOneStripe checks that a data service that stalls stops the body, instead of
// filling the memory.
func TestEncodeKeepsOneStripe(t *testing.T) {
	client := newTestClient(t)
	synctest.Test(t, func(t *testing.T) {
		blob := rs.NewBlob(5*rs.StripeSize, [32]byte{})

		// Goroutines play the data services. That of shard 0 stalls after the header.
		writers := newShardWriters(placement.Locations{}, placement.Order{}, 1)
		resume := make(chan struct{})
		var received atomic.Int64 // bytes of the first stripe
		for shard := range rs.Shards {
			upload, pipe := io.Pipe()
			defer pipe.Close() // never fails
			writers.all = append(writers.all, &shardWriter{shard: shard, address: "a", pipe: pipe})

			go func() { // the pipe fails only at the end
				_, _ = io.CopyN(io.Discard, upload, rs.HeaderSize)
				if shard == 0 {
					<-resume
				}

				n, _ := io.CopyN(io.Discard, upload, rs.BlockSize)
				received.Add(n)
				_, _ = io.Copy(io.Discard, upload)
			}()
		}

		// The body records how much of it is read, and into which buffers.
		var bytesRead atomic.Int64
		buffers := map[*byte]bool{}
		body := readFunc(func(p []byte) (int, error) {
			n := min(int64(len(p)), blob.Size()-bytesRead.Load())
			if n == 0 {
				return 0, io.EOF
			}

			buffers[&p[0]] = true
			bytesRead.Add(n)
			return rand.Read(p[:n]) // random bytes are not compressed, so the blocks are full
		})

		stripes := client.EncodeStripes(t.Context(), blob, body)
		done := make(chan error)
		go func() { done <- writers.send(t.Context(), blob, stripes) }()
		synctest.Wait()
		assert.LessOrEqual(t, bytesRead.Load(), int64(2*rs.StripeSize),
			"send reads on while a data service stalls, so the body piles up in memory")
		assert.EqualValues(t, 5*rs.BlockSize, received.Load(),
			"the blocks of a stripe are sent one after the other, not concurrently")

		close(resume)
		err := <-done
		assert.NoError(t, err, "send fails, although the data services accept everything")
		assert.LessOrEqual(t, len(buffers), 2, "EncodeStripes takes new memory for each stripe instead of reusing it")
	})
}
