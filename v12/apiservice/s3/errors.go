package s3

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/quota"
	"gostore/chapter12/tenants/signature"
	"gostore/common/budget"
	"gostore/common/httpd"
	"gostore/common/requestid"
)

// Error is an S3 error. The code determines the status.
type Error struct {
	Code    string
	Message string
	Header  http.Header
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// refuse returns an *Error with one of the error codes of S3.
func refuse(code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// hasCode reports whether err is an *Error with this code.
func hasCode(err error, code string) bool {
	s3Err, ok := errors.AsType[*Error](err)
	return ok && s3Err.Code == code
}

func errHashMismatch() error {
	return refuse("XAmzContentSHA256Mismatch", "the content has another hash than X-Amz-Content-Sha256 says")
}

// statusByCode has the error codes whose HTTP status is neither 400 nor 404.
//
//nolint:gochecknoglobals // never changes
var statusByCode = map[string]int{
	"AccessDenied":               http.StatusForbidden,
	"BucketAlreadyOwnedByYou":    http.StatusConflict,
	"BucketNotEmpty":             http.StatusConflict,
	"InsufficientStorage":        http.StatusInsufficientStorage,
	"InternalError":              http.StatusInternalServerError,
	"InvalidAccessKeyId":         http.StatusForbidden,
	"InvalidBucketState":         http.StatusConflict,
	"InvalidPartNumber":          http.StatusRequestedRangeNotSatisfiable,
	"InvalidRange":               http.StatusRequestedRangeNotSatisfiable,
	"MethodNotAllowed":           http.StatusMethodNotAllowed,
	"MissingContentLength":       http.StatusLengthRequired,
	"NotImplemented":             http.StatusNotImplemented,
	"PreconditionFailed":         http.StatusPreconditionFailed,
	"RequestTimeTooSkewed":       http.StatusForbidden,
	"ServiceUnavailable":         http.StatusServiceUnavailable,
	"SignatureDoesNotMatch":      http.StatusForbidden,
	"ConditionalRequestConflict": http.StatusConflict,
}

// codeByStatus has the S3 codes for errors of other packages, which only have an HTTP status.
//
//nolint:gochecknoglobals // never changes
var codeByStatus = map[int]string{
	http.StatusBadRequest:                   "InvalidRequest",
	http.StatusForbidden:                    "AccessDenied",
	http.StatusRequestTimeout:               "RequestTimeout",
	http.StatusNotFound:                     "NoSuchKey",
	http.StatusConflict:                     "ConditionalRequestConflict",
	http.StatusPreconditionFailed:           "PreconditionFailed",
	http.StatusRequestEntityTooLarge:        "EntityTooLarge",
	http.StatusRequestedRangeNotSatisfiable: "InvalidRange",
	http.StatusInsufficientStorage:          "InsufficientStorage",
	http.StatusServiceUnavailable:           "ServiceUnavailable",
}

// statusOf returns the HTTP status for an error code.
func statusOf(code string) int {
	if status, ok := statusByCode[code]; ok {
		return status
	}
	if strings.HasPrefix(code, "NoSuch") || strings.HasSuffix(code, "NotFoundError") {
		return http.StatusNotFound
	}
	return http.StatusBadRequest
}

// toS3Error converts any error to an S3 error, and returns its HTTP status too.
func toS3Error(err error) (converted *Error, status int) {
	if s3Err, ok := errors.AsType[*Error](err); ok {
		return s3Err, statusOf(s3Err.Code)
	}
	if signatureErr, ok := errors.AsType[*signature.Error](err); ok {
		return &Error{Code: signatureErr.Code, Message: signatureErr.Message}, statusOf(signatureErr.Code)
	}
	if errors.Is(err, budget.ErrExhausted) {
		return &Error{Code: "SlowDown", Message: err.Error()}, http.StatusServiceUnavailable
	}
	if errors.Is(err, quota.ErrExceeded) {
		code := quota.ErrExceeded.Error()
		return &Error{Code: code, Message: strings.TrimPrefix(err.Error(), code+": ")}, http.StatusForbidden
	}
	if errors.Is(err, es.ErrNotFound) {
		return &Error{Code: "NoSuchKey", Message: "there is no such object"}, http.StatusNotFound
	}

	httpErr := httpd.AsError(err)
	code, ok := codeByStatus[httpErr.Status]
	if !ok {
		code = "InternalError"
	}
	return &Error{Code: code, Message: httpErr.Message, Header: httpErr.Header}, httpErr.Status
}

// errorResult is the body of an error response.
type errorResult struct {
	XMLName   xml.Name `xml:"Error"`
	Code      string
	Message   string
	Resource  string
	RequestId string
}

func newErrorResult(r *http.Request, s3Err *Error) errorResult {
	return errorResult{
		Code:      s3Err.Code,
		Message:   shorten(s3Err.Message),
		Resource:  shorten(r.URL.Path),
		RequestId: requestid.Of(r.Context()),
	}
}

// toXMLError converts an error to one whose response is XML, as S3 clients expect.
func toXMLError(r *http.Request, err error) error {
	s3Err, status := toS3Error(err)
	response := httpd.Errorf(status, "%v", s3Err)
	if status == http.StatusServiceUnavailable {
		response.RetryAfter = 1 // second
	}

	requestID := requestid.Of(r.Context())
	response.Header = http.Header{"Content-Type": {"application/xml"}, "X-Amz-Request-Id": {requestID}}
	maps.Copy(response.Header, s3Err.Header)

	if r.Method != http.MethodHead {
		response.Body = encodeXML(newErrorResult(r, s3Err))
	}

	if !strings.Contains(err.Error(), s3Err.Code) { // it is from a package that knows no S3
		err = fmt.Errorf("%s: %w", s3Err.Code, err)
	}
	return httpd.WithCause(response, err)
}

// shorten cuts a text that may repeat much of a request. Every valid path fits. An error stays in
// memory until the client has read it, and the budget does not count it.
func shorten(text string) string { return fmt.Sprintf("%.1100s", text) }

// namespace of the XML in all responses except errors.
const namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// encodeXML returns v as an XML document.
func encodeXML(v any) string {
	text, err := xml.Marshal(v)
	if err != nil {
		panic(err) // a mistake in a type of this package
	}
	return xml.Header + string(text)
}

// sendXML sends v as the body of the response.
func sendXML(w http.ResponseWriter, v any) error {
	text := strings.NewReader(encodeXML(v))

	w.Header().Set("Content-Type", "application/xml")
	return httpd.Send(w, text, text.Size())
}
