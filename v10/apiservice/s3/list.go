package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"gostore/chapter10/es"
	"gostore/common/hash"
)

// maxKeys is the largest number of keys in one response.
const maxKeys = 1000

// refresher lets concurrent listings share one refresh of the index.
type refresher struct {
	mu   sync.Mutex
	next *refresh
}

type refresh struct {
	once sync.Once
	err  error
}

// do waits for a refresh that begins after the call.
func (f *refresher) do(ctx context.Context, metadata *es.Client) error {
	f.mu.Lock()
	if f.next == nil {
		f.next = &refresh{}
	}
	mine := f.next
	f.mu.Unlock()
	mine.once.Do(func() {
		f.mu.Lock()
		f.next = nil // later calls need another refresh
		f.mu.Unlock()
		mine.err = metadata.Show(context.WithoutCancel(ctx))
	})
	return mine.err
}

// listing has the parameters that all lists of keys have in common. Keys are sorted by their bytes in UTF-8.
type listing struct {
	bucket, prefix, delimiter string
	limit                     int
	encoded                   bool // keys are percent-encoded, because XML does not allow all characters
}

func (r *request) listing(limitName string) (l listing, err error) {
	l = listing{bucket: r.bucket, prefix: r.query.Get("prefix"), delimiter: r.query.Get("delimiter")}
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

// show encodes a key for the response.
func (l listing) show(key string) string {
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
	entry
	folder string
}

// list returns the next items of a listing, and whether there are more. If all is set, it lists every version.
// Otherwise it lists only the newest one, and skips objects whose newest version is a delete marker.
func (s *Service) list(ctx context.Context, l listing, after es.Position, all bool) (
	items []item, more bool, err error) {
	if l.limit == 0 {
		return nil, false, nil
	}
	for {
		again := false // query again from another position
		for v, err := range s.versions(ctx, l.bucket+"/"+l.prefix, after) {
			if err != nil {
				return nil, false, err
			}
			if !all && (!v.isLatest || isMarker(v.Metadata)) {
				continue
			}
			key := strings.TrimPrefix(v.Name, l.bucket+"/")
			folder := l.folder(key)
			if len(items) == l.limit {
				return items, true, nil
			}
			items = append(items, item{v, folder})
			if folder != "" {
				after, again = l.after(folder, true), true
				break
			}
		}
		if !again {
			return items, false, nil
		}
	}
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
	ContinuationToken     string `xml:",omitempty"`
	NextContinuationToken string `xml:",omitempty"`
}

func (s *Service) listObjects(w http.ResponseWriter, r *request) error {
	l, err := r.listing("max-keys")
	if err != nil {
		return err
	}
	result := objectList{
		Name: r.bucket, Prefix: l.show(l.prefix), Delimiter: l.show(l.delimiter), EncodingType: r.query.Get("encoding-type"),
		MaxKeys: l.limit,
	}
	second := r.query.Get("list-type") == "2"
	marker := r.query.Get("marker")
	if second {
		marker = r.query.Get("start-after")
		result.StartAfter = l.show(marker)
		if token := r.query.Get("continuation-token"); r.query.Has("continuation-token") {
			last, err := url.QueryUnescape(token)
			if err != nil || token == "" {
				return refuse("InvalidArgument", "the continuation token is not one of ours")
			}
			marker = max(marker, last)
			result.ContinuationToken = token
		}
	}
	if err := s.refreshed(r.Context()); err != nil {
		return err
	}
	items, more, err := s.list(r.Context(), l, l.start(marker), false)
	if err != nil {
		return err
	}
	for _, i := range items {
		if i.folder != "" {
			result.CommonPrefixes = append(result.CommonPrefixes, folder{l.show(i.folder)})
			continue
		}
		c := r.content(l, i.entry)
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
			last = items[len(items)-1].key(r.bucket)
		}
	}
	if second {
		count := len(items)
		result.KeyCount, result.NextContinuationToken = &count, url.QueryEscape(last)
	} else {
		shown := l.show(marker)
		result.Marker, result.NextMarker = &shown, l.show(last)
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

func (e entry) key(bucket string) string { return strings.TrimPrefix(e.Name, bucket+"/") }

func (r *request) owner() *owner { return &owner{r.settings.Owner, r.settings.Owner} }

func (r *request) content(l listing, e entry) content {
	algorithm, kind := checksumOf(e.Metadata)
	return content{
		Key: l.show(e.key(r.bucket)), LastModified: modified(e.Metadata).Format(timeFormat), ETag: etag(e.Metadata),
		Size: e.Size, StorageClass: "STANDARD", ChecksumAlgorithm: algorithm, ChecksumType: kind,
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
func (r *request) version(l listing, e entry) any {
	if isMarker(e.Metadata) {
		return marker{
			Key: l.show(e.key(r.bucket)), VersionId: idOf(e.Metadata), IsLatest: e.isLatest, Owner: r.owner(),
			LastModified: modified(e.Metadata).Format(timeFormat),
		}
	}
	c := r.content(l, e)
	c.Owner = r.owner()
	name := xml.Name{Space: namespace, Local: "Version"}
	return version{XMLName: name, VersionId: idOf(e.Metadata), IsLatest: e.isLatest, content: c}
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
		m, err := s.version(r.Context(), r.bucket+"/"+keyMarker, idMarker)
		var refused *Error
		if err != nil && !errors.As(err, &refused) {
			return err
		}
		start.Version = m.Version
	}
	if err := s.refreshed(r.Context()); err != nil {
		return err
	}
	items, more, err := s.list(r.Context(), l, start, true)
	if err != nil {
		return err
	}
	result.Name, result.Prefix, result.Delimiter = r.bucket, l.show(l.prefix), l.show(l.delimiter)
	result.KeyMarker, result.VersionIdMarker = l.show(keyMarker), idMarker
	result.EncodingType, result.MaxKeys, result.IsTruncated = r.query.Get("encoding-type"), l.limit, more
	for _, i := range items {
		result.NextKeyMarker, result.NextVersionIdMarker = l.show(i.folder), ""
		if i.folder != "" {
			result.CommonPrefixes = append(result.CommonPrefixes, folder{l.show(i.folder)})
			continue
		}
		result.Versions = append(result.Versions, r.version(l, i.entry))
		result.NextKeyMarker, result.NextVersionIdMarker = l.show(i.key(r.bucket)), idOf(i.Metadata)
	}
	if !more {
		result.NextKeyMarker, result.NextVersionIdMarker = "", ""
	}
	return send(w, result)
}

// number returns a numeric query parameter. limit is both the maximum and the default.
func (r *request) number(name string, limit int) (int, error) {
	if !r.query.Has(name) || r.query.Get(name) == "" {
		return limit, nil
	}
	n, err := strconv.ParseUint(r.query.Get(name), 10, 31)
	if err != nil {
		return 0, refuse("InvalidArgument", "%s=%.40s is not a number from 0 to 2147483647", name, r.query.Get(name))
	}
	return min(int(n), limit), nil
}
