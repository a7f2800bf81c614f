package signature

import (
	"crypto/hmac"
	"net/http"
	"strings"
	"time"
)

// VerifyForm checks the signature in the fields of an HTML form. It covers only the field Policy,
// which says what the other fields may be, and when the form expires. The caller must check the
// fields and the time against the policy, and call CheckFormLifetime.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-authentication-HTTPPOST.html
func VerifyForm(fields http.Header, secrets Secrets, now time.Time) (Signature, error) {
	isV4 := isFormV4(fields)

	var auth authorization
	var err error
	if isV4 {
		auth, err = parseFormV4(fields, now)
	} else {
		auth, err = parseFormV2(fields)
	}
	if err != nil {
		return Signature{}, err
	}

	secret, known := secrets(auth.accessKey)
	if !known {
		return Signature{}, unknownKeyError()
	}

	var computed string
	if isV4 {
		computed = sign(signingKey(secret, auth.scope), fields.Get("Policy"))
	} else {
		computed = signV2(secret, fields.Get("Policy"))
	}
	if !hmac.Equal([]byte(computed), []byte(auth.signature)) {
		return Signature{}, refuse("SignatureDoesNotMatch", "the signature of the form's policy is wrong")
	}

	return Signature{AccessKey: auth.accessKey}, nil
}

// CheckFormLifetime refuses a form of Version 2 whose policy expires too late. In Version 4, the
// date of the signature limits the lifetime.
func CheckFormLifetime(fields http.Header, expires, now time.Time) error {
	if !isFormV4(fields) && expires.After(now.Add(maxExpiry+maxSkew)) {
		return refuse("AccessDenied", "a form with Signature Version 2 may be valid for at most seven days")
	}
	return nil
}

func isFormV4(fields http.Header) bool { return fields.Get("X-Amz-Signature") != "" }

// parseFormV4 reads a form's signature of Version 4, and checks its date.
func parseFormV4(fields http.Header, now time.Time) (authorization, error) {
	if fields.Get("X-Amz-Algorithm") != algorithm {
		return authorization{}, malformedFormError()
	}

	// A form signs no headers, but newAuthorization requires host.
	auth, err := newAuthorization(fields.Get("X-Amz-Credential"), "host", fields.Get("X-Amz-Signature"))
	if err != nil {
		return authorization{}, malformedFormError()
	}

	date, _, _ := strings.Cut(auth.scope, "/")
	dayStart, err := time.Parse(dateFormat, date)
	if err != nil {
		return authorization{}, malformedFormError()
	}

	// A signing key is derived from the secret for one date. It must not be able to sign forms
	// forever.
	dayEnd := dayStart.AddDate(0, 0, 1)
	if now.Before(dayStart.Add(-maxSkew)) || now.After(dayEnd.Add(maxExpiry)) {
		return authorization{}, refuse("AccessDenied", "the form is valid only on %s and the next seven days", date)
	}
	return auth, nil
}

func malformedFormError() error {
	return refuse("InvalidArgument",
		"X-Amz-Algorithm must be %s, and X-Amz-Credential KEY/DATE/REGION/s3/aws4_request", algorithm)
}

// parseFormV2 reads a form's signature of Version 2.
func parseFormV2(fields http.Header) (authorization, error) {
	signature := fields.Get("Signature")
	if signature == "" {
		return authorization{}, refuse("InvalidArgument", "the form has a policy, but no signature")
	}

	return authorization{accessKey: fields.Get("AWSAccessKeyId"), signature: signature}, nil
}
