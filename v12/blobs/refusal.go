package blobs

import (
	"context"
	"net/http"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

// A refused upload should leave no shards, because its client will try again and again. There are
// two ways to store a blob. WriteWhole is faster, but each data service keeps its shard even if the
// others refuse theirs. A stream first asks all of them, and commits only with a quorum. So a blob
// is streamed after the quorum was missed. That is its own probe: it succeeds as soon as it can.

// expectsQuorum reports whether there is no sign that the data services will refuse a blob: no
// write has failed lately, and the heartbeats show space for each shard.
func (b *Blobs) expectsQuorum(blob rs.Blob, order placement.Order) bool {
	if b.quorumFailed.IsRaised() {
		return false
	}

	targets := planTargets(blob, order)
	for _, address := range targets {
		if address == "" {
			continue // the blob is too short to need this shard
		}

		beat := b.dataServices.Last(address)
		needed := int64(targets.ShardsOn(address)) * blob.MaxShardSize()
		if beat.Free < needed || beat.IsRetiring() {
			return false
		}
	}
	return true
}

// CheckSpace returns an error if the disks have no space for an object of size bytes. It sends no
// request while the heartbeats show enough space.
func (b *Blobs) CheckSpace(ctx context.Context, size int64) error {
	live, err := b.dataServices.Live()
	if err != nil {
		return err
	}
	if len(live) < rs.DataShards { // not a 507, after which a client would give up
		return httpd.Unavailable("%d data services are alive, need %d: try again", len(live), rs.DataShards)
	}

	const needed = 0 // so that Choose never falls back to data services without space
	notFull, err := b.dataServices.Choose(rs.NewLayout(erasure.MaxWhole).MaxShardSize(), needed)
	if err != nil {
		return err
	}

	// A large object is stored as many blobs, spread over the n data services that are not full. So
	// each of them stores about 6/n times the size of a shard.
	shardSize := rs.NewLayout(size).MaxShardSize()
	numServices := int64(max(len(notFull), rs.Shards))
	bytesPerService := shardSize / numServices * rs.Shards

	candidates, err := b.dataServices.Choose(bytesPerService, needed)
	if err != nil {
		return err
	}
	if len(candidates) >= rs.DataShards {
		return nil
	}

	// The space may have been freed since the last heartbeats.
	if b.shardClient.CountWithSpace(ctx, live, bytesPerService) >= rs.DataShards {
		return nil
	}
	return httpd.Errorf(http.StatusInsufficientStorage, "the disks have no space for %d bytes", size)
}

// checkAtEnd returns the same stripes, and then the error of check if there is one. A large body
// may take hours, and that is the last moment at which its shards can be dropped.
func checkAtEnd(stripes erasure.Stripes, check func() error) erasure.Stripes {
	return func(yield func(*rs.Stripe, error) bool) {
		for stripe, err := range stripes {
			if !yield(stripe, err) {
				return
			}
		}

		if err := check(); err != nil {
			yield(nil, err)
		}
	}
}
