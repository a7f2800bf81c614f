package uploads

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"unicode"

	"gostore/chapter7/apiservice/objects"
	"gostore/chapter7/es"
	"gostore/common/httpd"
)

// options handles OPTIONS requests, which do not need a Tus-Resumable header.
func options(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Tus-Resumable", httpd.TusVersion)
	w.Header().Set("Tus-Version", httpd.TusVersion)
	w.Header().Set("Tus-Max-Size", strconv.FormatInt(objects.MaxPieces*objects.MaxPiece, 10))
	w.Header().Set("Tus-Extension", "creation,creation-with-upload,expiration,termination")
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// withTusVersion refuses a request for another version of the protocol.
func withTusVersion(handle httpd.Handler) httpd.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if r.Header.Get("Tus-Resumable") != httpd.TusVersion {
			err := httpd.Errorf(http.StatusPreconditionFailed,
				"send Tus-Resumable: %s (tus is the protocol of resumable uploads)", httpd.TusVersion)
			err.Header = http.Header{"Tus-Version": {httpd.TusVersion}}
			return err
		}

		return handle(w, r)
	}
}

// parseCreation returns the first record of an upload: the document that describes the object to
// come. A tus client sends Upload-Length and Upload-Metadata instead of the headers of a PUT, so
// parseCreation builds that PUT and parses it.
func parseCreation(r *http.Request) (es.Record, error) {
	unsupported := []string{
		"Upload-Defer-Length",
		"Upload-Concat",
		"If-Match",
		"If-None-Match",
	}
	for _, name := range unsupported {
		if r.Header.Get(name) != "" {
			return es.Record{}, httpd.Errorf(http.StatusBadRequest, "header %s is not supported for uploads", name)
		}
	}

	size, err := parseByteCount(r.Header, "Upload-Length")
	if err != nil {
		return es.Record{}, err
	}
	uploadMetadata := r.Header.Get("Upload-Metadata")

	put := r.Clone(r.Context())
	put.ContentLength = size
	put.Header.Del("Content-Type") // describes the body of this request, not the object
	if err := setMetadataHeaders(put.Header, uploadMetadata); err != nil {
		return es.Record{}, err
	}

	version, err := objects.ParseMetadata(put)
	if err != nil {
		return es.Record{}, err
	}

	// The digest is optional. ParsePut requires one, and adds it to the metadata.
	if r.Header.Get("Digest") != "" || r.Header.Get("Repr-Digest") != "" {
		version, _, err = objects.ParsePut(put) // _ is the hash, which version has too
		if err != nil {
			return es.Record{}, err
		}
	}

	return es.Record{Object: &version, Metadata: uploadMetadata}, nil
}

// parseByteCount returns the number of bytes in the header with this name, or a 400.
func parseByteCount(header http.Header, name string) (int64, error) {
	value := header.Get(name)
	count, err := strconv.ParseUint(value, 10, 63) // 63 bits fit into an int64
	if err != nil {
		return 0, httpd.Errorf(http.StatusBadRequest, "header %s: %.40q is not a number of bytes", name, value)
	}
	return int64(count), nil
}

// setMetadataHeaders converts Upload-Metadata to headers of a PUT. Upload-Metadata is a list of
// keys, each with a value in base64. The file type becomes the Content-Type, everything else
// becomes user metadata.
func setMetadataHeaders(header http.Header, uploadMetadata string) error {
	for pair := range strings.SplitSeq(uploadMetadata, ",") {
		key, encoded, _ := strings.Cut(strings.TrimSpace(pair), " ") // a key may have no value
		value, err := base64.StdEncoding.DecodeString(encoded)
		if err != nil || !isValidHeader(key, string(value)) {
			return httpd.Errorf(http.StatusBadRequest,
				"header Upload-Metadata: %.100q is not a key, a space and base64", pair)
		}

		switch key {
		case "":
			continue
		case "filetype", "contentType":
			header.Set("Content-Type", string(value))
		default:
			header.Set(objects.MetaPrefix+key, string(value))
		}
	}
	return nil
}

// isValidHeader reports whether name and value have only characters that a header may have.
func isValidHeader(name, value string) bool {
	for _, c := range name {
		if !isTokenChar(c) {
			return false
		}
	}
	return !strings.ContainsFunc(value, unicode.IsControl)
}

// isTokenChar reports whether c is allowed in a header name (RFC 9110, section 5.6.2).
func isTokenChar(c rune) bool {
	if c > unicode.MaxASCII {
		return false
	}
	return unicode.IsLetter(c) || unicode.IsDigit(c) || strings.ContainsRune("!#$%&'*+-.^_`|~", c)
}
