package hours

import (
	"context"
	"crypto/md5"
	"encoding/xml"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

const (
	numFolders    = 4
	keysPerFolder = 40
	numBusyKeys   = 5 // they get most of the new content, so that there are orphans from the start
)

// errNoAnswer means that a request has failed. That is allowed during a fault.
var errNoAnswer = errors.New("no answer")

// files are clients that write, overwrite, delete, read and list the same few keys. Their bucket has
// no versioning. They compare each response with the history of the key, and are safe for concurrent use.
type files struct {
	bucket string
	owners []s3.User // one for each API service
	keys   []string  // sorted
	losses *suite.Losses

	mu        sync.Mutex
	histories map[string]history // by key
	contents  []*content         // oldest first
	answered  map[string]int     // by the kind of request
}

// content is a body that clients have sent.
type content struct {
	body []byte
	puts []*fact
}

func etagOf(body []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(body)) }

func newFiles(t *testing.T, s *suite.Store, losses *suite.Losses) *files {
	bucket := s3.NewBucket(t, s)
	f := &files{
		bucket:    bucket.Name,
		owners:    []s3.User{bucket.Owner(t, 0), bucket.Owner(t, 1)},
		losses:    losses,
		histories: map[string]history{},
		answered:  map[string]int{},
	}

	now := suite.PeriodSince(time.Now())
	for i := range numFolders * keysPerFolder {
		key := fmt.Sprintf("%d/%02d", i/keysPerFolder, i%keysPerFolder)
		f.keys = append(f.keys, key)
		f.histories[key] = history{{Period: now, request: "new bucket", value: absent, isCertain: true}}
	}
	return f
}

// act sends a random request to a random API service.
func (f *files) act(ctx context.Context, random *rand.Rand) error {
	owner := pick(random, f.owners)
	key := pick(random, f.keys)

	var err error
	switch percent := random.IntN(100); {
	case percent < 20:
		f.put(ctx, owner, pick(random, f.keys[:numBusyKeys]), f.newContent(random))
	case percent < 35:
		f.put(ctx, owner, key, f.newContent(random))
	case percent < 45:
		f.put(ctx, owner, key, f.earlierContent(random, 0))
	case percent < 60:
		f.put(ctx, owner, key, f.earlierContent(random, orphanAge))
	case percent < 75:
		f.write(ctx, owner, key, f.beginWrite(key, http.MethodDelete, absent), nil)
	case percent < 92:
		err = f.get(ctx, owner, key)
	default:
		folder := fmt.Sprint(random.IntN(numFolders), "/")
		err = f.list(ctx, owner, folder, 5+random.IntN(keysPerFolder))
	}

	if errors.Is(err, errNoAnswer) {
		return nil
	}
	return err
}

// newContent returns content that is tiny, or has all six shards.
func (f *files) newContent(random *rand.Rand) *content {
	size := pick(random, []int{100, 3000, suite.Wide})
	added := &content{body: newBody(size)}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.contents = append(f.contents, added)
	return added
}

// earlierContent returns content that was last sent at least that long ago, or else new content. After
// ORPHAN_AGE, only the lease of the PUT keeps the collector from removing it under the new version.
func (f *files) earlierContent(random *rand.Rand, age time.Duration) *content {
	var earlier []*content
	f.mu.Lock()
	for _, c := range f.contents {
		if len(c.puts) > 0 && time.Since(c.puts[len(c.puts)-1].Began) >= age {
			earlier = append(earlier, c)
		}
	}
	f.mu.Unlock()

	if len(earlier) == 0 {
		return f.newContent(random)
	}
	return pick(random, earlier)
}

func (f *files) put(ctx context.Context, owner s3.User, key string, sent *content) {
	write := f.beginWrite(key, http.MethodPut, etagOf(sent.body))

	f.mu.Lock()
	sent.puts = append(sent.puts, write)
	f.mu.Unlock()

	f.write(ctx, owner, key, write, sent.body)
}

// beginWrite adds a write to the history before it is sent, because others may see it before its response.
func (f *files) beginWrite(key, method, value string) *fact {
	now := time.Now()
	write := &fact{Period: suite.Period{Began: now, Ended: now.Add(lateWrite)}, request: method, value: value}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.histories[key] = append(f.histories[key], write)
	return write
}

// write sends a write that has begun, and notes its acknowledgement.
func (f *files) write(ctx context.Context, owner s3.User, key string, write *fact, body []byte) {
	got, err := owner.Do(ctx, write.request, "/"+key, string(body))
	if err != nil || got.Status >= http.StatusMultipleChoices {
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	write.Ended = time.Now()
	write.isCertain = true
	f.answered[write.request]++
}

// get reads a key. It returns errNoAnswer, or another error if the response is wrong.
func (f *files) get(ctx context.Context, owner s3.User, key string) error {
	began := time.Now()
	got, err := owner.Do(ctx, http.MethodGet, "/"+key, "")
	if err != nil {
		return fmt.Errorf("GET %s: %w: %w", key, errNoAnswer, err)
	}

	seen := map[string]string{key: absent}
	if got.Status == http.StatusOK {
		seen[key] = etagOf(got.Body)
	} else if got.Status != http.StatusNotFound {
		return fmt.Errorf("GET %s: %w: %d %s", key, errNoAnswer, got.Status, got.Excerpt())
	}
	return f.observe(http.MethodGet, suite.PeriodSince(began), seen)
}

// page is a response to ListObjectsV2.
type page struct {
	Contents              []struct{ Key, ETag string }
	NextContinuationToken string
}

// list reads all pages of a listing. Its errors are those of get.
func (f *files) list(ctx context.Context, owner s3.User, prefix string, pageSize int) error {
	began := time.Now()

	seen := map[string]string{}
	for _, key := range f.keys {
		if strings.HasPrefix(key, prefix) {
			seen[key] = absent
		}
	}

	query := url.Values{"list-type": {"2"}, "prefix": {prefix}, "max-keys": {fmt.Sprint(pageSize)}}
	previous := ""
	for {
		next, err := readPage(ctx, owner, query)
		if err != nil {
			return err
		}

		for _, object := range next.Contents {
			if _, isKnown := seen[object.Key]; !isKnown || object.Key <= previous {
				return fmt.Errorf("the listing of %q has %q after %q", prefix, object.Key, previous)
			}
			seen[object.Key] = object.ETag
			previous = object.Key
		}

		if next.NextContinuationToken == "" {
			return f.observe("listing", suite.PeriodSince(began), seen)
		}
		query.Set("continuation-token", next.NextContinuationToken)
	}
}

func readPage(ctx context.Context, owner s3.User, query url.Values) (page, error) {
	got, err := owner.Do(ctx, http.MethodGet, "?"+query.Encode(), "")
	if err != nil {
		return page{}, fmt.Errorf("listing: %w: %w", errNoAnswer, err)
	}
	if got.Status != http.StatusOK {
		return page{}, fmt.Errorf("listing: %w: %d %s", errNoAnswer, got.Status, got.Excerpt())
	}

	var parsed page
	err = xml.Unmarshal(got.Body, &parsed)
	return parsed, err
}

// observe returns an error if a read has seen an impossible value of a key. Otherwise it adds the
// values to the histories, so that no later read may go back behind them.
func (f *files) observe(request string, read suite.Period, seen map[string]string) error {
	if f.losses.MayInclude(read) {
		return errNoAnswer
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	for key, value := range seen {
		known := f.histories[key]
		possible := known.possible(read, f.losses)
		if !slices.Contains(possible, value) {
			return fmt.Errorf("the %s from %s shows %s as %s instead of %v. Its history:%v",
				request, read.Began.Format(timeFormat), key, value, possible, known)
		}

		f.histories[key] = append(known, &fact{Period: read, request: request, value: value, isCertain: true})
	}

	f.answered[request]++
	return nil
}

// checkChangedSince lists all keys, and reads those that clients have written since a time. All
// requests must succeed. No client may be running.
func (f *files) checkChangedSince(ctx context.Context, since time.Time) error {
	for _, owner := range f.owners {
		if err := f.list(ctx, owner, "", 1000); err != nil {
			return err
		}
	}

	isNewPut := func(known *fact) bool { return known.request == http.MethodPut && known.Ended.After(since) }
	for i, key := range f.keys {
		if !slices.ContainsFunc(f.histories[key], isNewPut) {
			continue
		}
		if err := f.get(ctx, f.owners[i%len(f.owners)], key); err != nil {
			return fmt.Errorf("%w. Its history:%v", err, f.histories[key])
		}
	}
	return nil
}

// sortContents returns the bodies that a key certainly has now, and those that the collector must
// remove. The others may be orphans of failed or lost writes. No client may be running.
func (f *files) sortContents() (needed, deleted [][]byte) {
	now := suite.PeriodSince(time.Now())
	mayBeUsed := map[string]bool{}
	isUsed := map[string]bool{}
	for _, known := range f.histories {
		possible := known.possible(now, f.losses)
		for _, value := range possible {
			mayBeUsed[value] = true
		}
		if len(possible) == 1 {
			isUsed[possible[0]] = true
		}
	}

	isDoubtful := func(put *fact) bool { return !put.isCertain || f.losses.MayInclude(put.Period) }
	for _, c := range f.contents {
		switch etag := etagOf(c.body); {
		case isUsed[etag]:
			needed = append(needed, c.body)
		case !mayBeUsed[etag] && !slices.ContainsFunc(c.puts, isDoubtful):
			deleted = append(deleted, c.body)
		}
	}
	return needed, deleted
}
