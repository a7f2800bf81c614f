package s3

import (
	"encoding/xml"
	"errors"
	"math"
	"net/http"
	"strconv"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

type version struct {
	XMLName   xml.Name
	VersionId string
	IsLatest  bool
	content
}

type marker struct {
	XMLName      xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ DeleteMarker"`
	Key          string
	VersionId    string
	IsLatest     bool
	LastModified string
	Owner        *owner
}

// version returns the XML element for a version or a delete marker in a list.
func (r *request) version(l listing, e buckets.Entry) any {
	if buckets.IsMarker(e.Metadata) {
		return marker{
			Key: l.encodeKey(e.Key(r.bucket)), VersionId: buckets.IDOf(e.Metadata), IsLatest: e.IsLatest, Owner: r.owner(),
			LastModified: buckets.Modified(e.Metadata).Format(timeFormat),
		}
	}
	c := r.content(l, e)
	c.Owner = r.owner()
	name := xml.Name{Space: namespace, Local: "Version"}
	return version{XMLName: name, VersionId: buckets.IDOf(e.Metadata), IsLatest: e.IsLatest, content: c}
}

func (s *Service) listVersions(w http.ResponseWriter, r *request) error {
	var result struct {
		XMLName             xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListVersionsResult"`
		Name                string
		Prefix              string
		KeyMarker           string
		VersionIdMarker     string
		NextKeyMarker       string `xml:",omitempty"`
		NextVersionIdMarker string `xml:",omitempty"`
		Delimiter           string `xml:",omitempty"`
		EncodingType        string `xml:",omitempty"`
		MaxKeys             int
		IsTruncated         bool
		Versions            []any
		CommonPrefixes      []folder
	}
	l, err := r.listing("max-keys")
	if err != nil {
		return err
	}
	keyMarker, idMarker := r.query.Get("key-marker"), r.query.Get("version-id-marker")
	start := l.start(keyMarker)
	if idMarker != "" {
		if start.Version, err = s.markerNumber(r, keyMarker, idMarker); err != nil {
			return err
		}
	}
	if err := s.buckets.RefreshListings(r.Context()); err != nil {
		return err
	}
	items, more, err := s.list(r.Context(), l, start, true)
	if err != nil {
		return err
	}
	result.Name, result.Prefix, result.Delimiter = r.bucket, l.encodeKey(l.prefix), l.encodeKey(l.delimiter)
	result.KeyMarker, result.VersionIdMarker = l.encodeKey(keyMarker), idMarker
	result.EncodingType, result.MaxKeys, result.IsTruncated = r.query.Get("encoding-type"), l.limit, more
	for _, i := range items {
		result.NextKeyMarker, result.NextVersionIdMarker = l.encodeKey(i.folder), ""
		if i.folder != "" {
			result.CommonPrefixes = append(result.CommonPrefixes, folder{l.encodeKey(i.folder)})
			continue
		}
		result.Versions = append(result.Versions, r.version(l, i.Entry))
		result.NextKeyMarker, result.NextVersionIdMarker = l.encodeKey(i.Key(r.bucket)), strconv.FormatInt(i.Version, 10)
	}
	if !more {
		result.NextKeyMarker, result.NextVersionIdMarker = "", ""
	}
	return send(w, result)
}

// markerNumber returns the number of the version after which a list continues. That version may have been deleted since
// the last page, so our markers are numbers, even for the version "null". If a client sends "null" and there is no such
// version, the list repeats the key rather than skip a part of it.
func (s *Service) markerNumber(r *request, key, id string) (int64, error) {
	if id == buckets.NullID {
		m, err := s.buckets.NullVersion(r.Context(), r.bucket+"/"+key)
		if errors.Is(err, es.ErrNotFound) {
			return math.MaxInt64, nil
		}
		return m.Version, err
	}
	number, err := strconv.ParseUint(id, 10, 63)
	if err != nil {
		return 0, refuse("InvalidArgument", "version-id-marker=%.80q is not the ID of a version", id)
	}
	return int64(number), nil
}
