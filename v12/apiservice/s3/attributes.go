package s3

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

type attributesResult struct {
	XMLName      xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ GetObjectAttributesResponse"`
	ETag         string   `xml:",omitempty"`
	Checksum     *checksum
	ObjectParts  *objectParts
	StorageClass string `xml:",omitempty"`
	ObjectSize   *int64
}

// getAttributes sends the attributes of an object that the client asks for, such as its ETag or its
// size.
func (s *Service) getAttributes(w http.ResponseWriter, r *request) error {
	// A mistake in the request takes precedence over a missing object, so findErr has to wait until
	// the attributes have been checked.
	version, findErr := s.findVersion(r)
	result, err := s.collectAttributes(r, version)
	if err != nil {
		return err
	}
	if findErr != nil {
		return findErr
	}

	r.setVersionHeader(w, version)
	w.Header().Set("Last-Modified", buckets.Modified(version).Format(http.TimeFormat))
	return sendXML(w, result)
}

// collectAttributes returns the attributes that the request names. version may be the zero value.
func (s *Service) collectAttributes(r *request, version es.Metadata) (*attributesResult, error) {
	names := strings.Join(r.Header.Values("X-Amz-Object-Attributes"), ",")

	result := &attributesResult{}
	for name := range strings.SplitSeq(names, ",") {
		name = strings.TrimSpace(name)
		switch name {
		case "ETag":
			result.ETag = strings.Trim(etag(version), `"`)
		case "Checksum":
			result.Checksum = checksumAttribute(version)
		case "ObjectParts":
			parts, err := s.partsAttribute(r, version)
			if err != nil {
				return nil, err
			}
			result.ObjectParts = parts
		case "StorageClass":
			result.StorageClass = "STANDARD"
		case "ObjectSize":
			result.ObjectSize = &version.Size
		case "":
			return nil, refuse("InvalidRequest", "the header X-Amz-Object-Attributes must name the attributes")
		default:
			return nil, refuse("InvalidArgument", "%.80q is not the name of an attribute", name)
		}
	}
	return result, nil
}

// checksumAttribute returns the checksum of a version, or nil if it has none.
func checksumAttribute(version es.Metadata) *checksum {
	sum := checksumOf(version)
	if sum.Elements == nil {
		return nil
	}

	sum.Elements[0].Value = withoutPartCount(sum.Elements[0].Value) // here S3 omits a suffix like "-3"
	return &sum
}

type objectParts struct {
	PartsCount           int
	PartNumberMarker     int
	NextPartNumberMarker int `xml:",omitempty"`
	MaxParts             int
	IsTruncated          bool
	Parts                []objectPart `xml:"Part"`
}

type objectPart struct {
	PartNumber int
	Size       int64
	checksum
}

// partsAttribute returns the requested page of a version's parts, or nil if the version was not
// uploaded in parts.
func (s *Service) partsAttribute(r *request, version es.Metadata) (*objectParts, error) {
	sizes := buckets.PartSizes(version)

	limit, err := parseNumberUpTo("X-Amz-Max-Parts", r.Header.Get("X-Amz-Max-Parts"), maxKeys)
	if err != nil {
		return nil, err
	}
	marker := cmp.Or(r.Header.Get("X-Amz-Part-Number-Marker"), "0")
	skip, err := parseNumberUpTo("X-Amz-Part-Number-Marker", marker, len(sizes))
	if err != nil {
		return nil, err
	}
	if sizes == nil {
		return nil, nil
	}

	end := min(skip+limit, len(sizes))
	sums, err := s.readPartChecksums(r.Context(), version, skip, end-skip)
	if err != nil {
		return nil, err
	}

	page := &objectParts{
		PartsCount:       len(sizes),
		PartNumberMarker: skip,
		MaxParts:         limit,
		IsTruncated:      end < len(sizes),
	}
	if page.IsTruncated {
		page.NextPartNumberMarker = end
	}

	for i, sum := range sums {
		part := objectPart{PartNumber: skip + i + 1, Size: sizes[skip+i], checksum: sum}
		page.Parts = append(page.Parts, part)
	}
	return page, nil
}
