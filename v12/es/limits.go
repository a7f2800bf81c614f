package es

import (
	"encoding/json"
	"net/http"

	"gostore/common/httpd"
)

// The journal copies each document whenever it is written, so what clients put into one needs a
// bound. Counting the bytes of the request is not enough: in JSON, a < takes six. Only requests are
// checked. What is stored already can still be read, copied and recovered.
//
// The store adds to what is checked here, such as the sizes of parts, or the tags of a copy's
// source. A version with pieces has all that twice, and a list of up to 2.5 MB.

// MaxDescription limits what a client says about an object or an upload: its name, headers, tags
// and user metadata. The longest key and the 8 KiB of headers that S3 accepts always fit.
const MaxDescription = 64 << 10

// CheckSize returns a 400 if value takes more than limit bytes in a document. what names the value,
// in the plural.
func CheckSize(what string, value any, limit int) error {
	size := StoredSize(value)
	if size <= limit {
		return nil
	}

	return httpd.Errorf(http.StatusBadRequest,
		"%s take %d bytes in JSON, at most %d are stored: shorten them", what, size, limit)
}

// StoredSize returns how many bytes value takes in a document.
func StoredSize(value any) int {
	encoded, _ := json.Marshal(value) // never fails for what we store
	return len(encoded)
}
