// Package esreply interprets the responses of Elasticsearch and OpenSearch for the packages es. It
// recognizes those that a proxy has sent in their place, and explains some refusals.
package esreply

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// ErrForeign means that a response is not from Elasticsearch.
var ErrForeign = errors.New("the response is not from Elasticsearch: check ES_SERVER, and any proxy")

// maxRefusalBytes limits the body of a 404 or 409. Those of Elasticsearch are far shorter.
const maxRefusalBytes = 1 << 20

// RoundTrip sends a request to Elasticsearch through next. It returns ErrForeign if another server
// has sent a success, a redirect, a 404 or a 409, because the caller would act on those. A proxy may
// send 404 while Elasticsearch is down, for example.
//
// It judges by the body, so the request must not be a HEAD. No header would do: OpenSearch does not
// name itself in one, and gateways send JSON too.
func RoundTrip(next http.RoundTripper, r *http.Request) (*http.Response, error) {
	response, err := next.RoundTrip(r)
	if err != nil {
		return nil, err
	}

	if err := check(response); err != nil {
		_ = response.Body.Close() // only read
		return nil, fmt.Errorf("status %d: %w", response.StatusCode, err)
	}
	return response, nil
}

// check returns ErrForeign as RoundTrip describes. The whole body can still be read afterwards.
func check(response *http.Response) error {
	switch status := response.StatusCode; {
	case status < http.StatusMultipleChoices:
		return checkSuccess(response)
	case status < http.StatusBadRequest:
		return ErrForeign // Elasticsearch never redirects, and net/http would repeat a PUT as a GET
	case status == http.StatusNotFound, status == http.StatusConflict:
		return checkRefusal(response)
	default:
		return nil // the request has failed in any case
	}
}

// checkSuccess accepts a body that begins like a JSON object. It reads no further, because the body
// may be large.
func checkSuccess(response *http.Response) error {
	const bufferBytes = 16 // larger reads bypass the buffer

	body := bufio.NewReaderSize(response.Body, bufferBytes)
	replaceBody(response, body)

	first, err := body.Peek(1)
	if err != nil && err != io.EOF {
		return err
	}
	if string(first) != "{" {
		return ErrForeign
	}
	return nil
}

// refusal is the body of a 404 or 409. Elasticsearch sets one of these fields.
type refusal struct {
	Error    struct{ Type string } // such as index_not_found_exception
	Found    *bool                 // if a document is missing
	NumFreed *int                  `json:"num_freed"` // if a scroll to be cleared has already ended
}

// checkRefusal accepts the bodies with which Elasticsearch says that something is missing or taken.
func checkRefusal(response *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxRefusalBytes))
	if err != nil {
		return err
	}
	replaceBody(response, bytes.NewReader(body))

	var r refusal
	if err := json.Unmarshal(body, &r); err != nil {
		return ErrForeign
	}

	isException := strings.HasSuffix(r.Error.Type, "_exception")
	if isException || r.Found != nil || r.NumFreed != nil {
		return nil
	}
	return ErrForeign
}

// replaceBody makes reads of the response come from body. Close still closes the original.
func replaceBody(response *http.Response, body io.Reader) {
	response.Body = struct {
		io.Reader
		io.Closer
	}{body, response.Body}
}
