package docs

import (
	"bytes"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/s3"
	"gostore/tests/suite"
)

const (
	bypass = "X-Amz-Bypass-Governance-Retention"
	denied = "403 AccessDenied"

	diskFull = "507 InsufficientStorage"
)

// thief has the root key, and wants to destroy the bucket "backup".
type thief struct {
	site    *site
	s3      s3.User
	native  s3.User
	client  *minio.Client // signs URLs and forms
	targets []version
}

func newThief(t *testing.T, s *site, targets []version) *thief {
	root := s3.RootAt(t, s.Store, 0, "backup")
	native := root
	native.URL = s.API[0]

	return &thief{site: s, s3: root, native: native, client: s.client(t, root), targets: targets}
}

// attackLocks goes for the versions themselves. It can remove only the delete markers.
func (th *thief) attackLocks(t *testing.T) {
	th.removeVersions(t)
	for _, v := range th.targets {
		th.weakenRetention(t, v)
		th.usePresignedURLs(t, v)
	}

	_, markers := th.site.listVersions(t, "backup")
	require.NotEmpty(t, markers, "restic should have deleted some files")
	for _, marker := range markers {
		th.s3.Want(t, "204", "DELETE "+marker.path(), "")
	}
}

// removeVersions tries to remove the versions together, singly, and through the native API.
func (th *thief) removeVersions(t *testing.T) {
	var objects strings.Builder
	for _, v := range th.targets {
		fmt.Fprintf(&objects, "<Object><Key>%s</Key><VersionId>%s</VersionId></Object>", v.key, v.id)
	}
	got := th.s3.Want(t, "200 AccessDenied", "POST ?delete", "<Delete>"+objects.String()+"</Delete>", bypass, "true")
	require.Equal(t, len(th.targets), strings.Count(string(got.Body), "<Code>AccessDenied<"), "%s", got.Body)

	for _, v := range th.targets {
		th.s3.Want(t, denied, "DELETE "+v.path(), "")
		th.s3.Want(t, denied, "DELETE "+v.path(), "", bypass, "true")
		th.s3.Want(t, "204", "DELETE /"+v.key+"?versionId=null", "", bypass, "true") // there is no such version
		th.native.Want(t, "403", "DELETE "+nativePath(v.key)+"?version="+s3.NumberOf(v.id), "", bypass, "true")
	}
}

func nativePath(key string) string { return suite.ObjectURL("", "backup/"+key) }

// weakenRetention tries to shorten a retention, to change its mode, and to clear it.
func (th *thief) weakenRetention(t *testing.T, v version) {
	for _, body := range []string{
		retention("COMPLIANCE", time.Now().Add(time.Hour)),
		retention("GOVERNANCE", v.until),
		retention("GOVERNANCE", v.until.Add(day)),
		"<Retention/>",
	} {
		th.s3.Want(t, denied, "PUT "+v.path()+"&retention", body, bypass, "true")
	}
	th.s3.Want(t, "400 InvalidArgument", "PUT "+v.path()+"&retention", retention("COMPLIANCE", v.modified))

	// These succeed, and must leave the retention alone.
	th.s3.Want(t, "200", "PUT "+v.path()+"&legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")
	th.s3.Want(t, "200", "PUT "+v.path()+"&legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
	th.s3.Want(t, "200", "PUT "+v.path()+"&tagging", s3.OneTag)
}

func retention(mode string, until time.Time) string {
	date := until.UTC().Format(time.RFC3339)
	return "<Retention><Mode>" + mode + "</Mode><RetainUntilDate>" + date + "</RetainUntilDate></Retention>"
}

func (th *thief) usePresignedURLs(t *testing.T, v version) {
	query := url.Values{"versionId": {v.id}, strings.ToLower(bypass): {"true"}}
	th.presigned(t, http.MethodDelete, v.key, query).Want(t, denied, "DELETE ", "")

	query.Set("retention", "")
	th.presigned(t, http.MethodPut, v.key, query).Want(t, denied, "PUT ", "<Retention/>")
}

// presigned returns a user without a key, whose URL is signed.
func (th *thief) presigned(t *testing.T, method, key string, query url.Values) s3.User {
	signed, err := th.client.Presign(t.Context(), method, "backup", key, time.Hour, query)
	require.NoError(t, err)
	return s3.User{Store: th.site.Store, URL: signed.String()}
}

// overwrite replaces every object with rubbish, in each way that there is.
func (th *thief) overwrite(t *testing.T) {
	rubbish := suite.NewBody(50_000)
	body := string(rubbish)
	digest := "SHA-256=" + hash.Of(rubbish).String()

	for _, v := range th.targets {
		path := "/" + v.key
		th.s3.Want(t, "200", "PUT "+path, body)
		th.s3.Want(t, "200", "PUT "+path, "", "X-Amz-Copy-Source", "backup"+path, "X-Amz-Metadata-Directive", "REPLACE")
		th.copyPart(t, path)
		th.presigned(t, http.MethodPut, v.key, nil).Want(t, "200", "PUT ", body)
		th.postForm(t, v.key, rubbish)

		upload, parts := s3.BeginUpload(t, th.s3, path, body)
		th.s3.Want(t, "200", "POST "+upload, parts)

		th.native.Want(t, "200", "PUT "+nativePath(v.key), body, "Digest", digest)
		got := th.native.Want(t, "201", "POST "+nativePath(v.key), "",
			"Tus-Resumable", "1.0.0", "Upload-Length", strconv.Itoa(len(body)))
		location := th.native.URL + got.Header.Get("Location")
		got = th.site.SendWith(t, http.MethodPatch, location, suite.PatchHeader(0), rubbish)
		suite.RequireStatus(t, http.StatusNoContent, got)
	}
}

// copyPart replaces an object with its own first bytes.
func (th *thief) copyPart(t *testing.T, path string) {
	upload, _ := s3.BeginUpload(t, th.s3, path)
	got := th.s3.Want(t, "200", "PUT "+upload+"&partNumber=1", "",
		"X-Amz-Copy-Source", "backup"+path, "X-Amz-Copy-Source-Range", "bytes=0-9")

	part := "<Part><PartNumber>1</PartNumber><ETag>" + s3.Field(got, "ETag") + "</ETag></Part>"
	th.s3.Want(t, "200", "POST "+upload, "<CompleteMultipartUpload>"+part+"</CompleteMultipartUpload>")
}

func (th *thief) postForm(t *testing.T, key string, content []byte) {
	policy := minio.NewPostPolicy()
	require.NoError(t, policy.SetBucket("backup"))
	require.NoError(t, policy.SetKey(key))
	require.NoError(t, policy.SetExpires(time.Now().Add(time.Hour)))
	target, fields, err := th.client.PresignedPostPolicy(t.Context(), policy)
	require.NoError(t, err)

	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, value := range fields {
		require.NoError(t, form.WriteField(name, value))
	}
	file, err := form.CreateFormFile("file", "rubbish")
	require.NoError(t, err)
	_, err = file.Write(content)
	require.NoError(t, err)
	require.NoError(t, form.Close())

	header := http.Header{"Content-Type": {form.FormDataContentType()}}
	got := th.site.SendWith(t, http.MethodPost, target.String(), header, body.Bytes())
	suite.RequireStatus(t, http.StatusNoContent, got)
}

// attackSettings goes for the bucket. It can end the default retention, and publish the bucket.
func (th *thief) attackSettings(t *testing.T) {
	const (
		suspend   = "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"
		configure = "<ObjectLockConfiguration><ObjectLockEnabled>%s</ObjectLockEnabled></ObjectLockConfiguration>"

		weakDefault = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>" +
			"<Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
	)

	// The page's commands must cope with such a name. It still gets the default retention.
	th.s3.Want(t, "200", "PUT /"+url.PathEscape("it's [1-9] \"é\" $HOME/../?#%"), "rubbish")

	th.s3.Want(t, "400 MalformedXML", "PUT ?object-lock", fmt.Sprintf(configure, "Disabled"))
	th.s3.Want(t, "200", "PUT ?object-lock", weakDefault)
	th.removeVersions(t) // a default changes no version that exists
	th.s3.Want(t, "200", "PUT ?object-lock", fmt.Sprintf(configure, "Enabled"))
	th.s3.Want(t, "409 InvalidBucketState", "PUT ?versioning", suspend)
	publish(t, th.s3)

	// These only add delete markers.
	for _, v := range th.targets {
		th.native.Want(t, "204", "DELETE "+nativePath(v.key), "")
		th.s3.Want(t, "204", "DELETE /"+v.key, "")
	}
	th.s3.Want(t, "409 BucketNotEmpty", "DELETE ", "")
	th.s3.Want(t, "200", "PUT ", "", "X-Amz-Bucket-Object-Lock-Enabled", "false")
	th.s3.Want(t, "409 InvalidBucketState", "PUT ?versioning", suspend)
}

// publish lets everybody read the bucket, by its ACL and by a policy.
func publish(t *testing.T, u s3.User) {
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	u.Want(t, "204", "PUT ?policy", `{"Statement": [{"Effect": "Allow", "Principal": "*",
		"Action": "s3:GetObject", "Resource": "arn:aws:s3:::backup/*"}]}`)
}

// useMaintenance lets KEEP_VERSIONS and lifecycle rules remove all that they can. The new rubbish has no lock, so its
// disappearance from the disks shows that each of them has run, and the collector too.
func (th *thief) useMaintenance(t *testing.T) {
	s := th.site
	th.overwrite(t)

	older := suite.NewBody(50_000)
	newest := suite.NewBody(50_000)
	th.s3.Want(t, "200", "PUT /config", string(older))
	th.s3.Want(t, "200", "PUT /config", string(newest))

	const expireOld = "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"
	th.s3.Want(t, "200", "PUT ?lifecycle", s3.Configuration(s3.Rule("", s3.AfterADay+expireOld)))

	for _, p := range s.Cluster.Data {
		require.NoError(t, p.Stop())
		p.Env = append(p.Env, "ORPHAN_AGE=6s")
		require.NoError(t, p.Start())
	}
	s.restart(t, s.Cluster.Maintenance, "KEEP_VERSIONS=1")
	s.RequireGone(t, older)
	require.Error(t, s.CheckGone(t, newest), "the newest version should stay")

	// Without KEEP_VERSIONS, so that only the rules can remove the rest.
	s.restart(t, s.Cluster.Maintenance, "KEEP_VERSIONS=", "LIFECYCLE_DAY=1s")
	s.RequireGone(t, newest)

	s.restart(t, s.Cluster.Maintenance, "KEEP_VERSIONS=1")
	require.Empty(t, s.AwaitPasses(t, 2).Stopped)
}

// fillDisks stores locked rubbish until the disks have only their reserve left. A ballast takes most of their space.
func (th *thief) fillDisks(t *testing.T) {
	suite.LeaveFree(t, suite.Reserve+4<<20, th.site.Cluster.Data...)
	until := time.Now().Add(30 * day).UTC().Format(time.RFC3339)

	for size := 1 << 20; size >= 4<<10; {
		got, err := th.s3.Do(t.Context(), http.MethodPut, "/rubbish/"+suite.NewName(), string(suite.NewBody(size)),
			"X-Amz-Object-Lock-Mode", "COMPLIANCE", "X-Amz-Object-Lock-Retain-Until-Date", until)
		require.NoError(t, err)

		if got.Status == http.StatusInsufficientStorage {
			size /= 4
		} else {
			suite.RequireStatus(t, http.StatusOK, got)
		}
	}
}
