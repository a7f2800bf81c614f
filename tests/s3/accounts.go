package s3

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

func accountTests() []suite.Test {
	return []suite.Test{
		{Name: "AccountCommands", Run: accountCommands},
		{Name: "AccountsChangeAtOnce", Run: accountsChangeAtOnce},
		{Name: "AccountWriteFails", Run: accountWriteFails, Needs: suite.Exclusive},
		{Name: "S3BucketPatterns", Run: s3BucketPatterns},
		{Name: "AccountsKeyChanges", Run: accountsKeyChanges, Needs: suite.Exclusive},
		{Name: "AccountsGoStale", Run: accountsGoStale, Needs: suite.Exclusive},
		{Name: "AccountsCloseTheStore", Run: accountsCloseTheStore, Needs: suite.Exclusive},
		{Name: "S3StoreOfChapter11", Run: s3StoreOfChapter11, Needs: suite.Exclusive},
	}
}

const accountsPath = "/_doc/accounts"

// tryAccount runs the command account with more settings, and returns all that it prints. So does its error.
func tryAccount(t *testing.T, s *suite.Store, args string, settings ...string) (string, error) {
	cmd := s.Cluster.AccountCommand(t.Context(), strings.Fields(args)...)
	cmd.Env = append(cmd.Env, settings...)

	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("account %s: %w: %s", args, err, out)
	}
	return string(out), nil
}

// requireAccountError requires that the command account fails for a reason, and prints no secret.
func requireAccountError(t *testing.T, s *suite.Store, reason, args string, settings ...string) {
	t.Helper()

	out, err := tryAccount(t, s, args, settings...)
	require.Error(t, err, args)
	require.Contains(t, out, reason)
	require.NotRegexp(t, "(?m)^secret:", out)
}

// accountCommands checks that a mistake fails, and that no secret is lost before the operator gives it up.
func accountCommands(t *testing.T, s *suite.Store) {
	b := newBucket(t, s)
	root := b.owner(t, 0)
	first := addAccount(t, root, cluster.Account{Write: []string{b.name}})
	key := first.key

	requireAccountError(t, s, "no account", "remove typo-"+key)
	requireAccountError(t, s, "suffix", "set "+key+" photos:raed")
	requireAccountError(t, s, "whole bucket", "set "+key+" app-one/*")
	requireAccountError(t, s, "8 to 128", "set --secret-stdin "+key+" photos")
	requireAccountError(t, s, "only one secret", "revoke "+key)
	requireAccountError(t, s, "S3_ROOT_KEY", "set "+root.key+" photos")
	requireAccountError(t, s, "need no reset", "reset")
	requireAccountError(t, s, "S3_ACCOUNTS", "remove "+key, "S3_ACCOUNTS=accounts.json")
	requireAccountError(t, s, "ACCOUNTS_KEY", "remove "+key, "ACCOUNTS_KEY=")
	requireAccountError(t, s, "start an API service first", "set alice photos", "ES_INDEX="+b.name)

	second := first
	second.secret = runAccount(t, s, "rotate", key)
	requireAccountError(t, s, "revoke the older one", "rotate "+key)
	require.Empty(t, runAccount(t, s, "set", key, b.name+":read"))

	addAccount(t, root, cluster.Account{}) // when that one works, the service has seen all earlier changes
	list := runAccount(t, s)
	require.Contains(t, list, key)
	list += runAccount(t, s, "--json")
	for _, u := range []user{first, second} {
		u.want(t, "200", "HEAD ", "")
		u.want(t, "403 AccessDenied", "PUT /key", "")
		require.NotContains(t, list, u.secret)
	}

	given := first
	given.secret = "given/secret+"
	cmd := s.Cluster.AccountCommand(t.Context(), "set", "--secret-stdin", key, b.name)
	cmd.Stdin = strings.NewReader(given.secret + "\n")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), given.secret)

	given.awaitOutcome(t, "200")
	first.want(t, "403 SignatureDoesNotMatch", "GET ", "")
	second.want(t, "403 SignatureDoesNotMatch", "GET ", "")
}

func isAccountsWrite(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, accountsPath)
}

// accountsChangeAtOnce removes an account between the read and the write of another command. It must stay removed.
func accountsChangeAtOnce(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	removed := rand.Text()
	added := rand.Text()
	runAccount(t, s, "set", removed, "photos")

	remove := sync.OnceFunc(func() {
		_, err := tryAccount(t, s, "remove "+removed)
		assert.NoError(t, err)
	})
	proxy, setFault := gate.HTTP(t, s.Servers.URLs().Elasticsearch)
	setFault(func(r *http.Request, _ string) (int, string) {
		if isAccountsWrite(r) {
			remove()
		}
		return 0, ""
	})
	_, err := tryAccount(t, s, "set "+added+" photos", "ES_SERVER="+proxy)
	require.NoError(t, err)

	list := runAccount(t, s)
	require.Contains(t, list, added)
	require.NotContains(t, list, removed)
}

// accountWriteFails checks that a new secret is printed if it is durable, and only then.
func accountWriteFails(t *testing.T, s *suite.Store) {
	u := addAccount(t, newBucket(t, s).owner(t, 0), cluster.Account{})
	proxy, setFault := gate.HTTP(t, s.Servers.URLs().Elasticsearch)

	for _, fault := range []int{gate.Lost, gate.Twice} {
		var hasFailed atomic.Bool
		setFault(func(r *http.Request, _ string) (int, string) {
			if isAccountsWrite(r) && !hasFailed.Swap(true) {
				return fault, ""
			}
			return 0, ""
		})
		out, err := tryAccount(t, s, "rotate "+u.key, "ES_SERVER="+proxy)
		require.NoError(t, err)
		require.True(t, hasFailed.Load())

		_, u.secret, _ = strings.Cut(strings.TrimSpace(out), "secret: ")
		u.awaitOutcome(t, "200")
		runAccount(t, s, "revoke", u.key)
	}

	setFault(gate.Unacknowledged(s.Cluster.Index()))
	requireAccountError(t, s, "may or may not", "rotate "+u.key, "ES_SERVER="+proxy)
}

// s3BucketPatterns gives an account all buckets whose names have the same beginning.
func s3BucketPatterns(t *testing.T, s *suite.Store) {
	b := newBucket(t, s)
	owner := b.owner(t, 0)
	owner.want(t, "200", "PUT /key", "body")
	u := addAccount(t, owner, cluster.Account{Write: []string{b.name + "-*"}})

	// The URL of u ends with b.name.
	u.want(t, "200", "PUT -one", "")
	u.want(t, "200", "PUT -two", "")
	u.want(t, "200", "PUT -one/key", "body")
	u.want(t, "200", "PUT -two/key", "", "X-Amz-Copy-Source", b.name+"-one/key")
	u.want(t, "403 AccessDenied", "PUT -two/key", "", "X-Amz-Copy-Source", b.name+"/key")
	u.want(t, "403 AccessDenied", "PUT -one?acl", "", "X-Amz-Acl", "public-read")
	u.want(t, "403 AccessDenied", "PUT three", "")
	u.want(t, "403 AccessDenied", "GET /key", "")

	u.url = strings.TrimSuffix(u.url, "/"+b.name)
	list := u.want(t, "200", "GET /", "")
	require.Equal(t, 2, strings.Count(string(list.Body), "<Name>"))
}

// restartFirstAPI restarts the first API service with more settings, and waits until it is healthy.
func restartFirstAPI(t *testing.T, s *suite.Store, settings ...string) {
	t.Helper()

	api := s.Cluster.API[0]
	api.Kill()
	api.Env = slices.Concat(api.Env, settings)
	require.NoError(t, api.Start())
	suite.Eventually(t, time.Minute, func() error { return hasText(s, api.URL()+"/healthz", "ok\n") })
}

// requireAPIRefuses requires that an API service with this setting exits with an error.
func requireAPIRefuses(t *testing.T, s *suite.Store, setting, want string) {
	t.Helper()

	second := s.Cluster.API[1]
	second.Kill() // frees its addresses
	refused := s.Cluster.API[0].Second(second.Address)
	require.Contains(t, failedStart(t, refused, "S3_ADDRESS="+second.S3, setting), want)
}

// failedStart adds settings to p, and runs it. It must exit with an error. The result is its output.
func failedStart(t *testing.T, p *cluster.Process, settings ...string) string {
	t.Helper()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	p.Env = append(p.Env, settings...)
	out, err := exec.CommandContext(ctx, "sh", "-c", "exec env "+p.Command()).CombinedOutput()
	require.Error(t, err)
	require.NoError(t, ctx.Err(), "the service has not exited")
	return string(out)
}

// accountsKeyChanges replaces ACCOUNTS_KEY as planned, and then seals with a key that the service lacks.
func accountsKeyChanges(t *testing.T, s *suite.Store) {
	oldKey := cluster.AccountsKey
	newKey := strings.Repeat("5e", 32)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "ACCOUNTS_KEY="+oldKey+", "+newKey) })
	b := newBucket(t, s)
	root := b.owner(t, 0)
	u := addAccount(t, root, cluster.Account{Write: []string{b.name}})

	const wrongKey = "ACCOUNTS_KEY is wrong"
	for _, args := range []string{"", "set bob photos", "reseal"} {
		requireAccountError(t, s, wrongKey, args, "ACCOUNTS_KEY="+newKey)
	}
	_, err := tryAccount(t, s, "reseal", "ACCOUNTS_KEY="+newKey+","+oldKey)
	require.NoError(t, err)
	restartFirstAPI(t, s, "ACCOUNTS_KEY="+newKey)
	u.want(t, "200", "GET ", "")

	_, err = tryAccount(t, s, "reseal", "ACCOUNTS_KEY="+oldKey+","+newKey)
	require.NoError(t, err)
	u.awaitOutcome(t, "503 ServiceUnavailable")
	require.NoError(t, hasText(s, s.API[0]+"/healthz", wrongKey))
	requireAPIRefuses(t, s, "ACCOUNTS_KEY="+newKey, wrongKey)
	require.Contains(t, field(u.want(t, "503 ServiceUnavailable", "GET ", ""), "Message"), wrongKey)
	suite.AwaitLine(t, s.Cluster.API[0].LogFile(), "level=ERROR .*"+wrongKey)
	root.want(t, "200", "GET ", "")

	_, err = tryAccount(t, s, "reset", "ACCOUNTS_KEY="+newKey)
	require.NoError(t, err)
	u.awaitOutcome(t, "403 InvalidAccessKeyId")
}

// accountsGoStale keeps the API services from reading the accounts. Any key may have been revoked meanwhile.
func accountsGoStale(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t, "NATIVE_API=")
	metrics := "http://" + s.Cluster.API[0].Debug + "/metrics"
	b := newBucket(t, s)
	root := b.owner(t, 0)
	root.want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	u := addAccount(t, root, cluster.Account{Write: []string{allBuckets}})
	finish := u.begin(t, "PUT /key", "late")

	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, accountsPath) {
			return http.StatusTooManyRequests, "{}"
		}
		return 0, ""
	})
	const unavailable = "503 ServiceUnavailable"
	u.awaitOutcome(t, unavailable)
	require.Equal(t, unavailable, outcome(finish()))
	u.post(t, unavailable, u.newForm("").encode("body"))

	nobody := user{store: s, url: u.url}
	unsigned := nobody.request(t.Context(), http.MethodGet, "", nil)
	link := signer.PreSignV4(*unsigned, u.key, u.secret, "", "us-east-1", 600)
	require.Equal(t, unavailable, outcome(answerTo(s, link)))

	native := u
	native.url = s.API[0]
	native.want(t, "503", "GET /versions/", "")
	native.want(t, "503", "GET /healthz", "")
	require.NoError(t, hasText(s, metrics, "\ngostore_accounts_invalid 1\n"))

	root.want(t, "200", "PUT /key", "body")
	nobody.want(t, "200", "GET /key", "")

	setFault(nil)
	u.awaitOutcome(t, "200")
	require.NoError(t, hasText(s, metrics, "\ngostore_accounts_invalid 0\n"))

	// An outdated index may have revoked keys, so it must not refresh the copy.
	journaled{s, t}.sync()
	setFault(showCounter(0))
	suite.Eventually(t, time.Minute, func() error { return hasText(s, metrics, "\ngostore_accounts_invalid 1\n") })
}

// accountsCloseTheStore checks that no missing or leftover setting opens the native API of a store with accounts.
func accountsCloseTheStore(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "NATIVE_API=", "ACCOUNTS_KEY=") })
	root := newBucket(t, s).owner(t, 0)
	root.url = s.API[0]
	nobody := user{store: s, url: root.url}
	root.want(t, "200", "GET /versions/", "")
	nobody.want(t, "403", "GET /versions/", "")

	withKey := "ACCOUNTS_KEY=" + cluster.AccountsKey
	restartFirstAPI(t, s, withKey, "S3_ROOT_KEY=", "S3_ROOT_SECRET=")
	nobody.want(t, "403", "GET /versions/", "")

	requireAPIRefuses(t, s, "S3_ACCOUNTS=accounts.json", "S3_ACCOUNTS is not supported")
	requireAPIRefuses(t, s, "ACCOUNTS_KEY=", "S3_ADDRESS needs accounts")

	restartFirstAPI(t, s, "ACCOUNTS_KEY=", "S3_ADDRESS=")
	nobody.want(t, "200", "GET /versions/", "")

	_, err := tryAccount(t, s, "set alice photos", withKey)
	require.NoError(t, err)
	suite.Eventually(t, time.Minute, func() error {
		return hasText(s, nobody.url+"/versions/", "the store has accounts, but ACCOUNTS_KEY is not set")
	})
}

// s3StoreOfChapter11 starts chapter 12 on a store of chapter 11. An old bucket must stay private, and
// accounts, tags, rules and policies must work with it.
func s3StoreOfChapter11(t *testing.T, s *suite.Store) {
	old, dir := s.PreviousChapter(t)
	b := newVersionedBucket(t, old)
	b.owner(t, 0).want(t, "200", "PUT /key", "body")
	upload, parts := beginUpload(t, b.owner(t, 0), "/parts", "part")
	for _, p := range old.Cluster.All() {
		require.NoError(t, p.Stop())
	}

	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Dir = dir
		cfg.Index = old.Cluster.Index()
	})
	s.RequireWorks(t, b.name+"/key", []byte("body"))
	root := newBucket(t, s).owner(t, 0).in(b.name)
	nobody := user{store: s, url: root.url}
	nobody.want(t, "403 AccessDenied", "GET /key", "")
	root.want(t, "200", "POST "+upload, parts, "X-Amz-Expected-Bucket-Owner", root.key)

	u := addAccount(t, root, cluster.Account{Admin: []string{b.name}})
	require.Equal(t, "Enabled", field(u.want(t, "200", "GET ?versioning", ""), "Status"))
	u.want(t, "200", "PUT /key?tagging", oneTag)
	require.Equal(t, "new", field(u.want(t, "200", "GET /key?tagging", ""), "Value"))
	u.want(t, "200", "PUT ?lifecycle", expiry)
	u.want(t, "204", "PUT ?policy", policyOf(b.allow("GetObject", "/*", "")))
	require.Equal(t, "body", string(nobody.want(t, "200", "GET /key", "").Body))
}
