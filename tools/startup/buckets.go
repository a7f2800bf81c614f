package main

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"gostore/common/service"
	"gostore/tools/cluster"
)

// createBuckets creates the buckets of S3_BUCKETS that are missing.
func createBuckets(ctx context.Context, o options, c *cluster.Cluster) error {
	if cluster.CreatesBuckets(o.chapter) {
		return nil // the API services have inherited the variable
	}

	names, err := service.SplitList(os.Getenv("S3_BUCKETS"))
	if err != nil {
		return fmt.Errorf("S3_BUCKETS: %w", err)
	}

	for _, name := range names {
		if err := createBucket(ctx, c, name); err != nil {
			return fmt.Errorf("S3_BUCKETS: %w", err)
		}
	}
	return nil
}

// createBucket sends CreateBucket with the root key.
// That request leaves an existing bucket unchanged.
func createBucket(ctx context.Context, c *cluster.Cluster, name string) error {
	// Only the service knows all rules for a name.
	// But with a slash, the request would overwrite an object.
	if url.QueryEscape(name) != name {
		return fmt.Errorf("%q is not the name of a bucket: use lower-case letters, digits, dots and hyphens", name)
	}

	root, err := c.Account()
	if err != nil {
		return err
	}

	bucketURL := "http://" + c.API[0].S3 + "/" + name
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, bucketURL, nil)
	if err != nil {
		return err
	}
	sign(request, root)

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close() // only read
	if response.StatusCode == http.StatusOK {
		return nil
	}

	var refusal struct{ Message string }
	_ = xml.NewDecoder(response.Body).Decode(&refusal) // without a message, the status must do
	return fmt.Errorf("create %s: %s: %s", name, response.Status, refusal.Message)
}

// sign adds a Version 4 signature to a request that has neither a query nor a body.
// Lesson 10 explains the steps.
func sign(r *http.Request, account cluster.Account) {
	const algorithm = "AWS4-HMAC-SHA256"
	const signedHeaders = "host;x-amz-content-sha256;x-amz-date"

	now := time.Now().UTC()
	timestamp := now.Format("20060102T150405Z")
	scope := now.Format("20060102") + "/us-east-1/s3/aws4_request"
	bodyHash := hashOf("")

	headers := fmt.Sprintf("host:%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n", r.Host, bodyHash, timestamp)
	canonical := strings.Join([]string{r.Method, r.URL.Path, "", headers, signedHeaders, bodyHash}, "\n")
	toSign := strings.Join([]string{algorithm, timestamp, scope, hashOf(canonical)}, "\n")

	key := []byte("AWS4" + account.Secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = hmacOf(key, part)
	}
	signature := hmacOf(key, toSign)

	r.Header.Set("X-Amz-Date", timestamp)
	r.Header.Set("X-Amz-Content-Sha256", bodyHash)
	r.Header.Set("Authorization", fmt.Sprintf("%s Credential=%s/%s, SignedHeaders=%s, Signature=%x",
		algorithm, account.Key, scope, signedHeaders, signature))
}

func hashOf(text string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
}

func hmacOf(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
