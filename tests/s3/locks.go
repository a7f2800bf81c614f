package s3

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

func lockTests() []suite.Test {
	return []suite.Test{
		{Name: "S3LockedVersionStays", Run: s3LockedVersionStays},
		{Name: "S3LockIsExtended", Run: s3LockIsExtended},
		{Name: "S3LockDates", Run: s3LockDates},
		{Name: "S3WrongRoots", Run: s3WrongRoots},
		{Name: "S3LockEnds", Run: s3LockEnds},
		{Name: "S3LockOfNullVersion", Run: s3LockOfNullVersion},
		{Name: "S3LockThroughLinks", Run: s3LockThroughLinks},
		{Name: "S3LockThroughForms", Run: s3LockThroughForms},
		{Name: "S3LockIsNotPublic", Run: s3LockIsNotPublic},
		{Name: "S3DeletionsAreCounted", Run: s3DeletionsAreCounted},
		{Name: "S3RefusalsAreLogged", Run: s3RefusalsAreLogged},
		{Name: "S3ComplianceIsLimited", Run: s3ComplianceIsLimited, Needs: suite.OwnStore | suite.Simulated},
	}
}

const (
	modeHeader   = "X-Amz-Object-Lock-Mode"
	untilHeader  = "X-Amz-Object-Lock-Retain-Until-Date"
	holdHeader   = "X-Amz-Object-Lock-Legal-Hold"
	bypassHeader = "X-Amz-Bypass-Governance-Retention"

	governance = "GOVERNANCE"
	compliance = "COMPLIANCE"

	endHold      = "<LegalHold><Status>OFF</Status></LegalHold>"
	accessDenied = "403 AccessDenied"

	dateFormat = "2006-01-02T15:04:05.000Z" // the only one that minio-java reads in a header
)

// retention is the mode and the date of a lock, as S3 writes them. The zero value is none.
type retention struct{ mode, until string }

// forDays returns a retention that ends in some days.
func forDays(mode string, days int) retention {
	return retention{mode, time.Now().UTC().AddDate(0, 0, days).Format(dateFormat)}
}

// headers returns the names and values that ask for the retention, after more.
func (r retention) headers(more ...string) []string {
	return append(more, modeHeader, r.mode, untilHeader, r.until)
}

// xml returns the body of PUT ?retention.
func (r retention) xml() string {
	return fmt.Sprintf("<Retention><Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>", r.mode, r.until)
}

// retentionOf returns the retention of a version, such as "/key" or "/key?versionId=1-a".
func (u User) retentionOf(t *testing.T, path string) retention {
	t.Helper()

	header := u.Want(t, "200", "HEAD "+path, "").Header
	return retention{header.Get(modeHeader), header.Get(untilHeader)}
}

// newLockingBucket is NewBucket with object lock.
func newLockingBucket(t *testing.T, s *suite.Store) *Bucket {
	b := NewBucket(t, s)
	b.Name += "-locking"

	options := minio.MakeBucketOptions{ObjectLocking: true}
	require.NoError(t, b.Clients[0].MakeBucket(t.Context(), b.Name, options))
	return b
}

// nativeUser returns the owner for the native API. Its paths are those of the bucket's keys.
func (b *Bucket) nativeUser(t *testing.T) User {
	u := b.Owner(t, 0)
	u.URL = b.store.API[0] + "/objects/" + b.Name + "%2F"
	return u
}

// s3LockedVersionStays lets the root key try every way to remove a version, through the other API service.
// If one of them works, a thief can delete a backup.
func s3LockedVersionStays(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	owner := b.Owner(t, 1)
	thief := b.Owner(t, 0)
	locked := forDays(compliance, 2)
	id := IDOf(owner.Want(t, "200", "PUT /key", "backup", locked.headers()...))
	version := "/key?versionId=" + id

	for _, weaker := range []string{"<Retention/>", forDays(compliance, 1).xml(), forDays(governance, 3).xml()} {
		thief.Want(t, accessDenied, "PUT "+version+"&retention", weaker, bypassHeader, "true")
	}
	thief.Want(t, accessDenied, "DELETE "+version, "", bypassHeader, "true")
	b.nativeUser(t).Want(t, "403", "DELETE key?version="+NumberOf(id), "")
	thief.Want(t, "409 InvalidBucketState", "PUT ?versioning",
		"<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")

	for _, quiet := range []string{"true", "false"} {
		free := IDOf(thief.Want(t, "200", "PUT /key", "rubbish"))
		body := fmt.Sprintf("<Delete><Quiet>%s</Quiet>%s%s</Delete>", quiet, versionXML(id), versionXML(free))

		got := thief.Want(t, "200 AccessDenied", "POST ?delete", body, bypassHeader, "true")
		require.Contains(t, string(got.Body), "<Error><Key>key</Key><VersionId>"+id+"</VersionId>")
		thief.Want(t, "404", "HEAD /key?versionId="+free, "")
	}

	// These only add a delete marker.
	thief.Want(t, "204", "DELETE /key", "")
	owner.Want(t, "200", "PUT /key", "newer")
	b.nativeUser(t).Want(t, "204", "DELETE key", "")
	thief.Want(t, "409 BucketNotEmpty", "DELETE ", "")

	require.Equal(t, "backup", string(owner.Want(t, "200", "GET "+version, "").Body))
	require.Equal(t, locked, owner.retentionOf(t, version))
}

// versionXML names a version of the object "key" in the body of DeleteObjects.
func versionXML(id string) string {
	return "<Object><Key>key</Key><VersionId>" + id + "</VersionId></Object>"
}

// s3LockIsExtended changes the locks of versions under a delete marker. Backup programs find a version by
// its ID, its time and its place in the list, so none of these may change.
func s3LockIsExtended(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	other := b.Owner(t, 1)

	bodies := map[string]string{} // by version ID
	for _, size := range []int{0, 100, suite.MaxPiece + 1} {
		body := string(suite.NewBody(size))
		added := u.Want(t, "200", "PUT /key", body, forDays(compliance, 1).headers("X-Amz-Meta-A", "b")...)
		bodies[IDOf(added)] = body
	}
	s.Put(t, b.Name+"/key", []byte("native"))
	bodies[IDOf(u.Want(t, "200", "HEAD /key", ""))] = "native"

	u.Want(t, "204", "DELETE /key", "")
	listing := string(u.Want(t, "200", "GET ?versions", "").Body)
	awaitNextSecond(t)

	longer := forDays(compliance, 2)
	for id, body := range bodies {
		version := "/key?versionId=" + id
		before := u.Want(t, "200", "HEAD "+version, "").Header

		require.Equal(t, id, IDOf(other.Want(t, "200", "PUT "+version+"&retention", longer.xml())))
		other.Want(t, "200", "PUT "+version+"&legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")
		other.Want(t, "200", "PUT "+version+"&tagging", "<Tagging><TagSet/></Tagging>")

		after := u.Want(t, "200", "GET "+version, "")
		require.True(t, body == string(after.Body), "the %d bytes have changed", len(body))
		for _, name := range []string{"X-Amz-Version-Id", "ETag", "Last-Modified", "X-Amz-Meta-A"} {
			require.Equal(t, before.Get(name), after.Header.Get(name), name)
		}
		require.Equal(t, "ON", after.Header.Get(holdHeader))
		require.Equal(t, longer, u.retentionOf(t, version))
	}

	require.Equal(t, listing, string(u.Want(t, "200", "GET ?versions", "").Body))
}

// s3LockDates reads dates with any number of decimals, and sends them back. If a response has more or
// fewer than three, some SDKs cannot even stat the object.
func s3LockDates(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	second := time.Now().UTC().AddDate(0, 0, 1).Format("2006-01-02T15:04:05")

	for sent, want := range map[string]string{"Z": ".000Z", ".120Z": ".120Z", ".123456789Z": ".124Z"} {
		u.Want(t, "200", "PUT /key", "body", retention{compliance, second + sent}.headers()...)

		read := u.retentionOf(t, "/key")
		require.Equal(t, second+want, read.until)
		require.Equal(t, read.until, u.Want(t, "200", "GET /key", "").Header.Get(untilHeader))
		require.Equal(t, read.until, Field(u.Want(t, "200", "GET /key?retention", ""), "RetainUntilDate"))
		require.Equal(t, read.until, b.nativeUser(t).Want(t, "200", "GET key", "").Header.Get(untilHeader))

		u.Want(t, "200", "PUT /key?retention", read.xml())
		require.Equal(t, read, u.retentionOf(t, "/key"))
	}
}

// s3WrongRoots sends every kind of XML body with the right content in another root. Such a document may be
// meant for another operation.
func s3WrongRoots(t *testing.T, s *suite.Store) {
	const tags = "<TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet>"

	u := newLockingBucket(t, s).Owner(t, 0)
	id := IDOf(u.Want(t, "200", "PUT /key", "body"))
	upload, completion := BeginUpload(t, u, "/key", "part")
	part := regexp.MustCompile("<Part>.*</Part>").FindString(completion)

	for request, content := range map[string]string{
		"PUT ":                "<LocationConstraint>eu</LocationConstraint>",
		"PUT ?versioning":     "<Status>Enabled</Status>",
		"PUT ?tagging":        tags,
		"PUT ?lifecycle":      "<Rule><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>",
		"PUT ?object-lock":    "<ObjectLockEnabled>Enabled</ObjectLockEnabled>",
		"PUT /key?tagging":    tags,
		"PUT /key?retention":  "",
		"PUT /key?legal-hold": "<Status>ON</Status>",
		"POST ?delete":        "<Object><Key>key</Key></Object>",
		"POST " + upload:      part,
	} {
		got := u.Want(t, "400 MalformedXML", request, "<Other>"+content+"</Other>")
		require.Contains(t, Field(got, "Message"), "the root element must be", request)
	}

	tagged := u.newForm(`, ["starts-with", "$tagging", ""]`).with("tagging", "<Other>"+tags+"</Other>")
	u.post(t, "400 MalformedXML", tagged.encode("body"))
	require.Equal(t, id, IDOf(u.Want(t, "200", "HEAD /key", "")))

	u.Want(t, "200", "POST "+upload, strings.ReplaceAll(completion, "Complete", "Completed")) // as some SDKs do
}

// s3LockEnds tries to remove versions until their date has come, through both APIs. If that never works, the
// disks fill up.
func s3LockEnds(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	id, end := u.putBrieflyLocked(t, "/s3")
	nativeID, nativeEnd := u.putBrieflyLocked(t, "/native")

	awaitRemoval(t, b.Owner(t, 1), "/s3?versionId="+id, end)
	awaitRemoval(t, b.nativeUser(t), "native?version="+NumberOf(nativeID), nativeEnd)
	require.Empty(t, Field(u.Want(t, "200", "GET ?versions", ""), "Key"))
}

// putBrieflyLocked stores a version with COMPLIANCE for a second. On a busy machine that date may pass before
// the request arrives, so it tries again with longer times.
func (u User) putBrieflyLocked(t *testing.T, path string) (id string, end time.Time) {
	for period := time.Second; period < time.Minute; period *= 2 {
		end = time.Now().Add(period)
		brief := retention{compliance, end.UTC().Format(time.RFC3339Nano)}

		got, err := u.Do(t.Context(), http.MethodPut, path, "body", brief.headers()...)
		require.NoError(t, err)
		if got.Status == http.StatusOK {
			return IDOf(got), end
		}
		require.Equal(t, "400 InvalidArgument", outcome(got))
	}

	require.FailNow(t, "the store refuses every date")
	return "", end
}

// awaitRemoval repeats a DELETE until it succeeds. It must get a 403 before the end of the lock.
func awaitRemoval(t *testing.T, u User, path string, end time.Time) {
	suite.Eventually(t, time.Minute, func() error {
		got, err := u.Do(t.Context(), http.MethodDelete, path, "")
		require.NoError(t, err)
		if got.Status == http.StatusForbidden {
			return fmt.Errorf("it is still locked: %s", got.Body)
		}

		require.Less(t, got.Status, http.StatusMultipleChoices, "%s", got.Body)
		require.False(t, time.Now().Before(end), "the version was removed before its date")
		return nil
	})
}

// s3LockOfNullVersion follows the advice for an object that is older than the bucket's versioning.
func s3LockOfNullVersion(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "old")
	require.NoError(t, b.Clients[1].EnableVersioning(t.Context(), b.Name))
	b.Owner(t, 1).setDefault(t, "200", "", 0)

	locked := forDays(compliance, 1)
	got := u.Want(t, "400 InvalidRequest", "PUT /key?retention", locked.xml())
	require.Contains(t, Field(got, "Message"), "copy it to its own key, with the source BUCKET/KEY?versionId=null")

	id := IDOf(u.Want(t, "200", "PUT /key", "", "X-Amz-Copy-Source", b.Name+"/key?versionId=null"))
	u.Want(t, "200", "PUT /key?retention", locked.xml())
	u.Want(t, "204", "DELETE /key?versionId=null", "")
	u.Want(t, accessDenied, "DELETE /key?versionId="+id, "")
	b.RequireBody(t, "key", "old")
}

// s3LockThroughLinks adds to URLs that the root key has presigned. If that works, whoever gets a link can lock
// rubbish, escape the default, or end a lock.
func s3LockThroughLinks(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	locked := forDays(governance, 1)
	id := IDOf(u.Want(t, "200", "PUT /key", "body", locked.headers(holdHeader, "ON")...))
	unheld := IDOf(u.Want(t, "200", "PUT /key", "body", locked.headers()...))

	presignV4 := func(method string, query url.Values) string {
		link, err := b.Clients[1].Presign(t.Context(), method, b.Name, "key", time.Hour, query)
		require.NoError(t, err)
		return link.String()
	}

	for _, presign := range []func(string, url.Values) string{presignV4, u.presignV2} {
		upload := presign(http.MethodPut, nil)
		requireForbidden(t, s, "PUT "+upload, "rubbish", forDays(compliance, 1000).headers()...)
		requireForbidden(t, s, "PUT "+upload+"&x-amz-object-lock-legal-hold=ON", "rubbish")

		change := presign(http.MethodPut, url.Values{"versionId": {id}})
		requireForbidden(t, s, "PUT "+change+"&legal-hold", endHold)
		requireForbidden(t, s, "PUT "+change+"&retention", forDays(governance, 1000).xml())

		removal := presign(http.MethodDelete, url.Values{"versionId": {unheld}})
		requireForbidden(t, s, "DELETE "+removal, "", bypassHeader, "true")
		requireForbidden(t, s, "DELETE "+removal+"&x-amz-bypass-governance-retention=true", "")
	}

	// The body of this one is not signed, so it could say anything.
	holding := presignV4(http.MethodPut, url.Values{"versionId": {id}, "legal-hold": {""}})
	requireForbidden(t, s, "PUT "+holding, endHold)

	require.Equal(t, unheld, IDOf(u.Want(t, "200", "HEAD /key", "")))
	require.Equal(t, locked, u.retentionOf(t, "/key?versionId="+id))
	require.Equal(t, "ON", Field(u.Want(t, "200", "GET /key?legal-hold&versionId="+id, ""), "Status"))

	// What is signed works.
	signed := forDays(compliance, 2)
	query := url.Values{strings.ToLower(modeHeader): {signed.mode}, strings.ToLower(untilHeader): {signed.until}}
	got := s.Send(t, http.MethodPut, presignV4(http.MethodPut, query), []byte("body"))
	suite.RequireStatus(t, http.StatusOK, got)
	require.Equal(t, signed, u.retentionOf(t, "/key"))
	suite.RequireStatus(t, http.StatusOK, s.Send(t, http.MethodPut, u.presignV2(http.MethodPut, nil), []byte("body")))
}

// requireForbidden sends a request such as "PUT URL" without signing it. header has names and values in turn.
func requireForbidden(t *testing.T, s *suite.Store, request, body string, header ...string) {
	t.Helper()

	sent := http.Header{}
	for field := range slices.Chunk(header, 2) {
		sent.Set(field[0], field[1])
	}

	method, link, _ := strings.Cut(request, " ")
	suite.RequireStatus(t, http.StatusForbidden, s.SendWith(t, method, link, sent, []byte(body)), request)
}

// presignV2 returns a URL of the object "key" with Signature Version 2. The query may have a versionId.
func (u User) presignV2(method string, query url.Values) string {
	path := "/key"
	if query.Has("versionId") {
		path += "?versionId=" + query.Get("versionId")
	}
	bucket := u.URL[strings.LastIndex(u.URL, "/"):]
	expires := strconv.FormatInt(time.Now().Add(time.Hour).Unix(), 10)

	sum := hmac.New(sha1.New, []byte(u.Secret))
	sum.Write([]byte(method + "\n\n\n" + expires + "\n" + bucket + path))

	signed := url.Values{"AWSAccessKeyId": {u.Key}, "Expires": {expires}, "versionId": query["versionId"]}
	signed.Set("Signature", base64.StdEncoding.EncodeToString(sum.Sum(nil)))
	return u.URL + "/key?" + signed.Encode()
}

// s3LockThroughForms checks that a form sets only the lock that its policy names.
func s3LockThroughForms(t *testing.T, s *suite.Store) {
	u := newLockingBucket(t, s).Owner(t, 0)
	signed := forDays(compliance, 1)
	longer := forDays(compliance, 1000)

	plain := u.newForm("")
	u.post(t, accessDenied, plain.with(modeHeader, longer.mode).with(untilHeader, longer.until).encode("body"))
	u.post(t, accessDenied, plain.with(holdHeader, "ON").encode("body"))

	got := u.post(t, "204", plain.encode("body"), longer.headers(holdHeader, "ON")...)
	u.Want(t, "204", "DELETE /in/file?versionId="+IDOf(got), "") // the headers of a form are ignored

	conditions := fmt.Sprintf(", {%q: %q}, {%q: %q}", modeHeader, signed.mode, untilHeader, signed.until)
	locking := u.newForm(conditions).with(modeHeader, signed.mode)
	u.post(t, accessDenied, locking.with(untilHeader, longer.until).encode("body"))
	u.post(t, "204", locking.with(untilHeader, signed.until).encode("body"))
	require.Equal(t, signed, u.retentionOf(t, "/in/file"))
}

// s3LockIsNotPublic reads a locked object of a public bucket. Strangers must not see a legal hold.
func s3LockIsNotPublic(t *testing.T, s *suite.Store) {
	u := newLockingBucket(t, s).Owner(t, 0)
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	u.Want(t, "200", "PUT /key", "body", forDays(governance, 1).headers(holdHeader, "ON")...)

	nobody := User{Store: s, URL: u.URL}
	for name := range nobody.Want(t, "200", "GET /key", "").Header {
		require.NotContains(t, name, "Object-Lock")
	}
}

// s3DeletionsAreCounted checks the log line by which an operator finds the time of a mass deletion.
func s3DeletionsAreCounted(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	objects := strings.Repeat("<Object><Key>key</Key></Object>", 3)
	b.Owner(t, 0).Want(t, "200", "POST ?delete", "<Delete>"+objects+"</Delete>")

	suite.AwaitLine(t, s.Cluster.API[0].LogFile(), b.Name+`.* keys=3 request_id=`)
}

// s3RefusalsAreLogged sends requests that get a 200, but do not have their effect. A client may ignore the
// details, so the log must have them, in a line of limited length.
func s3RefusalsAreLogged(t *testing.T, s *suite.Store) {
	b := newLockingBucket(t, s)
	u := b.Owner(t, 0)
	log := s.Cluster.API[0].LogFile()
	locked := versionXML(IDOf(u.Want(t, "200", "PUT /key", "body", forDays(compliance, 1).headers()...)))
	free := versionXML(IDOf(u.Want(t, "200", "PUT /key", "body")))
	keyless := strings.Repeat("<Object><Key/></Object>", 997)

	u.Want(t, "200 AccessDenied", "POST ?delete", "<Delete><Quiet>true</Quiet>"+locked+locked+free+keyless+"</Delete>")
	suite.AwaitLine(t, log, b.Name+`.* status=200 .* keys=1000 refused=999 `+
		`reasons="2 AccessDenied: the version is locked with COMPLIANCE [^;]*; 997 InvalidArgument: the key is empty" `)

	longID := strings.Repeat("a", 10_000)
	u.Want(t, "200 NoSuchVersion", "POST ?delete", "<Delete>"+versionXML("1-"+longID)+"</Delete>")
	suite.AwaitLine(t, log, b.Name+`.* keys=1 refused=1 reasons="1 NoSuchVersion: .{1,400}" request_id=`)

	u.Want(t, "200", "PUT ", "")
	suite.AwaitLine(t, log, `method=PUT path=/`+b.Name+` status=200 .* existed=true `)
}

// s3ComplianceIsLimited lowers MAX_COMPLIANCE_DAYS. New locks must keep to it, but no lock may get shorter,
// and backups into a bucket with a longer default must go on.
func s3ComplianceIsLimited(t *testing.T, s *suite.Store) {
	const tenYears = 3653 // days

	s = s.Quiet(t)
	u := newLockingBucket(t, s).Owner(t, 0)
	longest := forDays(compliance, tenYears)
	u.Want(t, "400 InvalidArgument", "PUT /key", "body", forDays(compliance, tenYears+1).headers()...)
	version := "/key?versionId=" + IDOf(u.Want(t, "200", "PUT /key", "body", longest.headers()...))
	u.setDefault(t, "200", compliance, 100)

	restartFirstAPI(t, s, "MAX_COMPLIANCE_DAYS=30")
	got := u.Want(t, "400 InvalidArgument", "PUT /key", "body", forDays(compliance, 31).headers()...)
	require.Contains(t, Field(got, "Message"), "MAX_COMPLIANCE_DAYS")
	u.setDefault(t, "400 InvalidRetentionPeriod", compliance, 31)
	u.Want(t, "200", "PUT /key", "body", forDays(compliance, 30).headers()...)
	u.Want(t, "200", "PUT /key", "body", forDays(governance, 31).headers()...)

	u.Want(t, accessDenied, "PUT "+version+"&retention", forDays(compliance, 30).xml(), bypassHeader, "true")
	require.Equal(t, longest, u.retentionOf(t, version))

	began := time.Now()
	u.Want(t, "200", "PUT /key", "body")
	u.requireDefault(t, "/key", compliance, 100, began)

	if !suite.IsServer() { // it has no second API service
		requireAPIRefuses(t, s, "MAX_COMPLIANCE_DAYS=0", "MAX_COMPLIANCE_DAYS")
	}
}
