package erasure

import (
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"

	"gostore/chapter5/rs"
)

// TestEncodeKeepsOneStripe checks that a data service that stalls stops the body, instead of filling the memory.
func TestEncodeKeepsOneStripe(t *testing.T) {
	client := newTestClient(t)
	synctest.Test(t, func(t *testing.T) {
		b, to, resume := rs.NewBlob(5*rs.StripeSize, [32]byte{}), &shardWriters{quorum: 1}, make(chan struct{})
		var sent, read atomic.Int64
		for shard := range rs.Shards {
			upload, pipe := io.Pipe()
			defer pipe.Close() // never fails
			to.writers = append(to.writers, &shardWriter{shard: shard, address: "a", pipe: pipe})
			go func() { // the pipe fails only at the end
				if _, _ = io.CopyN(io.Discard, upload, rs.HeaderSize); shard == 0 {
					<-resume
				}
				n, _ := io.CopyN(io.Discard, upload, rs.BlockSize)
				sent.Add(n)
				_, _ = io.Copy(io.Discard, upload)
			}()
		}
		buffers := map[*byte]bool{}
		body := readFunc(func(p []byte) (int, error) {
			n := min(int64(len(p)), b.Size()-read.Load())
			if n == 0 {
				return 0, io.EOF
			}
			buffers[&p[0]] = true
			read.Add(n)
			return int(n), nil
		})
		done := make(chan error)
		go func() { done <- client.encode(t.Context(), b, body, to) }()
		synctest.Wait()
		assert.LessOrEqual(t, read.Load(), int64(2*rs.StripeSize), "encode reads on while a data service stalls, so the body piles up in memory")
		assert.EqualValues(t, 5*rs.BlockSize, sent.Load(), "the blocks of a stripe are sent one after the other, not concurrently")
		close(resume)
		assert.NoError(t, <-done, "encode fails, although the data services accept everything")
		assert.LessOrEqual(t, len(buffers), 2, "encode takes new memory for each stripe instead of reusing it")
	})
}
