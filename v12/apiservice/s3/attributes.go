package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

// getAttributes returns the ETag, checksum, parts and size of an object.
func (s *Service) getAttributes(w http.ResponseWriter, r *request) error {
	m, missing := s.findVersion(w, r)
	var result struct {
		XMLName      xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ GetObjectAttributesResponse"`
		ETag         string   `xml:",omitempty"`
		Checksum     *checksum
		ObjectParts  *objectParts
		StorageClass string `xml:",omitempty"`
		ObjectSize   *int64
	}
	for name := range strings.SplitSeq(strings.Join(r.Header.Values("X-Amz-Object-Attributes"), ","), ",") {
		var err error
		switch name = strings.TrimSpace(name); name {
		case "ETag":
			result.ETag = strings.Trim(etag(m), `"`)
		case "Checksum":
			if sum := checksumOf(m); sum.Sum != nil {
				sum.Sum[0].Value, _, _ = strings.Cut(sum.Sum[0].Value, "-") // here S3 omits the number of parts
				result.Checksum = &sum
			}
		case "ObjectParts":
			result.ObjectParts, err = s.objectParts(r, m)
		case "StorageClass":
			result.StorageClass = "STANDARD"
		case "ObjectSize":
			result.ObjectSize = &m.Size
		case "":
			err = refuse("InvalidRequest", "the header X-Amz-Object-Attributes must name the attributes")
		default:
			err = refuse("InvalidArgument", "%.80q is not the name of an attribute", name)
		}
		if err != nil {
			return err
		}
	}
	if missing != nil {
		return missing
	}
	r.setVersionHeader(w, m)
	w.Header().Set("Last-Modified", buckets.Modified(m).Format(http.TimeFormat))
	return send(w, result)
}

type objectParts struct {
	PartsCount, PartNumberMarker, NextPartNumberMarker, MaxParts int

	IsTruncated bool
	Parts       []objectPart `xml:"Part"`
}

type objectPart struct {
	PartNumber int
	Size       int64
	checksum
}

// objectParts returns the requested page of a version's parts, or nil if it was not uploaded in parts.
func (s *Service) objectParts(r *request, m es.Metadata) (*objectParts, error) {
	sizes := sizesOfParts(m)
	limit, err := number("X-Amz-Max-Parts", r.Header.Get("X-Amz-Max-Parts"), maxKeys)
	after, err2 := number("X-Amz-Part-Number-Marker", cmp.Or(r.Header.Get("X-Amz-Part-Number-Marker"), "0"), len(sizes))
	if err := cmp.Or(err, err2); err != nil || sizes == nil {
		return nil, err
	}
	end := min(after+limit, len(sizes))
	page := &objectParts{len(sizes), after, end, limit, end < len(sizes), nil}
	sums, err := s.partSums(r.Context(), m, after, end-after)
	for i, sum := range sums {
		page.Parts = append(page.Parts, objectPart{after + i + 1, sizes[after+i], sum})
	}
	return page, err
}
