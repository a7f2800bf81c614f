package es

import (
	"context"
	"errors"
	"math"

	"gostore/chapter12/internal/failedwrite"
)

// An upload stores its shards first, and its document afterwards. If Elasticsearch refuses the
// document, the shards stay as orphans. So a client flags an index after a failed request, or if
// the index has a block. While it is flagged, an upload begins with a probe: a write that must
// conflict. It passes the same checks as a real write, but changes nothing.
//
// Each API service learns by itself. So the uploads that reveal a fault still leave shards, and so
// does a fault that lets the probe pass, but not the write.

// CheckWritable returns an error if a version of the named object cannot be added now. It sends no
// request unless the index is flagged.
func (c *Client) CheckWritable(ctx context.Context, name string) error {
	if !c.versionsFailed.IsRaised() {
		return nil
	}

	err := c.probeNextVersion(ctx, name)
	noteProbe(ctx, &c.versionsFailed, err)
	return err
}

// probeNextVersion takes the steps of Add, but ends with a probe. It uses the ID of the next
// version, because only one shard (a part) of the index may be unavailable.
func (c *Client) probeNextVersion(ctx context.Context, name string) error {
	// Even a probe would create a missing index: see AddFirst.
	if err := c.RecentlyReady(ctx); err != nil {
		return err
	}

	// The first version of a name needs no other shard, but Latest reads several IDs.
	if !c.highestNumbers.Contains(name) {
		_, err := c.VersionOrTombstone(ctx, name, 1)
		if errors.Is(err, ErrNotFound) {
			return c.probeWrite(ctx, c.index, versionID(name, 1))
		}
	}

	latest, err := c.Latest(ctx, name)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}

	return c.probeWrite(ctx, c.index, versionID(name, latest.Version+1))
}

// CheckWritable returns an error if records cannot be added now. It sends no request unless their
// index is flagged.
func (u Uploads) CheckWritable(ctx context.Context) error {
	if !u.client.recordsFailed.IsRaised() {
		return nil
	}

	err := u.probeRecord(ctx)
	noteProbe(ctx, &u.client.recordsFailed, err)
	return err
}

func (u Uploads) probeRecord(ctx context.Context) error {
	if err := u.openIndex(ctx); err != nil { // even a probe would create a missing index
		return err
	}
	return u.client.probeWrite(ctx, u.client.uploadsIndex(), "probe")
}

// probeWrite returns nil if Elasticsearch would accept a write of this document. It asks to replace
// the document only if that has a primary term which no index ever reaches.
func (c *Client) probeWrite(ctx context.Context, index, id string) error {
	request := c.es.Index().Index(index).Id(id).BodyString("{}")
	request.IfSeqNo(0).IfPrimaryTerm(math.MaxInt64)

	_, err := request.Do(ctx)
	err = convertError("create "+id, err)
	if errors.Is(err, ErrExists) {
		return nil
	}
	return err
}

// noteProbe records the result of a probe.
func noteProbe(ctx context.Context, flag *failedwrite.Flag, err error) {
	if err == nil {
		flag.Settle()
		return
	}
	noteFailure(ctx, flag, err)
}

// noteFailure raises a flag, unless err is nil, is a normal answer, or the caller has given up.
func noteFailure(ctx context.Context, flag *failedwrite.Flag, err error) {
	isAnswer := err == nil || errors.Is(err, ErrExists) || errors.Is(err, ErrNotFound)
	isCanceled := errors.Is(ctx.Err(), context.Canceled)
	if !isAnswer && !isCanceled {
		flag.Raise()
	}
}

// hasBlock reports whether a setting restricts the index. Elasticsearch adds one when its disk is
// nearly full.
func (info indexInfo) hasBlock() bool {
	for _, value := range info.Settings.Index.Blocks {
		if value == "true" {
			return true
		}
	}
	return false
}
