package hash

import (
	"fmt"
	"net/http"
	"strings"
)

// howTo tells clients how to compute a digest.
const howTo = `send "Digest: SHA-256=" and the base64 of the SHA-256 of the body, from: ` +
	"openssl dgst -sha256 -binary FILE | base64"

// FromHeader returns the SHA-256 of the body that a request announces, in either of these headers:
//
//	Digest: SHA-256=BASE64                (RFC 3230, as in the book)
//	Repr-Digest: sha-256=:BASE64:         (RFC 9530, which replaced it)
//
// It ignores other algorithms. It returns an error if there is no SHA-256, or if there are two
// different ones.
func FromHeader(header http.Header) (Hash, error) {
	hashes, err := announcedHashes(header)
	if err != nil {
		return Hash{}, err
	}
	if len(hashes) == 0 {
		return Hash{}, fmt.Errorf("%w: there is none: %s", ErrInvalid, howTo)
	}

	first := hashes[0]
	for _, other := range hashes[1:] {
		if other != first {
			return Hash{}, fmt.Errorf("%w: the request announces two different ones", ErrInvalid)
		}
	}
	return first, nil
}

// announcedHashes returns every SHA-256 in the header.
func announcedHashes(header http.Header) ([]Hash, error) {
	fields := []struct{ name, quote string }{
		{name: "Digest", quote: ""},
		{name: "Repr-Digest", quote: ":"},
	}

	var hashes []Hash
	for _, field := range fields {
		// A field is a list of ALGORITHM=VALUE, which may be spread over several lines.
		list := strings.Join(header.Values(field.name), ",")
		for member := range strings.SplitSeq(list, ",") {
			algorithm, value, _ := strings.Cut(strings.TrimSpace(member), "=")
			if !strings.EqualFold(algorithm, "SHA-256") {
				continue
			}

			sum, err := parseQuoted(value, field.quote)
			if err != nil {
				return nil, fmt.Errorf("header %s: %w: %s", field.name, err, howTo)
			}
			hashes = append(hashes, sum)
		}
	}
	return hashes, nil
}

// parseQuoted reads a hash that stands between two quotes. quote is a colon, or "" for none.
func parseQuoted(value, quote string) (Hash, error) {
	inside, hasOpening := strings.CutPrefix(value, quote)
	inside, hasClosing := strings.CutSuffix(inside, quote)
	if !hasOpening || !hasClosing {
		return Hash{}, fmt.Errorf("%w: %.100q is not between colons", ErrInvalid, value)
	}

	return Parse(inside)
}

// SetHeader adds h to a response, in both headers that FromHeader reads.
func SetHeader(header http.Header, h Hash) {
	header.Set("Digest", "SHA-256="+h.String())
	header.Set("Repr-Digest", "sha-256=:"+h.String()+":")
}
