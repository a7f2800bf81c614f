package suite

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/common/names"
	"gostore/tools/cluster"
	"gostore/tools/gate"
	"gostore/tools/stack"
)

// Version is a line of /versions/.
type Version struct {
	Name    string            `json:"name"`
	Version int64             `json:"version"`
	Size    int64             `json:"size"`
	Hash    string            `json:"hash"`
	Pieces  int               `json:"pieces"`
	Meta    map[string]string `json:"meta"`
}

// describe returns a version in words, for the message of a failure.
func (v Version) describe() string {
	return fmt.Sprintf("version %d of %s has %d bytes, the hash '%s', %d pieces and %d keys of user metadata",
		v.Version, v.Name, v.Size, v.Hash, v.Pieces, len(v.Meta))
}

// Versions lists the versions of an object, oldest first.
func (s *Store) Versions(ctx context.Context, api, name string) ([]Version, error) {
	got, err := s.Do(ctx, http.MethodGet, api+"/versions/"+names.Segment(name), nil)
	if err != nil {
		return nil, err
	}
	if got.Status != http.StatusOK {
		return nil, fmt.Errorf("listing the versions of %s gets %d instead of 200: %s", name, got.Status, got.Excerpt())
	}

	var list []Version
	decoder := json.NewDecoder(bytes.NewReader(got.Body))
	for {
		var version Version
		err := decoder.Decode(&version)
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		list = append(list, version)
	}
}

func (s *Store) versionsOf(t *testing.T, name string) []Version {
	t.Helper()
	list, err := s.Versions(t.Context(), s.API[0], name)
	require.NoError(t, err)
	return list
}

// requireNumVersions checks that an object has n versions. after says what the test has done, for
// the message of a failure.
func (s *Store) requireNumVersions(t *testing.T, name string, n int, after string) {
	t.Helper()
	count := len(s.versionsOf(t, name))
	require.Equal(t, n, count, "after %s, the object has %d versions instead of %d", after, count, n)
}

func (s *Store) delete(t *testing.T, name string) {
	t.Helper()
	got := s.Send(t, http.MethodDelete, ObjectURL(s.API[0], name), nil)
	RequireStatus(t, http.StatusNoContent, got, "the DELETE of a stored object")
	require.Empty(t, got.Body, "the response to DELETE has a body")
}

// versions checks the list after PUT and DELETE, and the headers of GET and HEAD.
func versions(t *testing.T, s *Store) {
	name := NewName()
	got := s.Send(t, http.MethodGet, s.API[0]+"/versions/"+name, nil)
	RequireError(t, http.StatusNotFound, got, "listing the versions of an unknown object")

	first := NewBody(10)
	second := NewBody(20)
	s.Put(t, name, first)
	s.Put(t, name, second)
	s.delete(t, name)
	want := []Version{
		{Name: name, Version: 1, Size: 10, Hash: hash.Of(first).String()},
		{Name: name, Version: 2, Size: 20, Hash: hash.Of(second).String()},
		{Name: name, Version: 3},
	}
	s.requireNumVersions(t, name, len(want), "two PUTs and a DELETE")
	for i, version := range s.versionsOf(t, name) {
		require.Equal(t, want[i].describe(), version.describe(), "two PUTs and a DELETE are not listed as they were sent")
	}

	s.Put(t, name, first)
	wantHeaders := map[string]string{
		"X-Object-Version": "4",
		"ETag":             `"` + hash.Of(first).String() + `"`,
		"Digest":           digest(first),
		"Content-Length":   "10",
	}
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		got := s.Send(t, method, ObjectURL(s.API[0], name), nil)
		for key, value := range wantHeaders {
			require.Equal(t, value, got.Header.Get(key), "%s does not return the %s of the newest version", method, key)
		}
	}

	got = s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil)
	listed := strings.Count(string(got.Body), `{"name":"`+name+`",`)
	require.Equal(t, 4, listed, "the list of all objects has %d versions of an object instead of 4", listed)
}

// oldVersions checks that all versions of a deleted object can still be read by their numbers.
func oldVersions(t *testing.T, s *Store) {
	name := NewName()
	url := ObjectURL(s.API[0], name)
	bodies := [][]byte{NewBody(10), NewBody(0), NewBody(100_000)}
	for i, body := range bodies {
		number := strconv.Itoa(i + 1)
		got := s.Send(t, http.MethodPut, url, body)
		require.Equal(t, number, got.Header.Get("X-Object-Version"), "a PUT does not return its version's number")
	}
	s.delete(t, name)

	for i, body := range bodies {
		number := strconv.Itoa(i + 1)
		got := s.Send(t, http.MethodGet, url+"?version="+number, nil)
		RequireStatus(t, http.StatusOK, got, "the GET of version", number, "of a deleted object")
		require.True(t, bytes.Equal(body, got.Body), "version %s does not have the bytes that were put", number)
		require.Equal(t, number, got.Header.Get("X-Object-Version"), "a GET does not return its version's number")
	}

	got := s.Send(t, http.MethodGet, url+"?version=4", nil)
	RequireError(t, http.StatusNotFound, got, "the GET of the version that a DELETE has added")
}

// badVersions asks for versions that are not numbers from 1 to 2^63-1, which must get 400. A valid
// number that does not exist must get 404.
func badVersions(t *testing.T, s *Store) {
	name := NewName()
	url := ObjectURL(s.API[0], name)
	s.Put(t, name, NewBody(10))

	invalid := []string{
		"", "0", "-1", "+1", "1.0", "0x1", "one", "9223372036854775808", "99999999999999999999", "1%00", "1%202",
	}
	for _, number := range invalid {
		got := s.Send(t, http.MethodGet, url+"?version="+number, nil)
		RequireError(t, http.StatusBadRequest, got, "the GET of the invalid version", strconv.Quote(number))
	}

	for _, number := range []string{"2", "9223372036854775807"} {
		got := s.Send(t, http.MethodGet, url+"?version="+number, nil)
		RequireError(t, http.StatusNotFound, got, "the GET of the unknown version", number)
	}
}

// badQueries sends malformed queries, and PUTs and DELETEs with a version. Each must get 400.
func badQueries(t *testing.T, s *Store) {
	name := NewName()
	url := ObjectURL(s.API[0], name)
	body := NewBody(10)
	s.Put(t, name, body)

	malformed := []string{"version=1;x=y", "version=%zz", "version=1%", "version=1&version=1", "version=1&version=2"}
	for _, query := range malformed {
		got := s.Send(t, http.MethodGet, url+"?"+query, nil)
		RequireError(t, http.StatusBadRequest, got, "a GET with the query", query)
	}

	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		for _, query := range []string{"version=1", "version=", "version=%zz", "version=0", "version=-1"} {
			deletesVersion := method == http.MethodDelete && query == "version=1"
			if deletesVersion && maintaining().has(s.chapter) {
				continue // valid from chapter 8 on
			}
			got := s.Send(t, method, url+"?"+query, body)
			RequireError(t, http.StatusBadRequest, got, "a", method, "with the query", query)
		}
	}

	s.requireNumVersions(t, name, 1, "one PUT and some refused requests")
	s.RequireObject(t, name, body)
}

// deleteObject deletes an object and stores it again. While it does not exist, GET and DELETE must
// return 404.
func deleteObject(t *testing.T, s *Store) {
	name := NewName()
	body := NewBody(10)
	s.requireNoObject(t, name)

	s.Put(t, name, body)
	s.delete(t, name)
	s.requireNoObject(t, name)

	s.Put(t, name, body)
	s.RequireObject(t, name, body)
	s.requireNumVersions(t, name, 3, "two PUTs and one successful DELETE")

	got := s.Send(t, http.MethodDelete, s.API[0]+"/objects/..", nil)
	RequireError(t, http.StatusBadRequest, got, "the DELETE of an invalid name")

	escaped := NewName() + "/%41"
	s.Put(t, escaped, body)
	got = s.Send(t, http.MethodDelete, ObjectURL(s.API[0], escaped), nil)
	RequireStatus(t, http.StatusNoContent, got, "the DELETE of a name with an escaped slash and percent sign")
}

// requireNoObject checks that GET and DELETE of a name return 404.
func (s *Store) requireNoObject(t *testing.T, name string) {
	t.Helper()
	for _, method := range []string{http.MethodGet, http.MethodDelete} {
		got := s.Send(t, method, ObjectURL(s.API[0], name), nil)
		RequireError(t, http.StatusNotFound, got, "the", method, "of an object that does not exist")
	}
}

// concurrentVersions writes one name through all API services concurrently. Each PUT must get its
// own version, without gaps, and every API service must see it immediately.
func concurrentVersions(t *testing.T, s *Store) {
	const writers = 8
	puts := Size(3, 10)
	name := NewName()

	var writing errgroup.Group
	for writer := range writers {
		writing.Go(func() error { return s.putAndRead(t.Context(), name, writer, puts) })
	}
	require.NoError(t, writing.Wait())

	s.requireNumVersions(t, name, writers*puts, "concurrent PUTs")
	for i, version := range s.versionsOf(t, name) {
		require.EqualValues(t, i+1, version.Version, "the versions are not numbered 1, 2, 3 and so on")
	}
}

// putAndRead puts through one API service, and reads both that version and the newest through
// another.
func (s *Store) putAndRead(ctx context.Context, name string, writer, puts int) error {
	putURL := ObjectURL(s.API[writer%len(s.API)], name)
	getURL := ObjectURL(s.API[(writer+1)%len(s.API)], name)

	for range puts {
		body := NewBody(100)
		put, err := s.Do(ctx, http.MethodPut, putURL, body)
		if err != nil {
			return err
		}
		if put.Status != http.StatusOK {
			return fmt.Errorf("a concurrent PUT gets %d instead of 200: %s", put.Status, put.Body)
		}
		number := put.Header.Get("X-Object-Version")
		if number == "" {
			return errors.New("a successful PUT does not get the header X-Object-Version")
		}

		got, err := s.Do(ctx, http.MethodGet, getURL+"?version="+number, nil)
		if err != nil {
			return err
		}
		if !bytes.Equal(got.Body, body) {
			return fmt.Errorf("version %s does not have the body of the PUT that got this number; its GET gets %d: %s",
				number, got.Status, got.Excerpt())
		}

		newest, err := s.Do(ctx, http.MethodHead, getURL, nil)
		if err != nil {
			return err
		}
		if newest.Status != http.StatusOK || !isSameOrNewer(newest, put) {
			return fmt.Errorf("after the PUT of version %s, a HEAD gets %d and version %q",
				number, newest.Status, newest.Header.Get("X-Object-Version"))
		}
	}
	return nil
}

// isSameOrNewer reports whether response a has the same version as response b, or a newer one.
func isSameOrNewer(a, b Answer) bool {
	numberA, err := strconv.Atoi(a.Header.Get("X-Object-Version"))
	if err != nil {
		return false
	}
	numberB, err := strconv.Atoi(b.Header.Get("X-Object-Version"))
	if err != nil {
		return false
	}
	return numberA >= numberB
}

// namesAreNoPatterns uses names that a full-text or wildcard search would confuse. Each must have
// its own versions.
func namesAreNoPatterns(t *testing.T, s *Store) {
	unique := NewName()
	similarNames := []string{
		unique, unique + " b", unique + "*", strings.ToLower(unique), unique + "_1", unique + "?", unique + "/b",
	}
	for _, name := range similarNames {
		s.Put(t, name, []byte(name))
	}

	for _, name := range similarNames {
		s.RequireObject(t, name, []byte(name))
		s.requireNumVersions(t, name, 1, fmt.Sprintf("one PUT of %q and PUTs of similar names", name))
	}
}

// digestIsNeeded sends PUTs with no SHA-256, a malformed one, or two different ones. Each must get
// 400 and store nothing.
func digestIsNeeded(t *testing.T, s *Store) {
	body := NewBody(1000)
	sum := hash.Of(body).String()
	headers := []http.Header{
		{},
		{"Digest": {""}},
		{"Digest": {sum}},
		{"Digest": {"MD5=" + sum}},
		{"Digest": {"SHA-512=" + sum}},
		{"Digest": {"SHA-256=" + sum[1:]}},
		{"Digest": {"SHA-256=" + sum + "AAAA"}},
		{"Digest": {"SHA-256=!" + sum[1:]}},
		{"Digest": {"SHA-256=" + hash.Of(body).Hex()}},
		{"Repr-Digest": {"sha-256=" + sum}},
		{"Digest": {"SHA-256=" + sum}, "Repr-Digest": {"sha-256=:" + hash.Of(nil).String() + ":"}},
	}

	for _, header := range headers {
		name := NewName()
		got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
		RequireError(t, http.StatusBadRequest, got, "a PUT without a valid SHA-256", describeDigests(header))
		s.requireNothingStored(t, name, body[:prefixLen])
	}
}

// describeDigests returns the digests in a header, for the message of a failure.
func describeDigests(header http.Header) string {
	return fmt.Sprintf("(Digest: %q, Repr-Digest: %q)", header.Get("Digest"), header.Get("Repr-Digest"))
}

// digestInEitherForm sends the SHA-256 as Digest or as Repr-Digest. The store must accept both.
func digestInEitherForm(t *testing.T, s *Store) {
	body := NewBody(1000)
	sum := hash.Of(body).String()
	headers := []http.Header{
		{"Digest": {"SHA-256=" + sum}},
		{"Digest": {"sha-256=" + sum}},
		{"Repr-Digest": {"sha-256=:" + sum + ":"}},
		{"Digest": {"MD5=1B2M2Y8AsgTpgAmY7PhCfg==, SHA-256=" + sum}},
	}

	for _, header := range headers {
		name := NewName()
		got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
		RequireStatus(t, http.StatusOK, got, "a PUT with a valid SHA-256", describeDigests(header))
		s.RequireObject(t, name, body)
	}
}

// lengthIsNeeded sends a PUT without Content-Length. It must get 411 and store nothing.
func lengthIsNeeded(t *testing.T, s *Store) {
	name := NewName()
	body := NewBody(1000)
	reader := io.MultiReader(bytes.NewReader(body)) // hides the length from net/http
	request, err := http.NewRequest(http.MethodPut, ObjectURL(s.API[0], name), reader)
	require.NoError(t, err)
	request.Header.Set("Digest", digest(body))

	response, err := s.HTTP.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	require.Equal(t, http.StatusLengthRequired, response.StatusCode, "a PUT without Content-Length does not get 411")
	s.requireNothingStored(t, name, body[:prefixLen])
}

// ownMetadataIsKept checks that user metadata comes back with its own version, and not with the
// next one.
func ownMetadataIsKept(t *testing.T, s *Store) {
	name := NewName()
	url := ObjectURL(s.API[0], name)
	body := NewBody(10)
	header := http.Header{
		"Digest":              {digest(body)},
		"X-Object-Meta-Color": {"red"},
		"X-Object-Meta-A.b":   {"ü 对象"},
		"X-Other":             {"no"},
	}
	got := s.SendWith(t, http.MethodPut, url, header, body)
	RequireStatus(t, http.StatusOK, got, "a PUT with user metadata")
	s.Put(t, name, body)

	want := map[string]string{"Color": "red", "A.b": "ü 对象"}
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		first := s.Send(t, method, url+"?version=1", nil)
		for key, value := range want {
			require.Equal(t, value, first.Header.Get("X-Object-Meta-"+key),
				"%s does not return the X-Object-Meta-%s that was put", method, key)
		}

		second := s.Send(t, method, url, nil)
		require.Empty(t, second.Header.Get("X-Object-Meta-Color"), "%s returns an older version's metadata", method)
	}

	s.requireNumVersions(t, name, 2, "two PUTs")
	list := s.versionsOf(t, name)
	require.True(t, maps.Equal(want, list[0].Meta), "a version is not listed with the user metadata that was put")
	require.Zero(t, len(list[1].Meta), "a version is listed with an older version's metadata")
}

// ownMetadataTooLarge checks that 2 KiB of user metadata are accepted. More, or invalid UTF-8, must
// get 400.
func ownMetadataTooLarge(t *testing.T, s *Store) {
	body := NewBody(1000)
	header := http.Header{"Digest": {digest(body)}, "X-Object-Meta-A": {strings.Repeat("a", 2047)}}
	got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], NewName()), header, body)
	RequireStatus(t, http.StatusOK, got, "a PUT with exactly 2 KiB of user metadata")

	name := NewName()
	header.Set("X-Object-Meta-B", "b")
	got = s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
	RequireError(t, http.StatusBadRequest, got, "a PUT with more than 2 KiB of user metadata")
	RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET after a refused PUT")

	header = http.Header{"Digest": {digest(body)}, "X-Object-Meta-A": {"\xff"}}
	got = s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
	RequireError(t, http.StatusBadRequest, got, "a PUT with user metadata that is not UTF-8")
}

// ownMetadataFitsClients puts an object with as much metadata as the store allows. The response
// must stay within the limits of clients: fewer than 100 headers for Python's HTTP client, and 12
// KiB for nginx with the settings of deploy/nginx.conf.
func ownMetadataFitsClients(t *testing.T, s *Store) {
	body := NewBody(1000)
	header := http.Header{"Digest": {digest(body)}}
	for _, key := range []string{"Content-Type", "Content-Encoding", "Content-Language", "Cache-Control", "Expires"} {
		header.Set(key, strings.Repeat("x", 512))
	}
	header.Set("Content-Disposition", strings.Repeat("x", 2048))
	for i := range 70 {
		header.Set(fmt.Sprintf("X-Object-Meta-%02d", i), strings.Repeat("y", 27))
	}

	name := NewName()
	got := s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
	RequireStatus(t, http.StatusOK, got, "a PUT with as much metadata as is allowed")

	got = s.Get(t, name)
	var headerText bytes.Buffer
	require.NoError(t, got.Header.Write(&headerText))
	require.Less(t, strings.Count(headerText.String(), "\n"), 90, "a response has too many headers for Python")
	require.Less(t, headerText.Len(), 10_000, "the headers of a response are too large for nginx")

	header.Set("X-Object-Meta-One-More", "")
	got = s.SendWith(t, http.MethodPut, ObjectURL(s.API[0], name), header, body)
	RequireError(t, http.StatusBadRequest, got, "a PUT with 71 keys of user metadata")
}

// elasticsearchRestart stops Elasticsearch for a while. Requests that need it must fail immediately
// and leave no file. Soon after it is back, they must succeed.
func elasticsearchRestart(t *testing.T, s *Store) {
	name := NewName()
	body := NewBody(1000)
	s.Put(t, name, body)

	s.Inject(t, s.Servers.StopElasticsearch(t.Context()))
	start := time.Now()
	refusedBody := NewBody(1000)
	err := s.TryPut(t.Context(), s.API[0], NewName(), refusedBody)
	require.Error(t, err, "a PUT gets 200 although Elasticsearch is down")
	require.NoError(t, s.CheckUnavailable(t, name))

	got := s.Send(t, http.MethodGet, s.API[0]+"/versions/", nil)
	RequireError(t, http.StatusServiceUnavailable, got, "listing versions while Elasticsearch is down")
	require.Less(t, time.Since(start), 5*time.Second, "requests wait for Elasticsearch instead of failing immediately")
	if cachesChecks().has(s.chapter) {
		s.awaitPutsLeaveNoFile(t)
	} else {
		s.RequireFiles(t, 0, refusedBody[:prefixLen])
	}

	require.NoError(t, s.Servers.StartElasticsearch(t.Context()))
	s.RequireWorks(t, name, body)
	s.requireNumVersions(t, name, 1, "one PUT and a restart of Elasticsearch")
}

// awaitPutsLeaveNoFile waits until a small and a large PUT are refused before they store anything.
func (s *Store) awaitPutsLeaveNoFile(t *testing.T) {
	t.Helper()
	for _, size := range []int{1000, 2 << 20} {
		Eventually(t, recoveryTimeout, func() error {
			body := NewBody(size)
			require.Error(t, s.TryPut(t.Context(), s.API[0], NewName(), body))

			if files := s.contentFiles(t, body); len(files) > 0 {
				return fmt.Errorf("a refused PUT has left %s", DescribeFiles(files))
			}
			return nil
		})
	}
}

// elasticsearchSilent uses an Elasticsearch that accepts requests and never responds. Clients must
// get 503 within half a minute, and the store must work again when it responds.
func elasticsearchSilent(t *testing.T, s *Store) {
	u, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)
	g := s.Gates.New(t, u.Host)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Servers = gated{s.Servers, "http://" + g.Address} })
	name, body := NewName(), NewBody(1000)
	s.Put(t, name, body)
	g.ShutAfter(0)
	start := time.Now()
	require.NoError(t, s.CheckUnavailable(t, name))
	require.Less(t, time.Since(start), 30*time.Second, "each request within its deadline")
	g.Open()
	s.RequireWorks(t, name, body)
}

// gated are servers with a proxy in front of Elasticsearch.
type gated struct {
	stack.Servers
	elasticsearch string
}

func (g gated) URLs() stack.URLs {
	urls := g.Servers.URLs()
	urls.Elasticsearch = g.elasticsearch
	return urls
}

// Interfere starts another store. With set, a test can respond to the store's requests to
// Elasticsearch.
func (s *Store) Interfere(t *testing.T, settings ...string) (another *Store, set func(gate.Fault)) {
	t.Helper()
	address, set := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)
	another = s.Another(t, func(cfg *cluster.Config) { cfg.Servers, cfg.Env = gated{s.Servers, address}, settings })
	return another, set
}
