package suite

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

const (
	s3Time  = "20060102T150405Z"
	s3Scope = "/us-east-1/s3/aws4_request" // after the day
)

// s3Signature signs text like an S3 client, with the account's key for a day.
func s3Signature(account cluster.Account, day, text string) string {
	key := []byte("AWS4" + account.Secret)
	for _, part := range append(strings.Split(day+s3Scope, "/"), text) {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(part))
		key = h.Sum(nil)
	}
	return hex.EncodeToString(key)
}

// s3 sends a signed request to the S3 API. target is a path, optionally with a query such as ?lifecycle=.
func (s *Store) s3(t *testing.T, method, target string, body []byte) Answer {
	t.Helper()
	account, err := s.Cluster.Account()
	require.NoError(t, err)
	to, err := url.Parse(s.s3URL() + target)
	require.NoError(t, err)
	const payload, signed = "UNSIGNED-PAYLOAD", "host;x-amz-content-sha256;x-amz-date"
	now := time.Now().UTC().Format(s3Time)
	request := sha256.Sum256([]byte(strings.Join([]string{method, to.EscapedPath(), to.RawQuery,
		"host:" + to.Host, "x-amz-content-sha256:" + payload, "x-amz-date:" + now, "", signed, payload}, "\n")))
	signature := s3Signature(account, now[:8], fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, now[:8]+s3Scope, request))
	return s.SendWith(t, method, to.String(), http.Header{
		"X-Amz-Content-Sha256": {payload}, "X-Amz-Date": {now},
		"Authorization": {fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
			account.Key, now[:8]+s3Scope, signed, signature)},
	}, body)
}

func (s *Store) s3URL() string {
	if s.TLS != nil {
		return "https://" + s.Cluster.API[0].S3
	}
	return "http://" + s.Cluster.API[0].S3
}

// newS3Bucket returns the path of a new bucket.
func (s *Store) newS3Bucket(t *testing.T) string {
	t.Helper()
	s.NeedProcesses(t)
	path := "/" + strings.ToLower(NewName()[:10]) + "-bucket"
	require.Equal(t, http.StatusOK, s.s3(t, http.MethodPut, path, nil).Status)
	return path
}

// uploadFromForm uploads a file through an HTML form, like a browser without an account. An account holder has signed
// the form's policy. The store must accept what the policy allows, and nothing else.
func uploadFromForm(t *testing.T, s *Store) {
	bucket := s.newS3Bucket(t)
	account, err := s.Cluster.Account()
	require.NoError(t, err)
	now := time.Now().UTC()
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil,
		`{"expiration": %q, "conditions": [{"bucket": %q}, ["starts-with", "$key", "user/"]]}`,
		now.Add(time.Hour).Format(time.RFC3339), bucket[1:]))
	send := func(key, policy string) int {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		for _, field := range [][2]string{
			{"key", key}, {"policy", policy}, {"x-amz-algorithm", "AWS4-HMAC-SHA256"}, {"x-amz-date", now.Format(s3Time)},
			{"x-amz-credential", account.Key + "/" + now.Format("20060102") + s3Scope},
			{"x-amz-signature", s3Signature(account, now.Format("20060102"), policy)}, {"file", "hello"},
		} {
			require.NoError(t, form.WriteField(field[0], field[1]))
		}
		require.NoError(t, form.Close())
		return s.SendWith(t, http.MethodPost, s.s3URL()+bucket, http.Header{"Content-Type": {form.FormDataContentType()}},
			body.Bytes()).Status
	}
	require.Equal(t, http.StatusNoContent, send("user/avatar.png", policy))
	require.Equal(t, "hello", string(s.s3(t, http.MethodGet, bucket+"/user/avatar.png", nil).Body))
	require.Equal(t, http.StatusForbidden, send("admin/avatar.png", policy), "the policy does not allow that key")
}

// objectsExpire gives a bucket an expiration rule with a date. Maintenance must delete the objects that the rule
// matches, and no others.
func objectsExpire(t *testing.T, s *Store) {
	s = s.Collected(t)
	bucket := s.newS3Bucket(t)
	for _, key := range []string{"/temp/1", "/kept/1"} {
		require.Equal(t, http.StatusOK, s.s3(t, http.MethodPut, bucket+key, []byte("hello")).Status)
	}
	rules := `<LifecycleConfiguration><Rule><ID>temp</ID><Status>Enabled</Status><Filter><Prefix>temp/</Prefix></Filter>` +
		`<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>`
	got := s.s3(t, http.MethodPut, bucket+"?lifecycle=", []byte(rules))
	require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
	Eventually(t, time.Minute, func() error {
		if got := s.s3(t, http.MethodGet, bucket+"/temp/1", nil); got.Status != http.StatusNotFound {
			return fmt.Errorf("it is still there: %d", got.Status)
		}
		return nil
	})
	require.Equal(t, http.StatusOK, s.s3(t, http.MethodGet, bucket+"/kept/1", nil).Status)
}
