package main

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
)

// call is an HTTP request, and what its response must be. Its methods return changed copies.
type call struct {
	method, path string
	headers      []string // names and values, alternating
	body         body
	isNative     bool
	isIndex      bool // goes to Elasticsearch, with a path below the index

	status  int    // 0 stands for any success
	text    string // occurs count times in the response's headers and body
	count   int
	content []byte // the whole body of the response, unless nil
}

// s3Call returns a call to the S3 API. path begins with the bucket, and may have a query.
func s3Call(method, path string) call { return call{method: method, path: path} }

// nativeCall returns a call to the native API or to tus.
func nativeCall(method, path string) call { return call{method: method, path: path, isNative: true} }

// indexCall returns a call to the index of a chapter. body is JSON, or empty.
func indexCall(method, path, body string) call {
	c := call{method: method, path: path, isIndex: true, body: bodyOf([]byte(body))}
	return c.with("Content-Type", "application/json")
}

func (c call) with(name, value string) call {
	c.headers = append([]string{name, value}, c.headers...)
	return c
}

func (c call) sending(b body) call {
	c.body = b
	return c
}

// sendingText adds a body with its MD5, which S3 demands for some documents.
func (c call) sendingText(text string) call {
	sum := md5.Sum([]byte(text))
	return c.sending(bodyOf([]byte(text))).with("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
}

func (c call) wantStatus(status int) call {
	c.status = status
	return c
}

func (c call) want(text string) call { return c.wantTimes(1, text) }

func (c call) wantTimes(count int, text string) call {
	c.text = text
	c.count = count
	return c
}

func (c call) wantContent(content []byte) call {
	c.content = content
	return c
}

// check returns an error unless the response is what the call wants.
func (c call) check(r response) error {
	isSuccess := c.status == 0 && r.status/100 == 2
	if !isSuccess && r.status != c.status {
		return fmt.Errorf("unexpected status %d: %.300q", r.status, r.body)
	}
	if c.content != nil && !bytes.Equal(r.body, c.content) {
		return fmt.Errorf("the %d bytes differ from the original", len(r.body))
	}
	if c.text == "" {
		return nil
	}

	if count := strings.Count(r.String(), c.text); count != c.count {
		return fmt.Errorf("%q occurs %d times instead of %d: %.1000q", c.text, count, c.count, r)
	}
	return nil
}

// response is valid until the next call of its caller.
type response struct {
	status  int
	header  http.Header
	body    []byte
	seconds float64
}

func (r response) String() string {
	var text strings.Builder
	_ = r.header.Write(&text) // never fails
	text.Write(r.body)
	return text.String()
}

// element returns the text of the first XML element with this name, or "".
func (r response) element(name string) string {
	match := regexp.MustCompile("<" + name + ">([^<]*)<").FindSubmatch(r.body)
	if match == nil {
		return ""
	}
	return string(match[1])
}

// caller sends the calls of all cases to one target. After an error its methods do nothing, so a
// case need not check each step. It is not safe for concurrent use.
type caller struct {
	ctx    context.Context // of the whole run, which the caller does not outlive
	target *target
	s3     *s3Client
	http   *http.Client
	inputs

	bodies        *bodies
	received      bytes.Buffer
	fixtures      map[string]string // see once
	numNames      int
	numExtensions int // each run of lock extend needs a later date

	seconds []float64 // of the timed calls in this turn
	err     error
}

func newCaller(ctx context.Context, t *target, in inputs) *caller {
	return &caller{
		ctx:      ctx,
		target:   t,
		s3:       t.client.(*s3Client),
		http:     &http.Client{Transport: newTransport()},
		inputs:   in,
		bodies:   newBodies(false),
		fixtures: map[string]string{},
	}
}

// repeat runs a case until the time is over, and returns the median of its timed calls.
func (c *caller) repeat(run func(*caller), duration time.Duration) (seconds float64, err error) {
	c.seconds = nil
	began := time.Now()
	for len(c.seconds) == 0 || time.Since(began) < duration {
		run(c)
		if c.err != nil {
			return 0, c.err
		}
	}
	return median(c.seconds), nil
}

// time is like do, and counts the time from sending the request to the end of the response.
func (c *caller) time(call call) response {
	r := c.do(call)
	c.seconds = append(c.seconds, r.seconds)
	return r
}

// do sends a call and checks its response.
func (c *caller) do(call call) response {
	if c.err != nil {
		return response{}
	}

	r, err := c.send(call)
	if err == nil {
		err = call.check(r)
	}
	if err != nil {
		c.err = fmt.Errorf("%s %s: %w", call.method, call.path, err)
	}
	return r
}

func (c *caller) send(call call) (response, error) {
	ctx, cancel := context.WithTimeout(c.ctx, opTimeout)
	defer cancel()

	request, err := c.newRequest(ctx, call)
	if err != nil {
		return response{}, err
	}

	began := time.Now()
	answer, err := c.http.Do(request)
	if err != nil {
		return response{}, err
	}
	defer answer.Body.Close() // only read

	c.received.Reset()
	if _, err := c.received.ReadFrom(answer.Body); err != nil {
		return response{}, err
	}
	return response{answer.StatusCode, answer.Header, c.received.Bytes(), time.Since(began).Seconds()}, nil
}

// newRequest signs a call to S3, with the hash of its body unless the call has its own header for
// that. A form has its signature in the body.
func (c *caller) newRequest(ctx context.Context, call call) (*http.Request, error) {
	server := c.s3.core.EndpointURL().String()
	if call.isNative {
		server = c.target.api.URL()
	}
	if call.isIndex {
		server = c.target.metadata
	}

	request, err := http.NewRequestWithContext(ctx, call.method, server+"/"+call.path, bytes.NewReader(call.body.bytes))
	if err != nil {
		return nil, err
	}
	if len(call.body.bytes) == 0 {
		call.body = bodyOf(nil)
	}
	for i := 0; i < len(call.headers); i += 2 {
		request.Header.Set(call.headers[i], call.headers[i+1])
	}

	isForm := strings.HasPrefix(request.Header.Get("Content-Type"), "multipart/form-data")
	if call.isNative || call.isIndex || isForm {
		return request, nil
	}

	keys, err := c.s3.core.GetCreds()
	if err != nil {
		return nil, err
	}
	if request.Header.Get(payloadHeader) == "" {
		request.Header.Set(payloadHeader, call.body.hex())
	}
	return signer.SignV4(*request, keys.AccessKeyID, keys.SecretAccessKey, "", "us-east-1"), nil
}

const payloadHeader = "X-Amz-Content-Sha256"

// timeCommand is like command, and counts the time, including the start of the program.
func (c *caller) timeCommand(want string, args ...string) {
	began := time.Now()
	c.command(want, args...)
	c.seconds = append(c.seconds, time.Since(began).Seconds())
}

// command runs gostore-admin, whose JSON must contain want.
func (c *caller) command(want string, args ...string) {
	if c.err != nil {
		return
	}

	output, err := c.target.admin(c.ctx, append(args, "--json")...).CombinedOutput()
	if err == nil && !bytes.Contains(output, []byte(want)) {
		err = fmt.Errorf("the output lacks %s", want)
	}
	if err != nil {
		const shown = 500 // bytes: lines of progress come first
		c.err = fmt.Errorf("gostore-admin %s: %w: %q", args[0], err, output[max(len(output)-shown, 0):])
	}
}
