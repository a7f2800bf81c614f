package s3

import (
	"context"
	"encoding/xml"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
	"gostore/common/hash"
)

// maxKeys is the largest number of keys in one response.
const maxKeys = 1000

// listing has the parameters that all lists of keys have in common. Keys are sorted by their bytes in UTF-8.
type listing struct {
	bucket, prefix, delimiter string
	limit                     int
	encoded                   bool // keys are percent-encoded, because XML does not allow all characters
}

func (r *request) listing(limitName string) (l listing, err error) {
	l = listing{bucket: r.bucket, prefix: r.query.Get("prefix"), delimiter: r.query.Get("delimiter")}
	if !isText(l.prefix) || !isText(l.delimiter) {
		return l, refuse("InvalidArgument", "the prefix or the delimiter is not UTF-8, or has a NUL character")
	}
	switch r.query.Get("encoding-type") {
	case "":
	case "url":
		l.encoded = true
	default:
		return l, refuse("InvalidArgument", "encoding-type must be url")
	}
	l.limit, err = r.number(limitName, maxKeys)
	return l, err
}

// encodeKey encodes a key for the response.
func (l listing) encodeKey(key string) string {
	if l.encoded {
		return strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(key))
	}
	return key
}

// folder returns the start of a key up to the first delimiter after the prefix, or "" if there is none.
func (l listing) folder(key string) string {
	if l.delimiter == "" {
		return ""
	}
	before, _, found := strings.Cut(key[len(l.prefix):], l.delimiter)
	if !found {
		return ""
	}
	return l.prefix + before + l.delimiter
}

// after returns the position after all versions of a key, or after all keys in a folder.
func (l listing) after(key string, isFolder bool) es.Position {
	name := l.bucket + "/" + key
	if !isFolder {
		return es.Position{Name: name}
	}
	return es.Position{Name: es.Following(name), Version: math.MaxInt64}
}

// item is a version or a folder.
type item struct {
	buckets.Entry
	folder string
}

// list returns the next items of a listing, and whether there are more. If all is set, it lists every version.
// Otherwise it lists only the newest one, and skips objects whose newest version is a delete marker.
func (s *Service) list(ctx context.Context, l listing, after es.Position, all bool) (
	items []item, more bool, err error) {
	if l.limit == 0 {
		return nil, false, nil
	}
	for v, err := range s.buckets.Versions(ctx, l.bucket+"/"+l.prefix, &after) {
		if err != nil {
			return nil, false, err
		}
		if !all && (!v.IsLatest || buckets.IsMarker(v.Metadata)) {
			continue
		}
		if len(items) == l.limit {
			return items, true, nil
		}
		key, _, _ := strings.Cut(v.Key(l.bucket), buckets.IDSeparator) // the ID of an upload has no folders
		folder := l.folder(key)
		if items = append(items, item{v, folder}); folder != "" {
			after = l.after(folder, true)
		}
	}
	return items, false, nil
}

type content struct {
	Key          string
	LastModified string
	ETag         string
	Size         int64
	StorageClass string
	Owner        *owner `xml:",omitempty"`

	ChecksumAlgorithm string `xml:",omitempty"`
	ChecksumType      string `xml:",omitempty"`
}

type folder struct{ Prefix string }

type objectList struct {
	XMLName        xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListBucketResult"`
	Name           string
	Prefix         string
	Delimiter      string `xml:",omitempty"`
	EncodingType   string `xml:",omitempty"`
	MaxKeys        int
	IsTruncated    bool
	Contents       []content
	CommonPrefixes []folder

	Marker     *string // only in ListObjects
	NextMarker string  `xml:",omitempty"`

	KeyCount              *int   // only in ListObjectsV2
	StartAfter            string `xml:",omitempty"`
	ContinuationToken     *string
	NextContinuationToken string `xml:",omitempty"`
}

func (s *Service) listObjects(w http.ResponseWriter, r *request) error {
	l, err := r.listing("max-keys")
	if err != nil {
		return err
	}
	result := objectList{
		Name: r.bucket, Prefix: l.encodeKey(l.prefix), Delimiter: l.encodeKey(l.delimiter),
		EncodingType: r.query.Get("encoding-type"),
		MaxKeys:      l.limit,
	}
	second := r.query.Get("list-type") == "2"
	marker := r.query.Get("marker")
	if second {
		marker = r.query.Get("start-after")
		result.StartAfter = l.encodeKey(marker)
		if token := r.query.Get("continuation-token"); r.query.Has("continuation-token") {
			last, err := url.QueryUnescape(token)
			if err != nil {
				return refuse("InvalidArgument", "the continuation token is not one of ours")
			}
			marker = max(marker, last)
			result.ContinuationToken = &token
		}
	}
	if err := s.buckets.RefreshListings(r.Context()); err != nil {
		return err
	}
	items, more, err := s.list(r.Context(), l, l.start(marker), false)
	if err != nil {
		return err
	}
	for _, i := range items {
		if i.folder != "" {
			result.CommonPrefixes = append(result.CommonPrefixes, folder{l.encodeKey(i.folder)})
			continue
		}
		c := r.content(l, i.Entry)
		if !second || r.query.Get("fetch-owner") == "true" {
			c.Owner = r.owner()
		}
		result.Contents = append(result.Contents, c)
	}
	result.IsTruncated = more
	last := ""
	if more {
		last = items[len(items)-1].folder
		if last == "" {
			last = items[len(items)-1].Key(r.bucket)
		}
	}
	if second {
		count := len(items)
		result.KeyCount, result.NextContinuationToken = &count, url.QueryEscape(last)
	} else {
		shown := l.encodeKey(marker)
		result.Marker, result.NextMarker = &shown, l.encodeKey(last)
	}
	return send(w, result)
}

// start returns the position after a key, or after a folder if the last page ended with one.
func (l listing) start(marker string) es.Position {
	switch {
	case marker == "":
		return es.Position{}
	case strings.HasPrefix(marker, l.prefix) && l.folder(marker) == marker:
		return l.after(marker, true)
	}
	return l.after(marker, false)
}

func (r *request) owner() *owner { return &owner{r.settings.Owner, r.settings.Owner} }

func (r *request) content(l listing, e buckets.Entry) content {
	algorithm, kind := algorithmOf(e.Metadata)
	return content{
		Key: l.encodeKey(e.Key(r.bucket)), LastModified: buckets.Modified(e.Metadata).Format(timeFormat),
		ETag: etag(e.Metadata), Size: e.Size, StorageClass: "STANDARD",
		ChecksumAlgorithm: strings.ToUpper(algorithm), ChecksumType: kind,
	}
}

// etag returns the ETag of a version, usually its MD5 in quotation marks. The MD5 of an object that was not stored over
// S3 is unknown. Its ETag has another form, so that clients do not compare it with an MD5.
func etag(m es.Metadata) string {
	if tag := m.Headers["Etag"]; tag != "" {
		return tag
	}
	sum, err := hash.Parse(m.Hash)
	if err != nil {
		return `""`
	}
	return `"` + sum.Hex()[:32] + `-1"`
}

// number returns a numeric query parameter. limit is both the maximum and the default.
func (r *request) number(name string, limit int) (int, error) {
	return number(name, r.query.Get(name), limit)
}

func number(name, text string, limit int) (int, error) {
	if text == "" {
		return limit, nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, refuse("InvalidArgument", "%s=%.40s is not a number from 0 to 2147483647", name, text)
	}
	return min(int(n), limit), nil
}
