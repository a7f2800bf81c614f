package s3

import (
	"context"
	"io"
	"strings"

	"gostore/chapter10/es"
)

// A client may complete an upload with a checksum whose algorithm it did not announce when it began
// the upload. Nothing says then which type it means, so either will do.

// bothChecksums has the two types of checksum of a multipart object. An unknown one is "".
type bothChecksums struct {
	full      string
	composite string
}

func (b bothChecksums) include(sum string) bool {
	return sum == b.full || withoutPartCount(sum) == withoutPartCount(b.composite)
}

// canRefute reports whether a checksum is certainly wrong unless b includes it.
func (b bothChecksums) canRefute(sum string) bool {
	isComposite := strings.Contains(sum, "-")
	return b.composite != "" && (isComposite || b.full != "")
}

// verifyUnannounced verifies the checksum of a completion if the version has none with its
// algorithm. It uses the checksums of the parts, or else reads the parts. If that would take more
// than maxRehashedSize bytes, it accepts the checksum.
func (s *Service) verifyUnannounced(r *request, version es.Metadata, parts []es.Metadata) error {
	algorithm, want, err := parseChecksum(r.Header)
	if err != nil {
		return err
	}
	if want == "" || version.Headers[checksumPrefix+algorithm] != "" {
		return nil
	}

	got, err := combineBoth(algorithm, parts)
	if err != nil {
		return err
	}

	if !got.include(want) && !got.canRefute(want) {
		if version.Size > maxRehashedSize {
			return nil
		}
		got, err = s.computeBoth(r.Context(), algorithm, parts)
		if err != nil {
			return err
		}
	}

	if !got.include(want) {
		return refuse("BadDigest", "the parts do not have the %s%s %.100s", checksumPrefix, algorithm, want)
	}
	return nil
}

// combineBoth returns the checksums that follow from the stored ones of the parts.
func combineBoth(algorithm string, parts []es.Metadata) (bothChecksums, error) {
	var sums bothChecksums
	var err error

	sums.composite, err = combineChecksums(algorithm, composite, parts)
	if err != nil || !isCRC(algorithm) {
		return sums, err
	}

	sums.full, err = combineChecksums(algorithm, fullObject, parts)
	return sums, err
}

// computeBoth reads the parts, and returns both checksums.
func (s *Service) computeBoth(ctx context.Context, algorithm string, parts []es.Metadata) (bothChecksums, error) {
	ofObject := newHash(algorithm)
	ofSums := newHash(algorithm)
	for _, part := range parts {
		ofPart := newHash(algorithm)
		if err := s.copyContent(ctx, io.MultiWriter(ofObject, ofPart), part); err != nil {
			return bothChecksums{}, err
		}
		ofSums.Write(ofPart.Sum(nil))
	}
	return bothChecksums{full: base64Sum(ofObject), composite: base64Sum(ofSums)}, nil
}
