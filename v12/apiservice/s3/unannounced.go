package s3

import (
	"context"
	"fmt"
	"hash"
	"io"
	"strconv"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

// A client may complete an upload with a checksum whose algorithm it did not announce when it began
// the upload. Nothing says then which type it means, so either will do.

// bothChecksums has the two types of checksum of a multipart object. An unknown one is "".
type bothChecksums struct {
	full      string
	composite string
}

func (b bothChecksums) include(sum string) bool {
	return sum == b.full || isSameChecksum(sum, b.composite)
}

// verify returns an error unless b includes the checksum that a client has sent.
func (b bothChecksums) verify(algorithm, want string) error {
	if !b.include(want) {
		return refuse("BadDigest", "the parts do not have the %s%s %.100s", checksumPrefix, algorithm, want)
	}
	return nil
}

// canRefute reports whether a checksum is certainly wrong unless b includes it.
func (b bothChecksums) canRefute(sum string) bool {
	isComposite := strings.Contains(sum, "-")
	return b.composite != "" && (isComposite || b.full != "")
}

// unannouncedChecksum returns the checksum of a completion if the version has none with its
// algorithm. Otherwise want is "".
func (r *request) unannouncedChecksum(version es.Metadata) (algorithm, want string, err error) {
	algorithm, want, err = parseChecksum(r.Header)
	if err != nil || version.Headers[checksumPrefix+algorithm] != "" {
		return "", "", err
	}
	return algorithm, want, nil
}

// verifyUnannounced verifies such a checksum before the version is added. It uses the checksums of
// the parts, or else reads the parts.
func (s *Service) verifyUnannounced(r *request, version es.Metadata, parts []es.Metadata, progress io.Writer) error {
	algorithm, want, err := r.unannouncedChecksum(version)
	if err != nil || want == "" {
		return err
	}

	got, err := combineBoth(algorithm, parts)
	if err != nil {
		return err
	}
	if got.include(want) || got.canRefute(want) {
		return got.verify(algorithm, want)
	}

	hasher := newBothHasher(algorithm, progress)
	for _, part := range parts {
		if err := s.hashParts(r.Context(), hasher, part, []int64{part.Size}); err != nil {
			return err
		}
	}
	if err := hasher.sums().verify(algorithm, want); err != nil {
		return err
	}

	_, err = s.findUpload(r) // reading may take long, and the upload may have been aborted meanwhile
	return err
}

// verifyUnannouncedAgain is for a repeated completion. The parts are gone, so it reads the version.
func (s *Service) verifyUnannouncedAgain(r *request, version es.Metadata, progress io.Writer) error {
	algorithm, want, err := r.unannouncedChecksum(version)
	if err != nil || want == "" {
		return err
	}

	hasher := newBothHasher(algorithm, progress)
	if err := s.hashParts(r.Context(), hasher, version, buckets.PartSizes(version)); err != nil {
		return err
	}
	return hasher.sums().verify(algorithm, want)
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

// hashParts reads a version that consists of parts with these sizes, and adds them to hasher.
func (s *Service) hashParts(ctx context.Context, hasher *bothHasher, version es.Metadata, sizes []int64) error {
	content, err := s.Objects.OpenRange(ctx, version, 0, version.Size)
	if err != nil {
		return err
	}
	defer content.Close() // never fails

	for _, size := range sizes {
		if err := hasher.addPart(content, size); err != nil {
			return fmt.Errorf("compute the checksum of part %d: %w", hasher.count+1, err)
		}
	}
	return nil
}

// bothHasher computes both checksums from the bytes of the parts.
type bothHasher struct {
	algorithm string
	ofObject  hash.Hash
	ofSums    hash.Hash
	count     int       // of the parts so far
	progress  io.Writer // gets the bytes too
}

func newBothHasher(algorithm string, progress io.Writer) *bothHasher {
	return &bothHasher{algorithm: algorithm, ofObject: newHash(algorithm), ofSums: newHash(algorithm), progress: progress}
}

// addPart reads the next part from content.
func (h *bothHasher) addPart(content io.Reader, size int64) error {
	ofPart := newHash(h.algorithm)
	if _, err := io.CopyN(io.MultiWriter(h.ofObject, ofPart, h.progress), content, size); err != nil {
		return err
	}

	h.ofSums.Write(ofPart.Sum(nil))
	h.count++
	return nil
}

func (h *bothHasher) sums() bothChecksums {
	return bothChecksums{full: base64Sum(h.ofObject), composite: base64Sum(h.ofSums) + "-" + strconv.Itoa(h.count)}
}
