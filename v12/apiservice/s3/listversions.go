package s3

import (
	"encoding/xml"
	"errors"
	"math"
	"net/http"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
)

type listVersionsResult struct {
	XMLName             xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListVersionsResult"`
	Name                string
	Prefix              listedKey
	KeyMarker           listedKey
	VersionIdMarker     string
	NextKeyMarker       listedKey `xml:",omitempty"`
	NextVersionIdMarker string    `xml:",omitempty"`
	Delimiter           listedKey `xml:",omitempty"`
	EncodingType        string    `xml:",omitempty"`
	MaxKeys             int
	IsTruncated         bool
	Versions            []any // listedVersion and listedDeleteMarker, mixed
	CommonPrefixes      []listedFolder
}

type listedVersion struct {
	XMLName   xml.Name
	VersionId string
	IsLatest  bool
	listedObject
}

type listedDeleteMarker struct {
	XMLName      xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ DeleteMarker"`
	Key          listedKey
	VersionId    string
	IsLatest     bool
	LastModified string
	Owner        *owner
}

// listVersions sends a page of a bucket's versions, folders and delete markers (versions which say
// that the object was deleted).
func (s *Service) listVersions(w http.ResponseWriter, r *request) error {
	listing, err := r.parseListing("max-keys")
	if err != nil {
		return err
	}

	keyMarker := r.query.Get("key-marker")
	idMarker := r.query.Get("version-id-marker")
	start := listing.start(keyMarker)
	if idMarker != "" {
		start.Version, err = s.markerNumber(r, keyMarker, idMarker)
		if err != nil {
			return err
		}
	}

	items, more, err := s.listPage(r.Context(), listing, start)
	if err != nil {
		return err
	}

	result := listVersionsResult{
		Name:            r.bucket,
		Prefix:          listing.encodeKey(listing.prefix),
		KeyMarker:       listing.encodeKey(keyMarker),
		VersionIdMarker: idMarker,
		Delimiter:       listing.encodeKey(listing.delimiter),
		EncodingType:    r.query.Get("encoding-type"),
		MaxKeys:         listing.limit,
		IsTruncated:     more,
		CommonPrefixes:  listing.foldersIn(items),
	}
	for _, item := range items {
		if !item.isFolder() {
			result.Versions = append(result.Versions, r.versionElement(listing, item.Entry))
		}
	}

	if more {
		last := items[len(items)-1]
		result.NextKeyMarker = listing.encodeKey(last.keyOrFolder(r.bucket))
		if !last.isFolder() {
			result.NextVersionIdMarker = buckets.NumberedID(last.Metadata)
		}
	}
	return sendXML(w, result)
}

// versionElement returns the XML element for a version or a delete marker in a list.
func (r *request) versionElement(listing listing, entry buckets.Entry) any {
	if buckets.IsMarker(entry.Metadata) {
		return listedDeleteMarker{
			Key:          listing.encodeKey(entry.Key(r.bucket)),
			VersionId:    buckets.IDOf(entry.Metadata),
			IsLatest:     entry.IsLatest,
			LastModified: buckets.Modified(entry.Metadata).Format(timeFormat),
			Owner:        r.bucketOwner(),
		}
	}

	object := newListedObject(listing, entry)
	object.Owner = r.bucketOwner()
	return listedVersion{
		XMLName:      xml.Name{Space: namespace, Local: "Version"},
		VersionId:    buckets.IDOf(entry.Metadata),
		IsLatest:     entry.IsLatest,
		listedObject: object,
	}
}

// markerNumber returns the number of the version after which a list continues. id is the client's
// version-id-marker. The version may have been deleted since the last page, so we send its number
// in the marker, even if its ID is "null" (it was added while versioning was off). If a client
// sends "null" and there is no such version, the list repeats the key rather than skip a part of
// it.
func (s *Service) markerNumber(r *request, key, id string) (int64, error) {
	if id == buckets.NullID {
		version, err := s.buckets.NullVersion(r.Context(), r.bucket+"/"+key)
		if errors.Is(err, es.ErrNotFound) {
			return math.MaxInt64, nil // before all versions: the highest number is listed first
		}
		if err != nil {
			return 0, err
		}
		return version.Version, nil
	}

	number := buckets.NumberOf(id)
	if number == 0 {
		return 0, refuse("InvalidArgument", "version-id-marker=%.80q is not the ID of a version", id)
	}
	if err := s.checkFingerprint(r.Context(), r.bucket+"/"+key, id); err != nil {
		return 0, err
	}
	return number, nil
}
