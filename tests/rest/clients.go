package rest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// restThenAccess takes permissions away from an idle API service. Its first request must not use the
// old ones.
func restThenAccess(t *testing.T, given *suite.Store) {
	const public = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*",` +
		`"Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"}]}`

	s := start(t, given)
	bucket := s3.NewBucket(t, s.Store)
	owner := bucket.Owner(t, 1)
	owner.Want(t, "200", "PUT /key", "body")
	owner.Want(t, "204", "PUT ?policy", fmt.Sprintf(public, bucket.Name))

	user := s.newAccount(bucket)
	stranger := s3.User{Store: s.Store, URL: user.URL}
	stranger.Want(t, "200", "GET /key", "")

	s.rest()
	owner.Want(t, "204", "DELETE ?policy", "")
	stranger.Want(t, "403 AccessDenied", "GET /key", "")

	user.Want(t, "200", "GET /key", "")
	s.rest()
	s3.RunAccount(t, s.Store, "remove", user.Key)
	user.Want(t, "403 InvalidAccessKeyId", "GET /key", "")
}

// newAccount returns a user of the first API service, who may write to a bucket.
func (s *store) newAccount(bucket *s3.Bucket) s3.User {
	user := bucket.Owner(s.t, 0)
	user.Key = "alice"
	user.Secret = s3.RunAccount(s.t, s.Store, "set", user.Key, bucket.Name)
	user.AwaitOutcome(s.t, "200")
	return user
}

// restThenQuota checks that the first write through an idle API service sees a new quota, and what the
// other one has stored.
func restThenQuota(t *testing.T, given *suite.Store) {
	// Maintenance counts every ten seconds, and an API service reads the count every second.
	const countTime = 13 * time.Second
	const exceeded = "403 QuotaExceeded"

	s := start(t, given)
	bucket := s3.NewBucket(t, s.Store)
	first := bucket.Owner(t, 0)
	second := bucket.Owner(t, 1)
	first.Want(t, "200", "PUT /key", "1")

	s.rest()
	s3.SetQuota(t, s.Store, bucket.Name, 10)
	time.Sleep(noticeTime)
	first.Want(t, exceeded, "PUT /large", "1234567890")

	if !s.IsSimulated() {
		return // a busy machine may count later
	}

	s.rest()
	second.Want(t, "200", "PUT /other", "1234")
	time.Sleep(countTime)
	first.Want(t, exceeded, "PUT /large", "123456")

	s.rest()
	s3.BeginUpload(t, second, "/parts", "1234")
	time.Sleep(countTime)
	first.Want(t, exceeded, "PUT /large", "12")
}

// restThenBadIndex gives an idle store the index of a later release, and then an outdated one. The first
// requests must be refused.
func restThenBadIndex(t *testing.T, given *suite.Store) {
	s := start(t, given)
	s.rest()
	format := s.setFormat(99)
	time.Sleep(noticeTime)
	s.requireRefused("upgrade this machine")
	s.setFormat(format)
	require.NoError(t, s.Cluster.Resume(t.Context()))

	s.rest()
	s.elastic(http.MethodPut, "/_doc/counter", `{"counter":0}`)
	time.Sleep(noticeTime)
	s.requireRefused("gone back in time")
}

// restThenSilentDisks lets an index go back in time, and stops the disks that know better before an idle
// API service has looked. That index must not say that an object is missing.
func restThenSilentDisks(t *testing.T, given *suite.Store) {
	s := start(t, given)
	s.rest()
	s.elastic(http.MethodPut, "/_doc/counter", `{"counter":0}`)
	time.Sleep(noticeTime)

	for _, p := range s.Cluster.Data {
		p.Kill()
	}
	time.Sleep(silentTime)
	requireUnavailable(t, "", s.Send(t, http.MethodGet, suite.ObjectURL(s.API[0], "other"), nil))
}

// setFormat changes the format in the mapping of the index, and returns the previous one.
func (s *store) setFormat(format any) (previous any) {
	var indices map[string]struct {
		Mappings struct {
			Meta map[string]any `json:"_meta"`
		}
	}
	require.NoError(s.t, json.Unmarshal(s.elastic(http.MethodGet, "", ""), &indices))

	meta := indices[s.Cluster.Index()].Mappings.Meta
	previous = meta["format"]
	meta["format"] = format

	mapping, err := json.Marshal(map[string]any{"_meta": meta})
	require.NoError(s.t, err)
	s.elastic(http.MethodPut, "/_mapping", string(mapping))
	return previous
}

// restThenCutOffNode cuts off one Elasticsearch node after the other. No first request may get the 404
// of an old copy.
func restThenCutOffNode(t *testing.T, given *suite.Store) {
	const trustTime = 4 * time.Second // a node is used for so long after its last check

	firstURL, isFirstCutOff := startNode(t, given)
	secondURL, isSecondCutOff := startNode(t, given)
	s := withPhoto(t, given.Maintained(t, "ES_SERVER="+firstURL+","+secondURL))

	s.rest()
	isFirstCutOff.Store(true)
	time.Sleep(trustTime)
	s.RequireObject(t, photo, s.body)
	isFirstCutOff.Store(false)

	s.rest()
	isFirstCutOff.Store(true)
	isSecondCutOff.Store(true)
	time.Sleep(trustTime)
	s.requireRefused("")

	// The refusal must not outlast its cause either.
	isFirstCutOff.Store(false)
	time.Sleep(trustTime)
	s.RequireObject(t, photo, s.body)
}

// startNode starts a proxy that plays a node of Elasticsearch. While it is cut off, it has no master,
// and finds no versions.
func startNode(t *testing.T, s *suite.Store) (nodeURL string, isCutOff *atomic.Bool) {
	target, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)
	next := s.Gates.NewProxy(target)

	isCutOff = &atomic.Bool{}
	server := s.Gates.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isRead := strings.HasSuffix(r.URL.Path, "/_mget") || strings.HasSuffix(r.URL.Path, "/_search")

		switch {
		case isCutOff.Load() && path.Base(r.URL.Path) == "health":
			http.Error(w, `{"error":{"type":"master_not_discovered_exception"}}`, http.StatusServiceUnavailable)
		case isCutOff.Load() && isRead:
			_, _ = io.WriteString(w, `{"docs":[],"hits":{"hits":[]}}`) // the client may have left
		default:
			next.ServeHTTP(w, r)
		}
	}))
	return server.URL, isCutOff
}

// restThenWrongClock lets the data services contradict the other clocks of an idle store. The first
// write must be refused, and the first status must say why.
func restThenWrongClock(t *testing.T, given *suite.Store) {
	const compareTime = 3 * time.Second // a comparison counts for two seconds

	withClocks, setClocks := given.WithClocks(t)
	s := withPhoto(t, withClocks)

	s.rest()
	setClocks(suite.Shards, suite.Year)
	time.Sleep(compareTime)
	requireUnavailable(t, "the clock of this API service", s.put(s.API[0]))

	setClocks(0, 0)
	time.Sleep(compareTime)
	suite.RequireStatus(t, http.StatusOK, s.put(s.API[0]), "the first PUT after the correction")

	s.rest()
	setClocks(1, suite.Year)
	time.Sleep(compareTime)
	require.NoError(t, s.checkAdmin(1, "the clock of data service", "status"))
	setClocks(0, 0)

	s.rest()
	setClocks(suite.Shards, suite.Year)
	time.Sleep(compareTime)
	require.NoError(t, s.checkAdmin(1, "the clock of (this )?API service", "status"))
}

// restThenClockJump checks that an idle API service compares the clocks when its own jumps. A minute
// later, the majority that contradicts it may be gone.
func restThenClockJump(t *testing.T, given *suite.Store) {
	machine := suite.NewMachineClock(t)
	s := withPhoto(t, given.WithMachineClocks(t, func(*cluster.Config) {}))

	api := s.Cluster.API[0]
	require.NoError(t, api.Stop())
	api.Env = append(api.Env, machine.Setting)
	require.NoError(t, api.Start())

	s.rest()
	machine.Set(t, suite.Year)
	s.within(noticeTime, "the comparison after a jump", func() error {
		if !strings.Contains(api.LogTail(), "contradict the clock of this machine") {
			return errors.New("the API service has logged nothing")
		}
		return nil
	})
}
