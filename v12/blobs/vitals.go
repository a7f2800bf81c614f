package blobs

import (
	"context"
	"net/http"

	"gostore/chapter12/blobs/erasure"
	"gostore/chapter12/cluster/placement"
	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

// reportWrite tells maintenance if a blob was stored less safely than promised. ctx is that of the
// client's request.
func (b *Blobs) reportWrite(ctx context.Context, blob rs.Blob, stored placement.Locations, order placement.Order) {
	b.reporter.NoteWrite(true)
	b.quorumFailed.Settle()

	isSpread := stored.NumNodes() == blob.StoredShards()
	dependsOnOneDomain := order.ExceedsDomainLimit(stored) && b.dataServices.Map().HasDomains()
	if isSpread && !dependsOnOneDomain {
		return
	}

	// Wait for the end of the request. Nothing refers to the blob yet, so a count that began now
	// would skip it.
	context.AfterFunc(ctx, b.reporter.CountDegradedWrite)
}

// reportFailedWrite tells maintenance that the data services have refused a blob. It ignores other
// errors, such as a wrong hash or a client that has left.
func (b *Blobs) reportFailedWrite(ctx context.Context, err error) {
	status := httpd.AsError(err).Status
	isRefused := status == http.StatusServiceUnavailable || status == http.StatusInsufficientStorage

	if isRefused && ctx.Err() == nil {
		b.reporter.NoteWrite(false)
		b.quorumFailed.Raise()
	}
}

// reportRead tells maintenance if a read has failed.
func (b *Blobs) reportRead(decoder *erasure.Reader) {
	if !decoder.Failed() {
		return
	}
	b.reporter.CountFailedRead()

	if !decoder.IsGuessing() { // otherwise the locate has failed, which says nothing about the blob
		b.reporter.AddSuspect(decoder.Hash())
	}
}
