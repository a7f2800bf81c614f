package s3

import (
	"io"
	"net/http"
	"strings"

	"gostore/chapter12/tenants/signature"
)

// A body in the aws-chunked format may end with trailers. The store reads only a checksum there, so
// it refuses all others. If it ignored a lock, the client would rely on a protection that its
// object does not have. Package httpd refuses the trailers of HTTP itself.

const trailerHeader = "X-Amz-Trailer"

// checkAnnouncedTrailer returns an error if a request announces anything but one checksum.
func checkAnnouncedTrailer(header http.Header) error {
	name := header.Get(trailerHeader)
	if name == "" {
		return nil
	}

	algorithm, isChecksum := strings.CutPrefix(http.CanonicalHeaderKey(name), checksumPrefix)
	if !isChecksum || !isAlgorithm(algorithm) {
		return refuse("InvalidRequest", "%s: %.80q is not a checksum such as x-amz-checksum-crc32: "+
			"send every other header before the body", trailerHeader, name)
	}
	return nil
}

// checkTrailers returns an error if a payload that has been read to its end has another trailer
// than the announced one, which may be "".
func checkTrailers(payload *signature.Payload, announced string) error {
	for name := range payload.Trailer {
		if !strings.EqualFold(name, announced) {
			return refuse("MalformedTrailerError", "%s does not announce the trailer %.80q: "+
				"only a checksum may come after the body", trailerHeader, name)
		}
	}
	return nil
}

// skipBody is for an operation that takes a lock, but no body. If there is a body that could end
// with a trailer, skipBody reads it, and then authorizes the request again.
func (s *Service) skipBody(w http.ResponseWriter, r *request) error {
	isAWSChunked := strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-")
	mayHaveTrailer := r.ContentLength < 0 || (r.ContentLength > 0 && isAWSChunked)
	if !mayHaveTrailer {
		return nil
	}

	payload, err := r.signature.Payload(r.Request, r.newBody(w))
	if err != nil {
		return err
	}

	size, err := io.Copy(io.Discard, io.LimitReader(payload, maxXMLSize))
	if err != nil {
		return err
	}
	if size == maxXMLSize {
		return refuse("InvalidRequest", "%s takes no body", r.operation.name)
	}

	if err := checkTrailers(payload, r.Header.Get(trailerHeader)); err != nil {
		return err
	}
	return s.reauthorize(r)
}
