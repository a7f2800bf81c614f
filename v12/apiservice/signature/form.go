package signature

import (
	"crypto/hmac"
	"net/http"
	"strings"
	"time"
)

// VerifyForm checks the signature in the fields of an HTML form. It covers only the field Policy, which says what the
// other fields may be, and when the form expires. The caller must check that.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-authentication-HTTPPOST.html
func VerifyForm(fields http.Header, expires time.Time, secrets Secrets, now time.Time) (Signature, error) {
	a := authorization{accessKey: fields.Get("AWSAccessKeyId"), signature: fields.Get("Signature")}
	var err error
	switch {
	case fields.Get("X-Amz-Signature") != "":
		a, err = formAuthorization(fields, now)
	case a.signature == "":
		err = refuse("InvalidArgument", "the form has a policy, but no signature")
	case expires.After(now.Add(maxExpiry + maxSkew)):
		err = refuse("AccessDenied", "a form with Signature Version 2 may be valid for at most seven days")
	}
	if err != nil {
		return Signature{}, err
	}
	secret, known := secrets(a.accessKey)
	want := signV2(secret, fields.Get("Policy"))
	if a.scope != "" {
		want = sign(signingKey(secret, a.scope), fields.Get("Policy"))
	}
	switch {
	case !known:
		return Signature{}, refuse("InvalidAccessKeyId", "there is no access key %.64q", a.accessKey)
	case !hmac.Equal([]byte(want), []byte(a.signature)):
		return Signature{}, refuse("SignatureDoesNotMatch", "the signature of the form's policy is wrong")
	}
	return Signature{AccessKey: a.accessKey}, nil
}

// formAuthorization reads a signature of Version 4. The key for one day must not be able to sign forms forever.
func formAuthorization(fields http.Header, now time.Time) (authorization, error) {
	a, err := newAuthorization(fields.Get("X-Amz-Credential"), "host", fields.Get("X-Amz-Signature"))
	date, _, _ := strings.Cut(a.scope, "/")
	day, noDate := time.Parse("20060102", date)
	switch {
	case err != nil || noDate != nil || fields.Get("X-Amz-Algorithm") != algorithm:
		return a, refuse("InvalidArgument",
			"X-Amz-Algorithm must be %s, and X-Amz-Credential KEY/DATE/REGION/s3/aws4_request", algorithm)
	case now.Before(day.Add(-maxSkew)) || now.After(day.AddDate(0, 0, 1).Add(maxExpiry)):
		return a, refuse("AccessDenied", "the form is valid only on %s and the next seven days", date)
	}
	return a, nil
}
