// Package secrets reads a secret that is typed or piped.
package secrets

import (
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxInput is more than any secret takes, even in UTF-16.
const maxInput = 1024

// Read returns the text in r, without a byte order mark or outer white space. r may hold UTF-16.
func Read(r io.Reader) (string, error) {
	decoded := transform.NewReader(io.LimitReader(r, maxInput), unicode.BOMOverride(transform.Nop))

	text, err := io.ReadAll(decoded)
	if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(text)), nil
}
