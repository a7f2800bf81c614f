package docs

import (
	"bytes"
	"compress/gzip"
	"io"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// This file has what TestComingFromMinIO stores in MinIO, and what it expects in go-store. It reads
// both without mc, whose mistakes in the copy and in the comparison could cancel each other out.

// MinIO does not list this object, because there is also photos/a.
const unlistedPath = "photos/a/b"

type putOptions = minio.PutObjectOptions

// fill creates the old buckets, with an object or a setting for each claim of the page.
func (m *migration) fill(t *testing.T) {
	m.sh(t, `mc mb old/{photos,site,dropbox,empty} && mc mb --with-versioning old/history &&
		mc mb --with-lock old/vault`)
	m.fillVault(t)
	m.fillPhotos(t)

	for _, path := range []string{"site/public/logo", "site/private", "dropbox/file", "history/deleted"} {
		m.put(t, path, []byte(path), putOptions{})
	}
	m.remove(t, "history/deleted")
	m.put(t, "history/versions", []byte("first"), putOptions{})
	m.put(t, "history/versions", []byte("other"), putOptions{})

	m.sh(t, `mc anonymous set download old/site/public/ && mc anonymous set public old/dropbox &&
		mc tag set old/photos 'team=a%2Bb c&floor=2' && mc quota set --size 1GiB old/photos &&
		mc ilm rule add --prefix tmp/ --expire-days 7 old/photos &&
		mc ilm rule add --noncurrent-expire-days 30 old/history &&
		mc ilm rule add --prefix tmp/ --expire-days 7 old/site && mc ilm rule add --tags a=b --expire-days 1 old/site`)
	awaitNextSecond()
}

// awaitNextSecond lets the next copies be newer than their originals. go-store has times in whole
// seconds, so mc would otherwise take them for outdated.
func awaitNextSecond() { time.Sleep(time.Second) }

func (m *migration) fillVault(t *testing.T) {
	soon := time.Now().Add(3 * time.Second)
	m.put(t, "vault/ended", []byte("ended"), putOptions{
		Mode: minio.Compliance, RetainUntilDate: soon, LegalHold: minio.LegalHoldEnabled,
	})

	nextWeek := time.Now().AddDate(0, 0, 7)
	m.put(t, "vault/compliance", []byte("compliance"), putOptions{Mode: minio.Compliance, RetainUntilDate: nextWeek})
	m.put(t, "vault/governance", []byte("governance"), putOptions{Mode: minio.Governance, RetainUntilDate: nextWeek})
	m.put(t, "vault/held", suite.NewBody(17<<20), putOptions{LegalHold: minio.LegalHoldEnabled}) // mc sends parts
	m.put(t, "vault/unlocked", []byte("unlocked"), putOptions{})

	m.sh(t, "mc retention set --default governance 30d old/vault")
	m.put(t, "vault/default", []byte("default"), putOptions{}) // its date has milliseconds
	time.Sleep(time.Until(soon))
}

func (m *migration) fillPhotos(t *testing.T) {
	m.put(t, "photos/page.html", gzipped(t, []byte("<p>hello")), putOptions{
		ContentType:        "text/x-page", // not what mc would guess from the name
		ContentEncoding:    "gzip",
		ContentLanguage:    "de",
		CacheControl:       "max-age=60",
		ContentDisposition: `attachment; filename="é.html"`,
	})
	m.put(t, "photos/multipart", suite.NewBody(9<<20), putOptions{PartSize: 5 << 20})
	m.put(t, "photos/encrypted", []byte("encrypted"), putOptions{ServerSideEncryption: encrypt.NewSSE()})
	m.put(t, "photos/labeled", []byte("labeled"), putOptions{
		UserTags:     map[string]string{"color": "red", "sum of": "a+b=c/d"},
		Expires:      time.Now().AddDate(0, 0, 7),
		StorageClass: "REDUCED_REDUNDANCY",
	})

	// go-store encodes these in another way than MinIO.
	owners := map[string]string{
		"short": "Zoë",
		"long":  strings.Repeat("张三, ", 40) + "李四",
		"q":     "=?UTF-8?q?Zo=C3=AB?=",
	}
	for key, owner := range owners {
		m.put(t, "photos/owners/"+key, []byte(key), ownedBy(owner))
	}

	for _, key := range []string{"empty", "folder/", "owners/"} {
		m.put(t, "photos/"+key, nil, putOptions{})
	}
	for _, key := range []string{
		"a b+c%20&?#.txt", "照片/\u00e9.jpg", "照片/e\u0301.jpg", `back\slash`, "line\nbreak",
		"space ", "-dash", "*", "a", "a/b", "a.txt", "retagged", "removed",
	} {
		m.put(t, "photos/"+key, []byte("photos/"+key), putOptions{})
	}
	delete(m.objects, unlistedPath)
}

// keepWriting changes MinIO after the first copy, as its clients do.
func (m *migration) keepWriting(t *testing.T) {
	m.put(t, "photos/late", []byte("new"), putOptions{})
	m.put(t, "photos/a.txt", []byte("of same size"), putOptions{})
	m.remove(t, "photos/removed")
	m.sh(t, "mc tag set old/photos/retagged color=blue")
	awaitNextSecond()
}

func ownedBy(owner string) putOptions {
	return putOptions{UserMetadata: map[string]string{"Owner": owner}}
}

func gzipped(t *testing.T, plain []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)

	_, err := w.Write(plain)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return packed.Bytes()
}

// put stores an object in the old store, and notes that the new one must get it.
func (m *migration) put(t *testing.T, path string, body []byte, options putOptions) {
	putAt(t, m.from, path, body, options)
	m.objects[path] = body
}

func (m *migration) remove(t *testing.T, path string) {
	m.sh(t, "mc rm old/"+path)
	delete(m.objects, path)
}

func putAt(t *testing.T, client *minio.Client, path string, body []byte, options putOptions) {
	options.DisableContentSha256 = true // otherwise minio-go would replace the Content-Encoding
	options.SendContentMd5 = true       // MinIO demands it with a lock

	bucket, key, _ := strings.Cut(path, "/")
	_, err := client.PutObject(t.Context(), bucket, key, bytes.NewReader(body), int64(len(body)), options)
	require.NoError(t, err, path)
}

func getAt(t *testing.T, client *minio.Client, path string) ([]byte, http.Header) {
	bucket, key, _ := strings.Cut(path, "/")
	stream, _, header, err := minio.Core{Client: client}.GetObject(t.Context(), bucket, key, minio.GetObjectOptions{})
	require.NoError(t, err, path)
	defer stream.Close()

	body, err := io.ReadAll(stream)
	require.NoError(t, err, path)
	return body, header
}

// listAll returns bucket/key for each object or version in a store.
func listAll(t *testing.T, client *minio.Client, options minio.ListObjectsOptions) (paths []string) {
	buckets, err := client.ListBuckets(t.Context())
	require.NoError(t, err)

	options.Recursive = true
	for _, bucket := range buckets {
		for object := range client.ListObjects(t.Context(), bucket.Name, options) {
			require.NoError(t, object.Err)
			paths = append(paths, bucket.Name+"/"+object.Key)
		}
	}
	return paths
}

// keptOf returns what a copy must have in common with its original, besides the bytes.
func keptOf(t *testing.T, client *minio.Client, path string) map[string]string {
	_, header := getAt(t, client, path)
	kept := map[string]string{}
	for _, name := range []string{
		"Content-Type", "Content-Encoding", "Content-Language", "Content-Disposition", "Cache-Control",
		"X-Amz-Object-Lock-Legal-Hold",
	} {
		kept[name] = header.Get(name)
	}

	owner, err := new(mime.WordDecoder).DecodeHeader(header.Get("X-Amz-Meta-Owner"))
	require.NoError(t, err, path)
	kept["owner"] = owner

	until, err := time.Parse(time.RFC3339, header.Get("X-Amz-Object-Lock-Retain-Until-Date"))
	if err == nil && until.After(time.Now()) {
		kept["retention"] = header.Get("X-Amz-Object-Lock-Mode") + " " + until.Format(time.RFC3339)
	}

	bucket, key, _ := strings.Cut(path, "/")
	tags, err := client.GetObjectTagging(t.Context(), bucket, key, minio.GetObjectTaggingOptions{})
	require.NoError(t, err, path)
	kept["tags"] = tags.String()
	return kept
}

func (m *migration) requireCopied(t *testing.T) {
	t.Helper()
	paths := slices.Collect(maps.Keys(m.objects))
	require.ElementsMatch(t, paths, listAll(t, m.to, minio.ListObjectsOptions{}))

	for path, want := range m.objects {
		got, _ := getAt(t, m.to, path)
		require.True(t, bytes.Equal(want, got), "%q has other bytes", path)
		require.Equal(t, keptOf(t, m.from, path), keptOf(t, m.to, path), path)
	}

	// Two empty values would be equal too.
	assert.Equal(t, "Zoë", keptOf(t, m.to, "photos/owners/short")["owner"])
	assert.Equal(t, "gzip", keptOf(t, m.to, "photos/page.html")["Content-Encoding"])
	assert.Equal(t, "color=blue", keptOf(t, m.to, "photos/retagged")["tags"])
	assert.Equal(t, "ON", keptOf(t, m.to, "vault/ended")["X-Amz-Object-Lock-Legal-Hold"])
	assert.Contains(t, keptOf(t, m.to, "vault/compliance")["retention"], "COMPLIANCE")
}

// requireLosses checks the table of what the copy loses. If mc learns to copy more, the page should
// say so.
func (m *migration) requireLosses(t *testing.T) {
	for _, lost := range []struct{ path, header string }{
		{"history/versions", "X-Amz-Version-Id"},
		{"vault/ended", "Last-Modified"},
		{"photos/multipart", "ETag"},
		{"photos/labeled", "Expires"},
		{"photos/labeled", "X-Amz-Storage-Class"},
		{"photos/encrypted", "X-Amz-Server-Side-Encryption"},
	} {
		_, before := getAt(t, m.from, lost.path)
		_, after := getAt(t, m.to, lost.path)
		assert.NotEmpty(t, before.Get(lost.header), lost)
		assert.NotEqual(t, before.Get(lost.header), after.Get(lost.header), lost)
	}

	// minio-go would decode the value.
	link, err := m.to.PresignedGetObject(t.Context(), "photos", "owners/short", time.Minute, nil)
	require.NoError(t, err)
	_, header := m.plainGet(t, link.RequestURI())
	assert.Equal(t, "=?UTF-8?b?Wm/Dqw==?=", header.Get("X-Amz-Meta-Owner"))

	versions := minio.ListObjectsOptions{Prefix: "versions", WithVersions: true}
	assert.Len(t, listAll(t, m.from, versions), 2)
	assert.Len(t, listAll(t, m.to, versions), 1)

	deleted := minio.ListObjectsOptions{Prefix: "deleted", WithVersions: true}
	assert.Len(t, listAll(t, m.from, deleted), 2)
	assert.Empty(t, listAll(t, m.to, deleted))
}

// requireDamageNoticed damages the copy in each way that the page's comparison must notice. The
// page's advice must repair it.
func (m *migration) requireDamageNoticed(t *testing.T) {
	flipped := slices.Clone(m.objects["photos/multipart"])
	flipped[len(flipped)-1]++
	putAt(t, m.to, "photos/multipart", flipped, putOptions{PartSize: 5 << 20})
	putAt(t, m.to, "photos/late", []byte("bad"), putOptions{})
	putAt(t, m.to, "photos/page.html", m.objects["photos/page.html"], putOptions{})
	putAt(t, m.to, "photos/owners/short", m.objects["photos/owners/short"], ownedBy("Zoé"))
	require.NotRegexp(t, "multipart|late|page", m.sh(t, "mc diff old/photos new/photos"))

	putAt(t, m.to, "empty/extra", nil, putOptions{})
	m.sh(t, `mc rm new/site/private && mc version suspend new/history &&
		mc tag set new/photos/retagged color=gray && mc legalhold clear new/vault/held &&
		mc retention set governance 9d new/vault/governance`)

	m.requireNoticed(t,
		"extra: empty/extra",
		"missing: site/private",
		"other versioning or object lock: history",
		"other bytes: photos/late",
		"other bytes: photos/multipart",
		"other headers, tags or lock: photos/owners/short",
		"other headers, tags or lock: photos/page.html",
		"other headers, tags or lock: photos/retagged",
		"other headers, tags or lock: vault/governance",
		"other headers, tags or lock: vault/held",
	)

	m.sh(t, "mc rm new/empty/extra && mc version enable new/history")
	for _, path := range []string{
		"site/private", "photos/late", "photos/multipart", "photos/owners/short", "photos/page.html",
		"photos/retagged", "vault/governance", "vault/held",
	} {
		m.copyByName(t, path)
	}
	m.do(t, comparingStores, 0)

	// A store that cannot be read is not empty, and a missing bucket is not equal to an empty one.
	for _, fault := range []string{
		"MC_HOST_old=http://minioadmin:wrong-secret@" + m.from.EndpointURL().Host,
		"mc rb new/empty;",
	} {
		printed := m.try(t, fault+" python3 compare.py")
		require.False(t, m.terminal.Succeeded(), "%s\n%s", fault, printed)
		require.NotContains(t, printed, "equal")
	}
	m.sh(t, "mc mb new/empty")
}

// requireSettings checks what the page says about the settings of buckets.
func (m *migration) requireSettings(t *testing.T) {
	settings := func(bucket, filter string) string {
		return strings.TrimSpace(m.sh(t, "mc stat --json "+bucket+" | jq -cS "+cluster.Quote(filter)))
	}
	for _, kept := range []struct{ bucket, filter, contains string }{
		{"vault", ".ObjectLock", "30DAYS"},
		{"history", ".Versioning.status", "Enabled"},
		{"history", ".ilm", `"NoncurrentDays":30`},
		{"photos", ".ilm", "tmp/"},
		{"photos", ".tagging", "a+b c"},
	} {
		got := settings("new/"+kept.bucket, kept.filter)
		assert.Equal(t, settings("old/"+kept.bucket, kept.filter), got)
		assert.Contains(t, got, kept.contains)
	}

	assert.Equal(t, "{}", settings("new/site", ".ilm"), "one of its rules filters by tag")
	assert.NotContains(t, m.sh(t, "gostore-admin quota"), "GiB")

	assert.Equal(t, http.StatusOK, m.anonymousGet(t, "site/public/logo"))
	for _, path := range []string{"site/private", "site", "dropbox/file", "photos/late"} {
		assert.Equal(t, http.StatusForbidden, m.anonymousGet(t, path), path)
	}
}

// anonymousGet returns the status of a request to the new store that has no signature.
func (m *migration) anonymousGet(t *testing.T, path string) int {
	status, _ := m.plainGet(t, "/"+path)
	return status
}

func (m *migration) plainGet(t *testing.T, uri string) (int, http.Header) {
	transport := &http.Transport{TLSClientConfig: m.store.secure}
	defer transport.CloseIdleConnections()

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, m.store.url+uri, nil)
	require.NoError(t, err)
	response, err := transport.RoundTrip(request)
	require.NoError(t, err)
	defer response.Body.Close()
	return response.StatusCode, response.Header
}

// requireSwitched checks that the application can write with its old key, and that a mistaken copy
// does not delete what it has written.
func (m *migration) requireSwitched(t *testing.T) {
	const path = "photos/after the switch"

	app := clientAt(t, m.store.url, "app", m.store.secure)
	putAt(t, app, path, []byte(path), putOptions{})
	m.try(t, "copy --overwrite --remove")

	body, _ := getAt(t, app, path)
	assert.Equal(t, path, string(body))
	m.put(t, path, body, putOptions{}) // for requireCopied

	assert.NotContains(t, m.sh(t, "gostore-admin account"), "mover")
	assert.NotContains(t, m.sh(t, "cat ~/.mc/config.json"), "minioadmin")
}
