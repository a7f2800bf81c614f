package s3

import (
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"

	"gostore/chapter12/apiservice/signature"
	"gostore/chapter12/es"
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

func refuse(code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func hasCode(err error, code string) bool {
	refused, is := errors.AsType[*Error](err)
	return is && refused.Code == code
}

func errOtherHash() error {
	return refuse("XAmzContentSHA256Mismatch", "the content has another hash than X-Amz-Content-Sha256 says")
}

// statuses by error code. Other codes have the status 404 if they say that something is missing, and otherwise 400.
//
//nolint:gochecknoglobals // never changes
var statuses = map[string]int{
	"AccessDenied":               http.StatusForbidden,
	"BucketNotEmpty":             http.StatusConflict,
	"InsufficientStorage":        http.StatusInsufficientStorage,
	"InternalError":              http.StatusInternalServerError,
	"InvalidAccessKeyId":         http.StatusForbidden,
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

// codes by status, for errors of other packages.
//
//nolint:gochecknoglobals // never changes
var codes = map[int]string{
	http.StatusBadRequest:                   "InvalidRequest",
	http.StatusRequestTimeout:               "RequestTimeout",
	http.StatusNotFound:                     "NoSuchKey",
	http.StatusConflict:                     "ConditionalRequestConflict",
	http.StatusPreconditionFailed:           "PreconditionFailed",
	http.StatusRequestEntityTooLarge:        "EntityTooLarge",
	http.StatusRequestedRangeNotSatisfiable: "InvalidRange",
	http.StatusInsufficientStorage:          "InsufficientStorage",
	http.StatusServiceUnavailable:           "ServiceUnavailable",
}

// asError converts any error to an S3 error, and returns its status too.
func asError(err error) (refused *Error, status int) {
	var unsigned *signature.Error
	switch {
	case errors.As(err, &refused):
	case errors.As(err, &unsigned):
		refused = &Error{Code: unsigned.Code, Message: unsigned.Message}
	case errors.Is(err, es.ErrNotFound):
		refused = &Error{Code: "NoSuchKey", Message: "there is no such object"}
	default:
		other := httpd.AsError(err)
		refused = &Error{Code: codes[other.Status], Message: other.Message, Header: other.Header}
		if refused.Code == "" {
			refused.Code = "InternalError"
		}
		return refused, other.Status
	}
	if status, known := statuses[refused.Code]; known {
		return refused, status
	}
	if strings.HasPrefix(refused.Code, "NoSuch") || strings.HasSuffix(refused.Code, "NotFoundError") {
		return refused, http.StatusNotFound
	}
	return refused, http.StatusBadRequest
}

// inXML converts an error to one whose response is XML, as S3 clients expect.
func inXML(r *http.Request, err error) error {
	if err == nil {
		return nil
	}
	refused, status := asError(err)
	answer := httpd.Errorf(status, "%v", refused)
	if status == http.StatusServiceUnavailable {
		answer.RetryAfter = 1
	}
	id := requestid.Of(r.Context())
	answer.Header = http.Header{"Content-Type": {"application/xml"}, "X-Amz-Request-Id": {id}}
	maps.Copy(answer.Header, refused.Header)
	if r.Method != http.MethodHead {
		answer.Body = document(struct {
			XMLName                            xml.Name `xml:"Error"`
			Code, Message, Resource, RequestId string
		}{Code: refused.Code, Message: refused.Message, Resource: r.URL.Path, RequestId: id})
	}
	return errors.Join(answer, err)
}

// namespace of the XML in all responses except errors.
const namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// document encodes v in XML.
func document(v any) string {
	text, err := xml.Marshal(v)
	if err != nil {
		panic(err) // a mistake in a type of this package
	}
	return xml.Header + string(text)
}

// noContent responds with 204 unless there is an error.
func noContent(w http.ResponseWriter, err error) error {
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

func send(w http.ResponseWriter, v any) error {
	text := document(v)
	w.Header().Set("Content-Type", "application/xml")
	_, err := w.Write([]byte(text))
	return err
}
