package s3

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

func policyTests() []suite.Test {
	return []suite.Test{
		{Name: "S3PublicFiles", Run: s3PublicFiles},
		{Name: "S3OtherPolicies", Run: s3OtherPolicies},
		{Name: "S3BackupKey", Run: s3BackupKey},
		{Name: "S3TwoSecrets", Run: s3TwoSecrets},
		{Name: "S3PublicBucket", Run: s3PublicBucket, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3PublicObjectACLs", Run: s3PublicObjectACLs},
		{Name: "S3PublishedInMidPut", Run: s3PublishedInMidPut},
		{Name: "S3PublicHosts", Run: s3PublicHosts, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3NoPolicyOrRules", Run: s3NoPolicyOrRules},
		{Name: "S3PolicyIsUTF8", Run: s3PolicyIsUTF8},
		{Name: "S3SlowReaders", Run: s3SlowReaders, Needs: suite.OwnStore},
		{Name: "S3IdleBodies", Run: s3IdleBodies, Needs: suite.OwnStore},
		{Name: "S3Viewers", Run: s3Viewers, Needs: suite.Alone | suite.OwnStore},
	}
}

// faultTests disturb the way from the client to Elasticsearch.
func faultTests() []suite.Test {
	return []suite.Test{
		{Name: "S3BodyPauses", Run: s3BodyPauses, Needs: suite.Exclusive | suite.Simulated},
		{Name: "S3BehindProxy", Run: s3BehindProxy},
		{Name: "S3LostResponse", Run: s3LostResponse, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3RepeatedWrite", Run: s3RepeatedWrite, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3RestartWithoutMetadata", Run: s3RestartWithoutMetadata, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3Unacknowledged", Run: s3Unacknowledged, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3DamagedListing", Run: s3DamagedListing, Needs: suite.OwnStore | suite.Simulated},
	}
}

// allow returns a statement for everybody. resource follows the bucket's name, and more begins with a comma.
func (b *Bucket) allow(action, resource, more string) string {
	return fmt.Sprintf(`{"Effect": "Allow", "Principal": "*", "Action": "s3:%s", "Resource": "arn:aws:s3:::%s%s" %s}`,
		action, b.Name, resource, more)
}

func policyOf(statements ...string) string {
	return `{"Version": "2012-10-17", "Statement": [` + strings.Join(statements, ",") + `]}`
}

// s3PublicFiles publishes one folder. Everything else must stay private: other keys, old versions, and the list.
func s3PublicFiles(t *testing.T, s *suite.Store) {
	b := NewVersionedBucket(t, s)
	owner := b.Owner(t, 0)
	nobody, files := User{Store: s, URL: owner.URL}, b.allow("GetObject", "/pub/*", "")
	for _, key := range []string{"/pub/key", "/pub/key", "/private", "/pub"} {
		owner.Want(t, "200", "PUT "+key, "body")
	}
	owner.Want(t, "204", "PUT ?policy", policyOf(files))
	require.Equal(t, policyOf(files), string(owner.Want(t, "200", "GET ?policy", "").Body))
	require.Equal(t, "body", string(nobody.Want(t, "200", "GET /pub/key", "").Body))
	private := []string{
		"/private", "/pub", "/private?prefix=pub/", "/pub/key?versionId=1", "/pub/key?versionId=2", "/pub/key?tagging",
		"/pub/key?attributes", "", "?prefix=pu", "?prefix=&prefix=pub/", "?versions&prefix=pub/", "?uploads&prefix=pub/", "?policy",
	}
	for _, path := range append(private, "?prefix=pub/", "?location") {
		nobody.Want(t, "403 AccessDenied", "GET "+path, "")
	}
	nobody.Want(t, "404 NoSuchKey", "GET /pub/../private", "")
	nobody.Want(t, "403 AccessDenied", "PUT /pub/key", "other")
	owner.Want(t, "200", "PUT /pub/new", "body", "X-Amz-Acl", "public-read")
	owner.Want(t, "501 NotImplemented", "PUT /private", "body", "X-Amz-Acl", "public-read")

	own := NewBucket(t, s)
	stranger := addAccount(t, own.Owner(t, 0), cluster.Account{Write: []string{own.Name}})
	for key, want := range map[string]string{
		"/pub/key": "200", "/pub/key?versionId=1": "403 AccessDenied", "/private": "403 AccessDenied",
	} {
		stranger.Want(t, want, "PUT /copy", "", "X-Amz-Copy-Source", b.Name+key)
	}

	for _, condition := range []string{`"StringEquals": {"s3:prefix": ["pub/"]}`, `"StringLike": {"s3:prefix": "pub/*"}`} {
		owner.Want(t, "204", "PUT ?policy",
			policyOf(files, b.allow("GetBucketLocation", "", ""), b.allow("ListBucket", "", `, "Condition": {`+condition+`}`)))
		nobody.Want(t, "200", "GET ?location", "")
		require.Equal(t, "pub/key", Field(nobody.Want(t, "200", "GET ?prefix=pub/&marker=a", ""), "Key"))
		for _, path := range private {
			nobody.Want(t, "403 AccessDenied", "GET "+path, "")
		}
	}
	owner.Want(t, "204", "DELETE /pub/key", "")
	nobody.Want(t, "404 NoSuchKey", "GET /pub/key", "")
	owner.Want(t, "204", "DELETE ?policy", "")
	owner.Want(t, "404 NoSuchBucketPolicy", "GET ?policy", "")
	nobody.Want(t, "403 AccessDenied", "GET /pub/new", "")
}

// s3OtherPolicies sends policies that the store cannot enforce. If it applied only the part that it understands, it
// would publish too much.
func s3OtherPolicies(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u, files := b.Owner(t, 0), b.allow("GetObject", "/*", "")
	u.Want(t, "200", "PUT /key", "body")
	for _, statement := range []string{
		strings.Replace(files, "Allow", "Deny", 1), strings.Replace(files, `"*"`, `{"AWS": "alice"}`, 1),
		strings.Replace(files, "Resource", "NotResource", 1), strings.Replace(files, "{", `{"Sid": "\u003a", "effect": "Deny",`, 1),
		b.allow("*", "/*", ""), b.allow("PutObject", "/*", ""), b.allow("GetObjectVersion", "/*", ""),
		b.allow("GetObject", "-other/*", ""), b.allow("GetObject", "*", ""), b.allow("GetObject", "/*.jpg", ""),
		b.allow("GetObject", "/${aws:username}/*", ""), b.allow("GetObject", "", ""),
		b.allow("GetObject", "/*", `, "Condition": {"StringLike": {"s3:prefix": "a*"}}`),
		b.allow("ListBucket", "", `, "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}`),
		b.allow("ListBucket", "", `, "Condition": {"StringLike": {"s3:prefix": "*", "aws:Referer": "x"}}`),
		b.allow("ListBucket", "", `, "Condition": {"StringLike": {"s3:prefix": "*"}, "StringNotLike": {"s3:prefix": "a"}}`),
		"{}", "null", "]",
	} {
		got := u.Want(t, "400 MalformedPolicy", "PUT ?policy", policyOf(files, statement))
		require.Contains(t, Field(got, "Message"), "can only allow everybody")
	}
	u.Want(t, "400 MalformedPolicy", "PUT ?policy", "{}")
	User{Store: s, URL: u.URL}.Want(t, "403 AccessDenied", "GET /key", "")
}

const (
	enable = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	expiry = "<LifecycleConfiguration><Rule><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule>" +
		"</LifecycleConfiguration>"
)

func versioningXML(content string) string {
	return "<VersioningConfiguration>" + content + "</VersioningConfiguration>"
}

// s3BackupKey steals a key that may write, and has even created the bucket. It must destroy and publish nothing.
func s3BackupKey(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	admin := b.Owner(t, 0)
	thief := addAccount(t, admin, cluster.Account{Write: []string{b.Name}, Admin: []string{"another-bucket"}})
	thief.Want(t, "200", "PUT /key", "body")
	thief.Want(t, "204", "DELETE /key?versionId=null", "") // that is how tools empty a bucket
	thief.Want(t, "204", "DELETE ", "")
	thief.Want(t, "403 AccessDenied", "PUT ", "", "X-Amz-Acl", "public-read")
	thief.Want(t, "200", "PUT ", "")
	thief.Want(t, "200", "PUT /key", "first")
	thief.Want(t, "200", "PUT ?versioning", enable)
	second := thief.Want(t, "200", "PUT /key", "second").Header.Get("X-Amz-Version-Id")
	thief.Want(t, "204", "DELETE /key", "")
	for request, body := range map[string]string{
		"PUT ?versioning": versioningXML("<Status>Suspended</Status>"),
		"PUT ?lifecycle":  expiry, "DELETE ?lifecycle": "",
		"PUT ?policy": policyOf(b.allow("GetObject", "/*", "")), "DELETE ?policy": "",
		"DELETE /key?versionId=null": "", "DELETE /key?versionId=" + second: "", "DELETE ": "",
	} {
		require.Contains(t, Field(thief.Want(t, "403 AccessDenied", request, body), "Message"), "the right admin")
	}
	thief.Want(t, "403 AccessDenied", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	thief.Want(t, "403 AccessDenied", "PUT ?acl", "", "X-Amz-Grant-Read", "uri=http://acs.amazonaws.com/groups/global/AllUsers")
	thief.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private")
	thief.Want(t, "200 AccessDenied", "POST ?delete",
		"<Delete><Object><Key>key</Key><VersionId>"+second+"</VersionId></Object></Delete>")
	for id, want := range map[string]string{"null": "first", second: "second"} {
		require.Equal(t, want, string(admin.Want(t, "200", "GET /key?versionId="+id, "").Body))
	}

	admin = addAccount(t, admin, cluster.Account{Admin: []string{b.Name}})
	admin.Want(t, "204", "DELETE /key?versionId="+second, "")
	const minimum = "X-Amz-Transition-Default-Minimum-Object-Size" // Terraform waits for it
	for sent, want := range map[string]string{"": "all_storage_classes_128K", "varies_by_storage_class": "varies_by_storage_class"} {
		admin.Want(t, "200", "PUT ?lifecycle", expiry, minimum, sent)
		require.Equal(t, want, thief.Want(t, "200", "GET ?lifecycle", "").Header.Get(minimum))
	}
}

// s3TwoSecrets gives an account a second secret, and revokes the first one while a request uses it.
func s3TwoSecrets(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	old := addAccount(t, b.Owner(t, 0), cluster.Account{Write: []string{b.Name}})
	rotated := old
	before := old.begin(t, "PUT /key", "before")
	rotated.Secret = RunAccount(t, s, "rotate", old.Key)
	rotated.AwaitOutcome(t, "200")
	require.Equal(t, "200", outcome(before()))
	old.post(t, "204", old.newForm("").encode("body"))
	stolen, kept := old.begin(t, "PUT /key", "stolen"), rotated.begin(t, "PUT /key", "kept")
	RunAccount(t, s, "revoke", old.Key)
	old.Want(t, "403 SignatureDoesNotMatch", "GET ", "")
	require.Equal(t, "200", outcome(kept()))
	require.Equal(t, "403 AccessDenied", outcome(stolen()))
	old.Secret = ""
	old.post(t, "403 SignatureDoesNotMatch", old.newForm("").encode("body"))
	b.RequireBody(t, "key", "kept")
}

// s3BehindProxy sends requests as they arrive through nginx.
func s3BehindProxy(t *testing.T, s *suite.Store) {
	u := NewBucket(t, s).Owner(t, 0)
	upload, parts := BeginUpload(t, u, "/key", "part")
	require.Regexp(t, "^https://", Field(u.Want(t, "200", "POST "+upload, parts, "X-Forwarded-Proto", "https"), "Location"))
	r := u.request(t.Context(), http.MethodPut, "/key", nil, "X-Amz-Meta-File_name", "a")
	r.Header.Del("X-Amz-Meta-File_name")
	require.Regexp(t, "x-amz-meta-file_name.* did not arrive", Field(answerTo(s, r), "Message"))

	for name, value := range map[string]string{"Expect": "100-continue", "Transfer-Encoding": "chunked"} {
		r = u.request(t.Context(), http.MethodPut, "/key", strings.NewReader("body"), name, value)
		require.Contains(t, r.Header.Get("Authorization"), strings.ToLower(name), "the header is not signed")
		r.Header.Del(name)
		require.Equal(t, "200", outcome(answerTo(s, r)), "without the signed header %s", name)
	}
}

// s3LostResponse loses one response of Elasticsearch to a conditional PUT. If the PUT then failed although it has
// added its version, its retry would get 412, and a lock would have no owner.
func s3LostResponse(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // its requests would be counted
	b := NewVersionedBucket(t, s)
	u, rival := b.Owner(t, 0), b.Owner(t, 1)
	isCreate := func(r *http.Request) bool { return strings.Contains(r.URL.Path, b.Name) && r.Method == http.MethodPut }
	for i, body := range []string{"small", string(suite.NewBody(2 << 20))} {
		for _, sum := range []string{"", hash.Of([]byte(body)).Hex()} {
			var creates, reads atomic.Int64
			set(func(r *http.Request, _ string) (int, string) {
				switch {
				case isCreate(r) && creates.Add(1) == 1:
					return gate.Lost, ""
				case creates.Load() > 0 && strings.HasSuffix(r.URL.Path, "/buckets") && reads.Add(1) == 1:
					return http.StatusBadGateway, ""
				}
				return 0, ""
			})
			key := fmt.Sprint("/lock", i, sum)
			got := u.Want(t, "200", "PUT "+key, body, "If-None-Match", "*", "X-Amz-Content-Sha256", sum)
			require.Positive(t, creates.Load())
			require.Equal(t, "1", NumberOf(IDOf(got)))
			require.Equal(t, IDOf(got), IDOf(u.Want(t, "200", "HEAD "+key, "")), "there is a second version")
		}
	}

	var creates atomic.Int64
	won := make(chan string, 1)
	set(func(r *http.Request, _ string) (int, string) { // the request is lost, and a rival sends the same content
		if !isCreate(r) || creates.Add(1) > 1 {
			return 0, ""
		}
		won <- outcome(answerTo(s, rival.request(t.Context(), http.MethodPut, "/lock", strings.NewReader("same"), "If-None-Match", "*")))
		return gate.HangUp, ""
	})
	u.Want(t, "503 ServiceUnavailable", "PUT /lock", "same", "If-None-Match", "*")
	require.Equal(t, "200", <-won)
}

// s3RepeatedWrite makes a write conflict with itself, as when Elasticsearch repeats it on a new primary. A PUT must
// neither add a second version, nor fail its condition because of its own.
func s3RepeatedWrite(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	b := NewVersionedBucket(t, s)
	u := b.Owner(t, 0)
	repeatNextCreate := func() {
		var creates atomic.Int64
		set(func(r *http.Request, body string) (int, string) {
			isCreate := r.URL.Query().Get("op_type") == "create" || strings.HasSuffix(r.URL.Path, "/_bulk")
			if isCreate && strings.Contains(body, b.Name) && creates.Add(1) == 1 {
				return gate.Twice, ""
			}
			return 0, ""
		})
	}

	repeatNextCreate()
	u.Want(t, "200", "PUT /key", "first", "If-None-Match", "*")

	repeatNextCreate()
	got := u.Want(t, "200", "PUT /key", "second")
	require.Equal(t, "2", NumberOf(IDOf(got)))
}

// s3Unacknowledged makes Elasticsearch show writes that it has not acknowledged, and may discard. No request
// may succeed because it reads one of them, not even a client's second attempt.
func s3Unacknowledged(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	require.NoError(t, s.Cluster.Maintenance.Stop()) // it would remove hidden versions
	plain := NewBucket(t, s).Owner(t, 0)
	versioned := NewVersionedBucket(t, s).Owner(t, 0)
	plain.Want(t, "200", "PUT /a", "body")
	plain.Want(t, "200", "PUT /b", "body")
	id := IDOf(versioned.Want(t, "200", "PUT /c", "body"))
	upload, complete := BeginUpload(t, plain, "/d", "part")

	for _, test := range []struct {
		user                User
		request, body, want string
	}{
		{plain, "PUT /new", "body", "200"},
		{plain, "PUT ", "", "200"},
		{plain, "DELETE /a", "", "204"},
		{plain, "DELETE /b?versionId=null", "", "204"},
		{versioned, "DELETE /c?versionId=" + id, "", "204"},
		{plain, "POST " + upload, complete, "200"},
		{plain, "POST " + upload, complete, "200"}, // the upload has ended
	} {
		set(gate.Unacknowledged(s.Cluster.Index()))
		for range 2 {
			test.user.Want(t, "503 ServiceUnavailable", test.request, test.body)
		}

		set(nil)
		test.user.Want(t, test.want, test.request, test.body)
	}
}

// s3DamagedListing damages the document of an object. A listing that should have the object must fail, or a client that
// mirrors the bucket would delete its copy. Other listings must work, and a tombstone must end the failure.
func s3DamagedListing(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(*cluster.Config) {})
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /a/intact", "body")
	action := fmt.Sprintf(`{"index":{"_id":"%s/b/damaged_1"}}`+"\n", b.Name)
	damaged := fmt.Sprintf(`{"name":"%s/b/damaged","version":1,"size":"4"}`+"\n", b.Name)
	require.NoError(t, s.Bulk(t.Context(), action+damaged))

	for _, query := range []string{"", "?list-type=2", "?versions", "?delimiter=/"} {
		u.Want(t, "500 InternalError", "GET "+query, "")
	}
	suite.RequireError(t, http.StatusInternalServerError, s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil))
	require.Equal(t, "a/intact", Field(u.Want(t, "200", "GET ?prefix=a/", ""), "Key"))

	require.NoError(t, s.Bulk(t.Context(), action+`{"version":1,"removed":true}`+"\n"))
	u.Want(t, "200", "GET ", "")
}
