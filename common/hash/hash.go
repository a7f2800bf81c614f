// Package hash computes, prints, parses and checks SHA-256 hashes.
package hash

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/http"
)

// ErrInvalid means that the text is not a hash, ErrMismatch that some data has the wrong hash.
// Returned errors wrap them, and can be sent to clients.
var (
	ErrInvalid  error = badRequest("invalid SHA-256")
	ErrMismatch error = badRequest("wrong SHA-256")
)

// badRequest makes gostore/common/httpd respond with 400.
type badRequest string

func (e badRequest) Error() string { return string(e) }
func (badRequest) HTTPStatus() int { return http.StatusBadRequest }

// Hash is the SHA-256 of some bytes.
type Hash [sha256.Size]byte

// Of returns the hash of b.
func Of(b []byte) Hash { return sha256.Sum256(b) }

// String returns the hash as it appears in the API and in metadata: 44 characters of base64 (RFC
// 4648, section 4).
func (h Hash) String() string { return base64.StdEncoding.EncodeToString(h[:]) }

// Hex returns the hash as it appears in file names and between services. Two hashes in base64 may
// differ only in case, which some file systems ignore.
func (h Hash) Hex() string { return hex.EncodeToString(h[:]) }

// Parse reads a hash in the format of String, and accepts no other spelling.
func Parse(text string) (Hash, error) {
	sum, err := base64.StdEncoding.Strict().DecodeString(text)
	isHash := err == nil && len(sum) == sha256.Size

	// The decoder also accepts line breaks, so encode the result again and compare.
	if !isHash || base64.StdEncoding.EncodeToString(sum) != text {
		return Hash{}, fmt.Errorf("%w: %.100q is not 44 characters of base64 (RFC 4648, section 4)", ErrInvalid, text)
	}
	return Hash(sum), nil
}

// ParseHex reads a hash in the format of Hex, and accepts no other spelling.
func ParseHex(hexHash string) (Hash, error) {
	sum, err := hex.DecodeString(hexHash)
	isHash := err == nil && len(sum) == sha256.Size

	// The decoder also accepts upper case, so encode the result again and compare.
	if !isHash || hex.EncodeToString(sum) != hexHash {
		return Hash{}, fmt.Errorf("%w: %.100q is not 64 hexadecimal digits in lower case", ErrInvalid, hexHash)
	}
	return Hash(sum), nil
}
