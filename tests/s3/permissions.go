package s3

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func permissionTests() []suite.Test {
	return []suite.Test{
		{Name: "S3NextOwner", Run: s3NextOwner},
		{Name: "S3AccountRemovedInMidBody", Run: s3AccountRemovedInMidBody},
		{Name: "UploadEndsWithAccount", Run: uploadEndsWithAccount, Needs: suite.OwnStore | suite.Simulated},
		{Name: "LogsShowNoAccountSecrets", Run: logsShowNoAccountSecrets, Needs: suite.OwnStore | suite.Simulated},
		{Name: "NativeAPIChecksRights", Run: nativeAPIChecksRights, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3OthersCreateBucketAgain", Run: s3OthersCreateBucketAgain},
		{Name: "S3SpoolIsShared", Run: s3SpoolIsShared, Needs: suite.OwnStore | suite.Simulated},
		{Name: "PreflightNamesSetting", Run: preflightNamesSetting},
	}
}

// changes returns requests with a body that change the object "key" or its bucket.
func changes() map[string]string {
	return map[string]string{
		"POST ?delete": deleteKey, "PUT /key": "replaced",
		"PUT /key?tagging": "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>",
		"PUT ?lifecycle":   expiry,
	}
}

// requireUnchanged requires that none of the changes has happened.
func requireUnchanged(t *testing.T, u User) {
	t.Helper()
	require.Equal(t, "body", string(u.Want(t, "200", "GET /key", "").Body))
	require.Empty(t, Field(u.Want(t, "200", "GET /key?tagging", ""), "Value"))
	u.Want(t, "404 NoSuchLifecycleConfiguration", "GET ?lifecycle", "")
}

// s3NextOwner holds back the bodies of requests until another account has created a bucket with the same name.
func s3NextOwner(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	first := b.Owner(t, 0)
	next := addAccount(t, first, cluster.Account{Write: []string{b.Name}})
	finish := map[string]func() suite.Answer{}
	for request, body := range changes() {
		finish[request] = first.begin(t, request, body)
	}
	first.Want(t, "204", "DELETE ", "")
	next.Want(t, "200", "PUT ", "")
	next.Want(t, "200", "PUT /key", "body")
	for request := range finish {
		require.Equal(t, "404 NoSuchBucket", outcome(finish[request]()), request)
	}
	requireUnchanged(t, next)
}

// s3AccountRemovedInMidBody holds back the bodies of requests until their account is removed.
func s3AccountRemovedInMidBody(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	owner.Want(t, "200", "PUT /key", "body")
	requests := changes()
	upload, parts := BeginUpload(t, owner, "/key", "part")
	requests["POST "+upload], requests["PUT "+upload+"&partNumber=2"] = parts, strings.Repeat("x", 2<<20)
	requests["PUT ?policy"] = policyOf(b.allow("GetObject", "/*", ""))
	leaving, finish := addAccount(t, owner, cluster.Account{Admin: []string{b.Name}}), map[string]func() suite.Answer{}
	for request, body := range requests {
		finish[request] = leaving.begin(t, request, body)
	}
	removeAccount(t, leaving)
	for request := range finish {
		require.Equal(t, "403 AccessDenied", outcome(finish[request]()), request)
	}
	requireUnchanged(t, owner)
}

// s3SettingsChangeInMidPut checks that a PUT obeys the settings that its bucket has at the end of the body.
func s3SettingsChangeInMidPut(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	u.Want(t, "200", "PUT /key", "kept")
	small, large := u.begin(t, "PUT /key", "small"), u.begin(t, "PUT /key", strings.Repeat("x", 2<<20))
	u.Want(t, "200", "PUT ?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	require.Equal(t, "2", NumberOf(IDOf(small())))
	require.Equal(t, "3", NumberOf(IDOf(large())))
	require.Equal(t, "kept", string(u.Want(t, "200", "GET /key?versionId=null", "").Body))
}

// s3PublishedInMidPut makes a bucket public while the PUT of a private object waits for its body.
// Only that PUT must fail.
func s3PublishedInMidPut(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	plain := u.begin(t, "PUT /key", "body")
	secret := u.begin(t, "PUT /secret", "body", "X-Amz-Acl", "private")
	u.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")

	require.Equal(t, "200", outcome(plain()))
	require.Equal(t, "501 NotImplemented", outcome(secret()))
	b.RequireBody(t, "secret", "")
}

// nativeAPINeedsAccount runs a store without NATIVE_API=open. Its native API must not be a way around the accounts.
func nativeAPINeedsAccount(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "NATIVE_API=", "ALLOWED_ORIGINS=*") })
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	owner.Want(t, "200", "PUT /key", "body")
	native := func(u User) User { u.URL = s.API[0]; return u }
	admin, nobody := native(owner), native(User{Store: s})
	forger := native(User{Store: s, Key: owner.Key, Secret: "guess"})

	object, sum := "/objects/"+b.Name+"%2Fkey", hash.Of([]byte("new"))
	requireNoNativeWrites(t, nobody, object, "403")
	requireNoNativeWrites(t, forger, object, "403")
	nobody.Want(t, "403", "GET /locate/"+sum.Hex(), "")
	nobody.Want(t, "200", "GET /healthz", "")
	nobody.Want(t, "204", "OPTIONS "+object, "")
	r := nobody.request(t.Context(), http.MethodGet, object, nil)
	require.Equal(t, "403", outcome(answerTo(s, signer.PreSignV4(*r, admin.Key, admin.Secret, "", "us-east-1", 60))))
	for _, body := range []string{"new", ""} { // somebody has replaced the body, and its Digest
		admin.Want(t, "400", "PUT "+object, body, "Digest", "SHA-256="+hash.Of([]byte(body)).String(),
			"X-Amz-Content-Sha256", hash.Of([]byte("old")).Hex())
	}
	b.RequireBody(t, "key", "body")

	upload := admin.Want(t, "201", "POST "+object, "", nativeHeaders()...).Header.Get("Location")
	nobody.Want(t, "204", "PATCH "+upload, "new", "Tus-Resumable", "1.0.0", "Upload-Offset", "0",
		"Content-Type", "application/offset+octet-stream")
	b.RequireBody(t, "key", "new")

	if help, _ := exec.Command("curl", "--help", "all").Output(); !bytes.Contains(help, []byte("--aws-sigv4")) {
		s.Missing(t, "there is no curl that can sign")
	}
	out, err := exec.CommandContext(t.Context(), "curl", "-sSk", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3",
		"--user", admin.Key+":"+admin.Secret, "-X", "PUT", "--data-binary", "curl",
		"-H", "Digest: SHA-256="+hash.Of([]byte("curl")).String(), admin.URL+object).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Empty(t, string(out))
	b.RequireBody(t, "key", "curl")
}

// nativeAPIChecksRights checks that the native API gives no account more than its rights.
func nativeAPIChecksRights(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "NATIVE_API=", "ALLOWED_ORIGINS=*") })
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	owner.Want(t, "200", "PUT /key", "body")
	native := func(u User) User { u.URL = s.API[0]; return u }
	object := "/objects/" + b.Name + "%2Fkey"

	reader := native(addAccount(t, owner, cluster.Account{Read: []string{allBuckets}}))
	tenant := native(addAccount(t, owner, cluster.Account{Write: []string{b.Name}}))
	requireNoNativeWrites(t, reader, object, "200")
	requireNoNativeWrites(t, tenant, object, "403")

	leaving := addAccount(t, owner, cluster.Account{Write: []string{allBuckets}})
	native(leaving).Want(t, "403", "DELETE "+object+"?version=1", "")
	tenantAdmin := native(addAccount(t, owner, cluster.Account{Write: []string{allBuckets}, Admin: []string{b.Name}}))
	tenantAdmin.Want(t, "404", "DELETE "+object+"?version=9", "")
	tenantAdmin.Want(t, "403", "DELETE /objects/"+b.Name+"?version=9", "")

	finish := native(leaving).begin(t, "PUT "+object, "new", nativeHeaders()...)
	removeAccount(t, leaving)
	require.Equal(t, "403", outcome(finish()))
	b.RequireBody(t, "key", "body")
}

// nativeHeaders returns the headers of a native PUT or upload with the body "new".
func nativeHeaders() []string {
	sum := hash.Of([]byte("new"))
	return []string{"Digest", "SHA-256=" + sum.String(), "Tus-Resumable", "1.0.0", "Upload-Length", "3"}
}

// requireNoNativeWrites requires that the native API refuses the writes of u, and answers its
// reads with readStatus.
func requireNoNativeWrites(t *testing.T, u User, object, readStatus string) {
	t.Helper()

	for _, method := range []string{"PUT", "POST", "DELETE"} {
		u.Want(t, "403", method+" "+object, "new", nativeHeaders()...)
	}
	u.Want(t, "403", "DELETE "+object+"?version=1", "")

	for _, read := range []string{"GET " + object, "HEAD " + object, "GET /versions/"} {
		u.Want(t, readStatus, read, "")
	}
}

// hasText returns an error unless a page contains a text.
func hasText(s *suite.Store, url, text string) error {
	got, err := s.Do(context.Background(), http.MethodGet, url, nil)
	if err == nil && !strings.Contains(string(got.Body), text) {
		err = fmt.Errorf("%s has no %q: %.200s", url, text, got.Body)
	}
	return err
}

// preflightNamesSetting sends a browser's preflight to a store without ALLOWED_ORIGINS. Each API keeps
// the status of 1.0, and names the setting in its response and in the log.
func preflightNamesSetting(t *testing.T, s *suite.Store) {
	client, bucket := NewClient(t, s, 0)
	header := http.Header{"Origin": {"https://app.example"}, "Access-Control-Request-Method": {http.MethodPut}}
	logFile := s.Cluster.API[0].LogFile()

	got := s.SendWith(t, http.MethodOptions, client.EndpointURL().String()+"/"+bucket+"/key", header, nil)
	require.Equal(t, http.StatusForbidden, got.Status)
	require.Contains(t, string(got.Body), "ALLOWED_ORIGINS")
	suite.AwaitLine(t, logFile, bucket+"/key status=403 .*ALLOWED_ORIGINS")

	got = s.SendWith(t, http.MethodOptions, s.API[0]+"/objects/"+bucket, header, nil)
	require.Equal(t, http.StatusNoContent, got.Status)
	require.Empty(t, got.Header.Get("Access-Control-Allow-Origin"))
	require.Contains(t, got.Header.Get("X-Hint"), "ALLOWED_ORIGINS")
	suite.AwaitLine(t, logFile, bucket+" status=204 .*ALLOWED_ORIGINS")
}
