package s3

import (
	"context"
	"encoding/xml"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/hash"
)

// maxKeys is the largest number of keys in one response.
const maxKeys = 1000

// listing has the parameters that all lists of keys have in common. Keys are sorted by their bytes
// in UTF-8.
type listing struct {
	bucket      string
	prefix      string
	delimiter   string
	limit       int
	encoded     bool // keys are percent-encoded, because XML does not allow all characters
	onlyCurrent bool // skip old versions, and objects whose newest version is a delete marker
	onlyOpen    bool // skip multipart uploads that have ended
}

// parseListing reads the query. limitName is the parameter with the size of a page.
func (r *request) parseListing(limitName string) (listing, error) {
	prefix := r.query.Get("prefix")
	delimiter := r.query.Get("delimiter")
	if !isText(prefix) || !isText(delimiter) {
		return listing{}, refuse("InvalidArgument", "the prefix or the delimiter is not UTF-8, or has a NUL character")
	}

	encoding := r.query.Get("encoding-type")
	if encoding != "" && encoding != "url" {
		return listing{}, refuse("InvalidArgument", "encoding-type must be url")
	}

	limit, err := r.numberUpTo(limitName, maxKeys)
	if err != nil {
		return listing{}, err
	}

	return listing{
		bucket:    r.bucket,
		prefix:    prefix,
		delimiter: delimiter,
		limit:     limit,
		encoded:   encoding == "url",
	}, nil
}

// encodeKey encodes a key for the response.
func (l listing) encodeKey(key string) listedKey {
	if !l.encoded {
		return listedKey(key)
	}

	escaped := url.QueryEscape(key)
	escaped = strings.ReplaceAll(escaped, "%2F", "/")
	return listedKey(strings.ReplaceAll(escaped, "+", "%20"))
}

// folderOf returns the start of a key, up to and including the first delimiter after the prefix. It
// returns "" if there is no such delimiter. The key must begin with the prefix.
func (l listing) folderOf(key string) string {
	if l.delimiter == "" {
		return ""
	}

	before, _, found := strings.Cut(key[len(l.prefix):], l.delimiter)
	if !found {
		return ""
	}
	return l.prefix + before + l.delimiter
}

// folderOfName is like folderOf, but takes the name under which a key is stored.
func (l listing) folderOfName(name string) string {
	// In a list of multipart uploads, each name ends with the upload's ID. Cut it off, so that a
	// delimiter in the ID makes no folder.
	key, _, _ := strings.Cut(strings.TrimPrefix(name, l.bucket+"/"), buckets.IDSeparator)
	return l.folderOf(key)
}

// selection returns which versions a page of the listing needs.
func (l listing) selection() buckets.Selection {
	return buckets.Selection{
		Prefix:      l.bucket + "/" + l.prefix,
		Count:       l.limit + 1, // one more shows whether this is the last page
		OnlyCurrent: l.onlyCurrent,
		OnlyOpen:    l.onlyOpen,
		FolderOf: func(name string) string {
			if folder := l.folderOfName(name); folder != "" {
				return l.bucket + "/" + folder
			}
			return ""
		},
	}
}

// afterKey returns the position after all versions of a key.
func (l listing) afterKey(key string) es.Position {
	// Versions are sorted from the highest number down, so 0 comes after all of them.
	return es.Position{Name: l.bucket + "/" + key, Version: 0}
}

// afterFolder returns the position after all keys in a folder.
func (l listing) afterFolder(folder string) es.Position {
	name := l.bucket + "/" + folder

	// es.Following returns the first name after the folder. An object may have exactly that name,
	// so the position is before its highest possible version.
	return es.Position{Name: es.Following(name), Version: math.MaxInt64}
}

// start returns the position at which a page begins. marker is the key or the folder with which the
// previous page has ended, or "".
func (l listing) start(marker string) es.Position {
	if marker == "" {
		return es.Position{}
	}
	if l.isFolder(marker) {
		return l.afterFolder(marker)
	}
	return l.afterKey(marker)
}

// isFolder reports whether a marker, which must not be empty, is a folder in this listing.
func (l listing) isFolder(marker string) bool {
	return strings.HasPrefix(marker, l.prefix) && l.folderOf(marker) == marker
}

// listItem is one line of a listing: a folder if that field is set, and otherwise a version.
type listItem struct {
	buckets.Entry
	folder string
}

func (i listItem) isFolder() bool { return i.folder != "" }

func (i listItem) keyOrFolder(bucket string) string {
	if i.isFolder() {
		return i.folder
	}
	return i.Key(bucket)
}

// listPage returns the items of a listing that come after a position, and whether there are more.
func (s *Service) listPage(
	ctx context.Context, listing listing, position es.Position,
) (items []listItem, more bool, err error) {
	if err := s.buckets.RefreshListings(ctx); err != nil {
		return nil, false, err
	}
	if listing.limit == 0 {
		return nil, false, nil
	}

	for entry, err := range s.buckets.Select(ctx, listing.selection(), &position) {
		if err != nil {
			return nil, false, err
		}

		if listing.onlyCurrent {
			// Skip the older versions of this key, which may fill many pages.
			position = es.Position{Name: entry.Name + "\x00", Version: math.MaxInt64}
		}

		isCurrent := entry.IsLatest && !buckets.IsMarker(entry.Metadata)
		if listing.onlyCurrent && !isCurrent {
			continue
		}
		if len(items) == listing.limit {
			return items, true, nil
		}

		folder := listing.folderOfName(entry.Name)
		items = append(items, listItem{Entry: entry, folder: folder})

		if folder != "" {
			position = listing.afterFolder(folder) // the iterator has &position, and skips ahead
		}
	}
	return items, false, nil
}

type listedObject struct {
	Key          listedKey
	LastModified string
	ETag         string
	Size         int64
	StorageClass string
	Owner        *owner `xml:",omitempty"`

	ChecksumAlgorithm string `xml:",omitempty"`
	ChecksumType      string `xml:",omitempty"`
}

type listedFolder struct {
	Prefix listedKey
}

type listObjectsResult struct {
	XMLName        xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListBucketResult"`
	Name           string
	Prefix         listedKey
	Delimiter      listedKey `xml:",omitempty"`
	EncodingType   string    `xml:",omitempty"`
	MaxKeys        int
	IsTruncated    bool
	Contents       []listedObject
	CommonPrefixes []listedFolder

	Marker     *listedKey // only in ListObjects
	NextMarker listedKey  `xml:",omitempty"`

	KeyCount              *int      // only in ListObjectsV2
	StartAfter            listedKey `xml:",omitempty"`
	ContinuationToken     *string
	NextContinuationToken string `xml:",omitempty"`
}

// listObjects sends a page of a bucket's objects and folders. It answers both ListObjects and
// ListObjectsV2, which differ mainly in how the client asks for the next page.
func (s *Service) listObjects(w http.ResponseWriter, r *request) error {
	listing, err := r.parseListing("max-keys")
	if err != nil {
		return err
	}
	listing.onlyCurrent = true

	marker, err := r.parseMarker()
	if err != nil {
		return err
	}

	items, more, err := s.listPage(r.Context(), listing, listing.start(marker))
	if err != nil {
		return err
	}

	result := listObjectsResult{
		Name:           r.bucket,
		Prefix:         listing.encodeKey(listing.prefix),
		Delimiter:      listing.encodeKey(listing.delimiter),
		EncodingType:   r.query.Get("encoding-type"),
		MaxKeys:        listing.limit,
		IsTruncated:    more,
		Contents:       r.objectsIn(listing, items),
		CommonPrefixes: listing.foldersIn(items),
	}

	nextMarker := ""
	if more {
		nextMarker = items[len(items)-1].keyOrFolder(r.bucket)
	}

	if r.isListV2() {
		result.KeyCount = new(len(items))
		result.StartAfter = listing.encodeKey(r.query.Get("start-after"))
		if r.query.Has("continuation-token") {
			result.ContinuationToken = new(r.query.Get("continuation-token"))
		}
		result.NextContinuationToken = url.QueryEscape(nextMarker)
	} else {
		result.Marker = new(listing.encodeKey(marker))
		result.NextMarker = listing.encodeKey(nextMarker)
	}
	return sendXML(w, result)
}

func (r *request) isListV2() bool { return r.query.Get("list-type") == "2" }

// parseMarker returns the key or the folder after which the page of objects begins, or "".
func (r *request) parseMarker() (string, error) {
	if !r.isListV2() {
		return r.query.Get("marker"), nil
	}

	lastListed, err := url.QueryUnescape(r.query.Get("continuation-token"))
	if err != nil {
		return "", refuse("InvalidArgument", "the continuation token is not one of ours")
	}
	return max(r.query.Get("start-after"), lastListed), nil
}

// foldersIn returns the XML elements for the folders among items.
func (l listing) foldersIn(items []listItem) []listedFolder {
	var folders []listedFolder
	for _, item := range items {
		if item.isFolder() {
			folders = append(folders, listedFolder{Prefix: l.encodeKey(item.folder)})
		}
	}
	return folders
}

// objectsIn returns the XML elements for the objects among items.
func (r *request) objectsIn(listing listing, items []listItem) []listedObject {
	withOwner := !r.isListV2() || r.query.Get("fetch-owner") == "true"

	var listed []listedObject
	for _, item := range items {
		if item.isFolder() {
			continue
		}

		object := newListedObject(listing, item.Entry)
		if withOwner {
			object.Owner = r.bucketOwner()
		}
		listed = append(listed, object)
	}
	return listed
}

func newListedObject(listing listing, entry buckets.Entry) listedObject {
	algorithm, checksumType := algorithmOf(entry.Metadata)
	return listedObject{
		Key:               listing.encodeKey(entry.Key(listing.bucket)),
		LastModified:      buckets.Modified(entry.Metadata).Format(timeFormat),
		ETag:              etag(entry.Metadata),
		Size:              entry.Size,
		StorageClass:      "STANDARD",
		ChecksumAlgorithm: strings.ToUpper(algorithm),
		ChecksumType:      checksumType,
	}
}

// bucketOwner returns the owner of the bucket, who also owns everything in it.
func (r *request) bucketOwner() *owner {
	return &owner{ID: r.settings.Owner, DisplayName: r.settings.Owner}
}

// etag returns the ETag of a version, usually its MD5 in quotation marks. The MD5 of an object that
// was not stored over S3 is unknown. Its ETag has another form, so that clients do not compare it
// with an MD5.
func etag(version es.Metadata) string {
	if stored := version.Headers["Etag"]; stored != "" {
		return stored
	}

	blobHash, err := hash.Parse(version.Hash)
	if err != nil {
		return `""`
	}

	const md5Digits = 32
	return `"` + blobHash.Hex()[:md5Digits] + `-1"` // like the ETag of an upload with one part
}

// numberUpTo returns a numeric query parameter. limit is both the maximum and the default.
func (r *request) numberUpTo(name string, limit int) (int, error) {
	return parseNumberUpTo(name, r.query.Get(name), limit)
}

// parseNumberUpTo parses the text of the parameter or header with this name. It returns limit if
// the text is empty or the number is larger.
func parseNumberUpTo(name, text string, limit int) (int, error) {
	if text == "" {
		return limit, nil
	}

	n, err := strconv.ParseUint(text, 10, 31) // 31 bits fit into any int
	if err != nil {
		return 0, refuse("InvalidArgument", "%s=%.40s is not a number from 0 to 2147483647", name, text)
	}
	return min(int(n), limit), nil
}
