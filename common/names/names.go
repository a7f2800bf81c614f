// Package names defines which names objects may have, and how they are written in URLs and as file
// names.
package names

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"
)

// MaxBytes is the maximum length of a name, in bytes of UTF-8.
const MaxBytes = 500

// maxFileBytes is the maximum length of a file name on common file systems, in bytes.
const maxFileBytes = 255

// ErrInvalid is wrapped by every error of this package. The whole message can be sent to the
// client.
var ErrInvalid error = badRequest("invalid object name")

// badRequest makes gostore/common/httpd respond with 400.
type badRequest string

func (e badRequest) Error() string { return string(e) }
func (badRequest) HTTPStatus() int { return http.StatusBadRequest }

// FromPath returns the NAME in an escaped URL path such as /objects/NAME: one segment,
// percent-decoded. It needs the escaped path, because a slash in a name is written %2F and would
// look like a separator once decoded.
func FromPath(escapedPath string) (string, error) {
	path := strings.TrimPrefix(escapedPath, "/")
	_, segment, _ := strings.Cut(path, "/")
	if strings.Contains(segment, "/") {
		return "", fmt.Errorf("%w: it contains a slash: write it as %%2F", ErrInvalid)
	}

	name, err := url.PathUnescape(segment)
	if err != nil {
		return "", fmt.Errorf("%w: %v: write a percent sign as %%25", ErrInvalid, err)
	}

	if err := Check(name); err != nil {
		return "", err
	}
	return name, nil
}

// Check returns an error if name is not valid. A valid name has 1 to MaxBytes bytes of UTF-8
// without NUL, and is not "." or "..", which HTTP clients and proxies remove from paths.
func Check(name string) error {
	switch {
	case name == "":
		return fmt.Errorf("%w: it is empty: name the object in the path", ErrInvalid)
	case name == "." || name == "..":
		return fmt.Errorf("%w: %q is not a name", ErrInvalid, name)
	case len(name) > MaxBytes:
		return fmt.Errorf("%w: it has %d bytes, at most %d are allowed", ErrInvalid, len(name), MaxBytes)
	case !utf8.ValidString(name):
		return fmt.Errorf("%w: it is not UTF-8", ErrInvalid)
	case strings.ContainsRune(name, 0):
		return fmt.Errorf("%w: it contains a NUL character", ErrInvalid)
	}
	return nil
}

// Segment escapes a name as one path segment of a URL. FromPath reverses it.
func Segment(name string) string {
	return url.PathEscape(name)
}

// File returns the file name of an object. Different objects get different files, and no name can
// escape from the store's directory. On a file system that ignores case, names that differ only in
// case share a file. That is one reason why chapter 3 separates names from files.
func File(name string) (string, error) {
	if err := Check(name); err != nil {
		return "", err
	}

	fileName := url.PathEscape(name)
	if len(fileName) > maxFileBytes {
		return "", fmt.Errorf("%w: escaped as a file name it has %d bytes, at most %d are allowed: use a shorter one",
			ErrInvalid, len(fileName), maxFileBytes)
	}
	return fileName, nil
}
