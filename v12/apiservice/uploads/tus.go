package uploads

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"unicode"

	"gostore/chapter12/apiservice/objects"
	"gostore/chapter12/es"
	"gostore/common/httpd"
)

const version = "1.0.0"

// options handles OPTIONS requests, which do not need a Tus-Resumable header.
func options(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Tus-Resumable", version)
	w.Header().Set("Tus-Version", version)
	w.Header().Set("Tus-Max-Size", strconv.FormatInt(objects.MaxPieces*objects.MaxPiece, 10))
	w.Header().Set("Tus-Extension", "creation,creation-with-upload,expiration,termination")
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// overridden uses the method in X-HTTP-Method-Override, because some clients can only send POST.
func overridden(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if method := r.Header.Get("X-HTTP-Method-Override"); method != "" {
			r = r.WithContext(r.Context()) // a copy
			r.Method = method
		}
		next.ServeHTTP(w, r)
	})
}

// tus wraps the handlers of all other methods. Client and server must both send the protocol version.
func tus(handle httpd.Handler) httpd.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Tus-Resumable", version)
		if r.Header.Get("Tus-Resumable") != version {
			err := httpd.Errorf(http.StatusPreconditionFailed,
				"send Tus-Resumable: %s (tus is the protocol of resumable uploads)", version)
			err.Header = http.Header{"Tus-Resumable": {version}, "Tus-Version": {version}}
			return err
		}
		return tusError(r.Method, handle(w, r))
	}
}

// tusError adds the protocol version to an error response. For HEAD it turns 503 into 423, because after a 503
// tus-js-client would start a new upload.
func tusError(method string, err error) error {
	var e *httpd.Error
	if !errors.As(err, &e) {
		return err
	}
	answer := *e
	answer.Header = http.Header{"Tus-Resumable": {version}}
	for key, values := range e.Header {
		answer.Header[key] = values
	}
	if method == http.MethodHead && e.Status == http.StatusServiceUnavailable {
		answer.Status = http.StatusLocked
	}
	return errors.Join(&answer, err)
}

// parseCreation returns the first record of an upload. A tus client sends Upload-Length and Upload-Metadata instead of
// the headers of a PUT. It may also send the digest of the object, in the same header as a PUT.
func parseCreation(r *http.Request) (first es.Record, err error) {
	for _, header := range []string{
		"Upload-Defer-Length", "Upload-Concat", "If-Match", "If-None-Match", "If-Unmodified-Since",
	} {
		if r.Header.Get(header) != "" {
			return first, httpd.Errorf(http.StatusBadRequest, "header %s is not supported for uploads", header)
		}
	}
	size, err := strconv.ParseUint(r.Header.Get("Upload-Length"), 10, 63)
	if err != nil {
		return first, httpd.Errorf(http.StatusBadRequest, "header Upload-Length: %.40q is not a number of bytes",
			r.Header.Get("Upload-Length"))
	}
	put := r.Clone(r.Context())
	put.ContentLength = int64(size)
	put.Header.Del("Content-Type") // describes the body of this request, not the object
	first.Metadata = r.Header.Get("Upload-Metadata")
	if err := setMetadata(put.Header, first.Metadata); err != nil {
		return first, err
	}
	m, err := objects.ParseMetadata(put)
	if err == nil && r.Header.Get("Digest")+r.Header.Get("Repr-Digest") != "" {
		m, _, err = objects.ParsePut(put)
	}
	first.Object = &m
	return first, err
}

// isNoToken reports whether c is not allowed in a header name (RFC 9110, section 5.6.2).
func isNoToken(c rune) bool {
	return c > '~' || !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("!#$%&'*+-.^_`|~", c)
}

// setMetadata converts Upload-Metadata to headers of a PUT. Upload-Metadata is a list of keys, each with a value in
// base64. The file type becomes the Content-Type, everything else becomes user metadata.
func setMetadata(header http.Header, metadata string) error {
	for pair := range strings.SplitSeq(metadata, ",") {
		key, encoded, _ := strings.Cut(strings.TrimSpace(pair), " ")
		value, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil || strings.ContainsFunc(key, isNoToken) || strings.ContainsFunc(string(value), unicode.IsControl) {
			return httpd.Errorf(http.StatusBadRequest, "header Upload-Metadata: %.100q is not a key, a space and base64", pair)
		}
		switch key {
		case "":
		case "filetype", "contentType":
			header.Set("Content-Type", string(value))
		default:
			header.Set(objects.MetaPrefix+key, string(value))
		}
	}
	return nil
}
