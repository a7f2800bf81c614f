package app

import (
	"context"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// countMultipart adds the open multipart uploads. Those of a deleted bucket take space until they
// expire, and count under noBucket.
func (u storeUsage) countMultipart(ctx context.Context, store *buckets.Store, all map[string]buckets.Bucket) error {
	bucketByPrefix := map[string]string{}
	for name, bucket := range all {
		bucketByPrefix[buckets.UploadsOf(name, bucket)] = name
	}

	usageByUpload := map[string]*bucketUsage{}
	for upload, err := range store.Versions(ctx, buckets.UploadsPrefix, &es.Position{}) {
		if err != nil {
			return err
		}

		prefix, _, id := buckets.SplitUploadName(upload.Name)
		usage := u[bucketByPrefix[prefix]]
		usage.Uploads++
		usageByUpload[id] = usage
	}

	for part, err := range store.Versions(ctx, buckets.PartsPrefix, &es.Position{}) {
		if err != nil {
			return err
		}

		if usage, isOpen := usageByUpload[buckets.UploadIDOfPart(part.Name)]; isOpen {
			usage.UploadBytes += uint64(part.Size)
		}
	}
	return nil
}

// countResumable adds the open tus uploads, and the PUTs that are being stored in pieces.
func (u storeUsage) countResumable(ctx context.Context, uploads es.Uploads) error {
	if err := uploads.Refresh(ctx); err != nil {
		return err
	}

	var last es.Record // the records of an upload arrive from its last one back to its first
	return uploads.EachRecord(ctx, func(records []es.Record) error {
		for _, record := range records {
			if record.Upload != last.Upload {
				last = record
			}
			if record.Number == 0 && record.Object != nil {
				u.addResumable(record.Object.Name, last)
			}
		}
		return nil
	})
}

// addResumable counts an upload of the named object, if its last record shows that it is open.
func (u storeUsage) addResumable(name string, last es.Record) {
	isOpen := last.Number == 0 || last.Piece != nil
	isPart := strings.HasPrefix(name, buckets.PartsPrefix) // its multipart upload has been counted
	if !isOpen || isPart {
		return
	}

	usage := u.of(name)
	usage.Uploads++
	if last.Piece != nil {
		usage.UploadBytes += uint64(last.Offset + last.Blob.Size)
	}
}
