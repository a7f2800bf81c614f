package s3

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"
	"time"

	"gostore/common/httpd"
)

// maxSilence is how long a slow request sends nothing. boto3 and nginx give up after a minute.
const maxSilence = 10 * time.Second

// slowResponse is the response to a request that may take longer than a client waits in silence. As
// in S3, it then begins with 200 and white space, and ends with the result or the error. A quick
// request gets an ordinary response.
type slowResponse struct {
	w           http.ResponseWriter
	r           *request
	silentSince time.Time
	hasBegun    bool
}

func newSlowResponse(w http.ResponseWriter, r *request) *slowResponse {
	return &slowResponse{w: w, r: r, silentSince: time.Now()}
}

// Write takes the bytes that the request works on, and discards them. It sends a space if the client
// has heard nothing for maxSilence. If the client has left, the error ends the work.
func (s *slowResponse) Write(p []byte) (int, error) {
	if time.Since(s.silentSince) < maxSilence {
		return len(p), nil
	}

	text := " "
	if !s.hasBegun {
		s.w.Header().Set("Content-Type", "application/xml")
		text = xml.Header + text // parsers allow no white space before the declaration
	}
	s.hasBegun = true
	s.silentSince = time.Now()

	if err := s.flush(text); err != nil {
		return 0, fmt.Errorf("keep the client waiting: %w", err)
	}
	return len(p), nil
}

// send ends the response with v as XML.
func (s *slowResponse) send(v any) error {
	if !s.hasBegun {
		return sendXML(s.w, v)
	}
	return s.flush(strings.TrimPrefix(encodeXML(v), xml.Header))
}

// fail returns err, or sends it if it is too late for a status.
func (s *slowResponse) fail(err error) error {
	if !s.hasBegun {
		return err
	}

	httpd.AddLogField(s.w, "lateError", err.Error())
	s3Err, _ := toS3Error(err)
	return s.send(newErrorResult(s.r.Request, s3Err))
}

func (s *slowResponse) flush(text string) error {
	if err := httpd.Send(s.w, strings.NewReader(text), int64(len(text))); err != nil {
		return err
	}
	return http.NewResponseController(s.w).Flush()
}
