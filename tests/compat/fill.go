package compat

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

const (
	pieceSize = 8 << 20 // bytes
	twoPieces = pieceSize + 1000

	tags = `<Tagging><TagSet><Tag><Key>color</Key><Value>blue</Value></Tag></TagSet></Tagging>`

	policy = `{"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
		"Resource": "arn:aws:s3:::plain/public/*"}]}`

	// No key has this prefix, so nothing expires, however old the store gets.
	lifecycle = `<LifecycleConfiguration><Rule>
		<ID>logs</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix></Filter>
		<Expiration><Days>30</Days></Expiration>
		<NoncurrentVersionExpiration>
			<NoncurrentDays>7</NoncurrentDays><NewerNoncurrentVersions>2</NewerNoncurrentVersions>
		</NoncurrentVersionExpiration>
		<AbortIncompleteMultipartUpload><DaysAfterInitiation>3</DaysAfterInitiation></AbortIncompleteMultipartUpload>
	</Rule></LifecycleConfiguration>`
)

func buckets() []string { return []string{"plain", "versioned", "suspended"} }

// fill stores every kind of object and document.
func (s store) fill() {
	s.addAccounts()
	s.addBuckets()
	s.addLockBuckets()
	s.addLocks()
	s.addLayouts()

	// A recovery begins a checkpoint, which gets the documents so far. The others go into segments.
	s.AwaitJournal(s.t)
	s.deleteMetadata()
	s.recover()

	for _, add := range []func(){s.addNative, s.addObjects, s.addMultipart, s.addVersions, s.changeLocks} {
		s.AwaitJournal(s.t)
		add()
	}
}

// specialReads returns the requests for what the lists of the buckets do not show.
func (s store) specialReads() []request {
	requests := []request{
		get(owner, "/plain/parts?attributes", "X-Amz-Object-Attributes", "ETag,Checksum,ObjectParts,ObjectSize"),
		get(owner, "/plain/parts?partNumber=2", "X-Amz-Checksum-Mode", "ENABLED"),
		get(owner, "/plain/parts", "Range", "bytes=5242000-5242900"),
		get(owner, "/objects/mixed", "Range", "bytes=524000-525000"),
		get(anonymous, "/plain/public/page"),
		get(anonymous, "/plain/described"),
		get("removed", "/"),
	}

	for _, path := range []string{
		"/", "/deleted?versions", s.openUpload(),
		"/plain/deleted", "/plain/described?tagging", "/plain/retagged?tagging",
		"/versioned/key", "/versioned/hidden", "/suspended/key",
		"/versions/native", "/objects/native", "/objects/native?version=1", "/objects/native?version=2",
		"/objects/native?version=4", "/versions/resumed", "/objects/resumed",
		"/objects/empty", "/objects/three-shards", "/objects/four-shards", "/objects/five-shards",
		"/objects/small", "/objects/small-text", "/objects/mixed",
	} {
		requests = append(requests, get(owner, path))
	}
	return requests
}

func (s store) addAccounts() {
	s.admin("account", "set", "--secret-stdin", "removed", "*")
	s.admin("account", "remove", "removed")
	s.admin("account", "set", "--secret-stdin", guest, "plain:read", "susp*")
	s.admin("account", "rotate", guest) // it signs with the older of two secrets
	s.admin("account", "set", "--secret-stdin", owner, "*:admin")
	s.awaitAccount(owner)
}

func (s store) addBuckets() {
	for _, bucket := range buckets() {
		s.must("PUT /"+bucket, nil)
	}
	s.must("PUT /plain?policy", []byte(policy))
	s.must("PUT /plain?tagging", []byte(tags))
	s.must("PUT /versioned?lifecycle", []byte(lifecycle))
	s.must("PUT /versioned?acl", nil, "X-Amz-Acl", "public-read")

	s.must("PUT /deleted", nil)
	s.must("DELETE /deleted", nil)
}

// addLayouts stores a blob for each number of shards, and with raw and compressed stripes.
func (s store) addLayouts() {
	for name, body := range map[string][]byte{
		"empty":        nil,
		"three-shards": suite.NewText(3000),
		"four-shards":  suite.NewBody(4097),
		"five-shards":  suite.NewText(12000),
		"small":        suite.NewBody(16385),
		"small-text":   suite.NewText(40000),
		"mixed":        slices.Concat(rawStripe(), repetitive(suite.Stripe), suite.NewBody(1001)),
	} {
		s.putNative(name, body)
		require.Equal(s.t, digest(body), digest(s.must("GET /objects/"+name, nil).Body))
	}
}

// rawStripe returns a stripe that the store does not compress, but that is small in disks.zip. It is
// random only where the encoder takes its samples.
func rawStripe() []byte {
	stripe := make([]byte, suite.Stripe)
	for block := range slices.Chunk(stripe, suite.Stripe/suite.DataShards) {
		copy(block, suite.NewBody(4096))
	}
	return stripe
}

// repetitive returns n bytes that take almost no space.
func repetitive(n int) []byte {
	text := suite.NewText(301)
	return bytes.Repeat(text, n/len(text)+1)[:n]
}

// addNative stores versions, a delete marker and a tombstone, and a resumable upload of two pieces.
func (s store) addNative() {
	s.putNative("native", []byte("first"), "Content-Type", "text/plain", "X-Object-Meta-Author", "Zoë")
	s.must("DELETE /objects/native", nil)
	s.putNative("native", []byte("third"))
	s.putNative("native", []byte("removed"))
	s.must("DELETE /objects/native?version=4", nil)
	s.putNative("plain%2Fnative", []byte("first"))

	body := repetitive(twoPieces)
	begun := s.must("POST /objects/resumed", nil,
		"Tus-Resumable", "1.0.0", "Upload-Length", strconv.Itoa(len(body)), "Upload-Metadata", "color Ymx1ZQ==")
	s.patch(begun.Header.Get("Location"), 0, body)
}

// addObjects stores what S3 can store with one request. Most objects share one blob.
func (s store) addObjects() {
	body := []byte("hello, world\n")

	longest := strings.Repeat("k", 1024)
	for _, key := range []string{"public/page", "folder/", "照片/🐈 a+b%?#&<_1", longest, "deleted", "replaced"} {
		s.must("PUT /plain/"+s3utils.EncodePath(key), body)
	}
	s.must("DELETE /plain/deleted", nil)
	s.must("PUT /plain/replaced", nil)
	s.must("PUT /plain/pieces", repetitive(twoPieces))

	s.must("PUT /plain/described", body,
		"Content-Type", "text/plain",
		"Content-Encoding", "identity",
		"Content-Language", "en",
		"Content-Disposition", "attachment",
		"Cache-Control", "max-age=60",
		"Expires", "Tue, 01 Jan 2030 00:00:00 GMT",
		"X-Amz-Meta-Author", "Zoë",
		"X-Amz-Tagging", "a=1&b=2")
	s.must("PUT /plain/copy", nil, "X-Amz-Copy-Source", "plain/described")
	s.must("PUT /plain/retagged", body, "X-Amz-Tagging", "color=red")
	s.must("PUT /plain/retagged?tagging", []byte(tags))

	for _, kind := range []minio.ChecksumType{minio.ChecksumCRC32, minio.ChecksumCRC64NVME, minio.ChecksumSHA256} {
		s.must("PUT /plain/"+kind.String(), body, kind.Key(), kind.ChecksumBytes(body).Encoded())
	}
}

// addMultipart stores uploads with and without checksums, a copy, and an aborted and an open upload.
func (s store) addMultipart() {
	upload := s.beginUpload("/plain/parts", "X-Amz-Checksum-Algorithm", "SHA256")
	first := s.putPart(upload, 1, repetitive(5<<20))
	second := s.putPart(upload, 2, suite.NewText(1000))
	s.complete(upload, first+second)
	s.must("PUT /plain/copy-of-parts", nil, "X-Amz-Copy-Source", "plain/parts")

	upload = s.beginUpload("/plain/copied-part")
	copied := s.must("PUT "+upload+"&partNumber=1", nil,
		"X-Amz-Copy-Source", "plain/pieces", "X-Amz-Copy-Source-Range", "bytes=100-199")
	etag := xmlFacts(s.t, copied.Body)[".ETag"]
	s.complete(upload, "<Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part>")

	s.must("DELETE "+s.beginUpload("/plain/aborted"), nil)
	s.must("PUT "+s.beginUpload("/plain/open")+"&partNumber=1", []byte("the only part"))
}

// beginUpload returns the path and the query of a new multipart upload.
func (s store) beginUpload(path string, header ...string) string {
	got := s.must("POST "+path+"?uploads", nil, header...)
	return path + "?uploadId=" + xmlFacts(s.t, got.Body)[".UploadId"]
}

// addVersions stores null, numbered and removed versions, and a delete marker.
func (s store) addVersions() {
	s.must("PUT /versioned/key", []byte("first"))
	s.setVersioning("versioned", "Enabled")
	removed := s.must("PUT /versioned/key", []byte("removed"))
	s.must("PUT /versioned/key", []byte("third"))
	s.must("DELETE /versioned/key?versionId="+removed.Header.Get("X-Amz-Version-Id"), nil)
	s.must("PUT /versioned/hidden", []byte("first"))
	s.must("DELETE /versioned/hidden", nil)

	s.setVersioning("suspended", "Enabled")
	s.must("PUT /suspended/key", []byte("first"))
	s.setVersioning("suspended", "Suspended")
	s.must("PUT /suspended/key", []byte("removed"))
	s.must("PUT /suspended/key", []byte("third"))
}

func (s store) setVersioning(bucket, status string) {
	body := "<VersioningConfiguration><Status>" + status + "</Status></VersioningConfiguration>"
	s.must("PUT /"+bucket+"?versioning", []byte(body))
}
