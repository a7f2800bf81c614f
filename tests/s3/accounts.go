package s3

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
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
		{Name: "AccountWriteFails", Run: accountWriteFails, Needs: suite.Exclusive | suite.Simulated},
		{Name: "S3BucketPatterns", Run: s3BucketPatterns},
		{Name: "AccountsKeyChanges", Run: accountsKeyChanges, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AccountsGoStale", Run: accountsGoStale, Needs: suite.OwnStore | suite.Simulated},
		{Name: "AccountsCloseTheStore", Run: accountsCloseTheStore, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3StoreOfChapter11", Run: s3StoreOfChapter11, Needs: suite.OwnStore},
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
	b := NewBucket(t, s)
	root := b.Owner(t, 0)
	first := addAccount(t, root, cluster.Account{Write: []string{b.Name}})
	key := first.Key

	requireAccountError(t, s, "no account", "remove typo-"+key)
	requireAccountError(t, s, "suffix", "set "+key+" photos:raed")
	requireAccountError(t, s, "whole bucket", "set "+key+" app-one/*")
	requireAccountError(t, s, "8 to 128", "set --secret-stdin "+key+" photos")
	requireAccountError(t, s, "only one secret", "revoke "+key)
	requireAccountError(t, s, "S3_ROOT_KEY", "set "+root.Key+" photos")
	requireAccountError(t, s, "need no reset", "reset")
	requireAccountError(t, s, "S3_ACCOUNTS", "remove "+key, "S3_ACCOUNTS=accounts.json")
	requireAccountError(t, s, "ACCOUNTS_KEY", "remove "+key, "ACCOUNTS_KEY=")
	if !suite.IsServer() { // it has only one index
		requireAccountError(t, s, "start an API service first", "set alice photos", "ES_INDEX="+b.Name)
	}

	second := first
	second.Secret = RunAccount(t, s, "rotate", key)
	requireAccountError(t, s, "revoke the older one", "rotate "+key)
	require.Empty(t, RunAccount(t, s, "set", key, b.Name+":read"))

	list := RunAccount(t, s)
	require.Contains(t, list, key)
	list += RunAccount(t, s, "--json")
	for _, u := range []User{first, second} {
		u.Want(t, "200", "HEAD ", "")
		u.Want(t, "403 AccessDenied", "PUT /key", "")
		require.NotContains(t, list, u.Secret)
	}

	given := first
	given.Secret = "given/secret+"
	cmd := s.Cluster.AccountCommand(t.Context(), "set", "--secret-stdin", key, b.Name)
	cmd.Stdin = strings.NewReader(given.Secret + "\n")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), given.Secret)

	given.AwaitOutcome(t, "200")
	first.Want(t, "403 SignatureDoesNotMatch", "GET ", "")
	second.Want(t, "403 SignatureDoesNotMatch", "GET ", "")
}

func isAccountsWrite(r *http.Request) bool {
	return r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, accountsPath)
}

// accountsChangeAtOnce removes an account between the read and the write of another command. It must stay removed.
func accountsChangeAtOnce(t *testing.T, s *suite.Store) {
	s.NeedPrograms(t, suite.NeedsProxy)
	s.NeedProcesses(t)
	removed := rand.Text()
	added := rand.Text()
	RunAccount(t, s, "set", removed, "photos")

	remove := sync.OnceFunc(func() {
		_, err := tryAccount(t, s, "remove "+removed)
		assert.NoError(t, err)
	})
	proxy, setFault := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)
	setFault(func(r *http.Request, _ string) (int, string) {
		if isAccountsWrite(r) {
			remove()
		}
		return 0, ""
	})
	_, err := tryAccount(t, s, "set "+added+" photos", "ES_SERVER="+proxy)
	require.NoError(t, err)

	list := RunAccount(t, s)
	require.Contains(t, list, added)
	require.NotContains(t, list, removed)
}

// accountWriteFails checks that a new secret is printed if it is durable, and only then.
func accountWriteFails(t *testing.T, s *suite.Store) {
	s.NeedPrograms(t, suite.NeedsProxy)
	u := addAccount(t, NewBucket(t, s).Owner(t, 0), cluster.Account{})
	proxy, setFault := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)

	for _, fault := range []int{gate.Lost, gate.Twice} {
		var hasFailed atomic.Bool
		setFault(func(r *http.Request, _ string) (int, string) {
			if isAccountsWrite(r) && !hasFailed.Swap(true) {
				return fault, ""
			}
			return 0, ""
		})
		out, err := tryAccount(t, s, "rotate "+u.Key, "ES_SERVER="+proxy)
		require.NoError(t, err)
		require.True(t, hasFailed.Load())

		_, u.Secret, _ = strings.Cut(strings.TrimSpace(out), "secret: ")
		u.AwaitOutcome(t, "200")
		RunAccount(t, s, "revoke", u.Key)
	}

	setFault(gate.Unacknowledged(s.Cluster.Index()))
	requireAccountError(t, s, "may or may not", "rotate "+u.Key, "ES_SERVER="+proxy)
}

// s3BucketPatterns gives an account all buckets whose names have the same beginning.
func s3BucketPatterns(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	owner.Want(t, "200", "PUT /key", "body")
	u := addAccount(t, owner, cluster.Account{Write: []string{b.Name + "-*"}})

	// The URL of u ends with b.name.
	u.Want(t, "200", "PUT -one", "")
	u.Want(t, "200", "PUT -two", "")
	u.Want(t, "200", "PUT -one/key", "body")
	u.Want(t, "200", "PUT -two/key", "", "X-Amz-Copy-Source", b.Name+"-one/key")
	u.Want(t, "403 AccessDenied", "PUT -two/key", "", "X-Amz-Copy-Source", b.Name+"/key")
	u.Want(t, "403 AccessDenied", "PUT -one?acl", "", "X-Amz-Acl", "public-read")
	u.Want(t, "403 AccessDenied", "PUT three", "")
	u.Want(t, "403 AccessDenied", "GET /key", "")

	u.URL = strings.TrimSuffix(u.URL, "/"+b.Name)
	list := u.Want(t, "200", "GET /", "")
	require.Equal(t, 2, strings.Count(string(list.Body), "<Name>"))
}

// restartFirstAPI restarts the first API service with more settings, and waits until it is healthy.
func restartFirstAPI(t *testing.T, s *suite.Store, settings ...string) {
	t.Helper()

	api := s.Cluster.API[0].Whole()
	api.Kill()
	api.Env = slices.Concat(api.Env, settings)
	require.NoError(t, api.Start())
	suite.Eventually(t, time.Minute, func() error { return hasText(s, api.URL()+"/healthz", "ok\n") })

	if suite.IsServer() { // the other parts have restarted too
		suite.AwaitHealthy(t, s.Cluster.All()...)
	}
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
	out, err := p.Cmd(ctx).CombinedOutput()
	require.Error(t, err)
	require.NoError(t, ctx.Err(), "the service has not exited")
	return string(out)
}

// accountsKeyChanges replaces ACCOUNTS_KEY as planned, and then seals with a key that the service lacks.
func accountsKeyChanges(t *testing.T, s *suite.Store) {
	oldKey := cluster.AccountsKey
	newKey := strings.Repeat("5e", 32)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "ACCOUNTS_KEY="+oldKey+", "+newKey) })
	b := NewBucket(t, s)
	root := b.Owner(t, 0)
	u := addAccount(t, root, cluster.Account{Write: []string{b.Name}})

	const wrongKey = "is wrong, or their document"
	for _, args := range []string{"", "set bob photos", "reseal"} {
		requireAccountError(t, s, wrongKey, args, "ACCOUNTS_KEY="+newKey)
	}
	_, err := tryAccount(t, s, "reseal", "ACCOUNTS_KEY="+newKey+","+oldKey)
	require.NoError(t, err)
	restartFirstAPI(t, s, "ACCOUNTS_KEY="+newKey)
	u.Want(t, "200", "GET ", "")

	_, err = tryAccount(t, s, "reseal", "ACCOUNTS_KEY="+oldKey+","+newKey)
	require.NoError(t, err)
	u.AwaitOutcome(t, "503 ServiceUnavailable")
	require.NoError(t, hasText(s, s.API[0]+"/healthz", wrongKey))
	if !suite.IsServer() { // it has no second API service
		requireAPIRefuses(t, s, "ACCOUNTS_KEY="+newKey, wrongKey)
	}
	require.Contains(t, Field(u.Want(t, "503 ServiceUnavailable", "GET ", ""), "Message"), wrongKey)
	suite.AwaitLine(t, s.Cluster.API[0].LogFile(), "level=ERROR .*"+wrongKey)
	root.Want(t, "200", "GET ", "")

	out, err := tryAccount(t, s, "reset", "ACCOUNTS_KEY="+newKey)
	require.NoError(t, err)
	u.AwaitOutcome(t, "403 InvalidAccessKeyId")

	// The old key turns up again.
	words := strings.Fields(out)
	undoReset(t, s, words[len(words)-1])
	requireAccountError(t, s, "reseal --old-key-stdin", "reseal", "ACCOUNTS_KEY="+newKey)

	reseal := s.Cluster.AccountCommand(t.Context(), "reseal", "--old-key-stdin")
	reseal.Env = append(reseal.Env, "ACCOUNTS_KEY="+newKey)
	reseal.Stdin = strings.NewReader(" " + strings.ToUpper(oldKey) + "\r\n")
	printed, err := reseal.CombinedOutput()
	require.NoError(t, err, "%s", printed)
	u.AwaitOutcome(t, "200")
}

// undoReset puts back the copy of the accounts that a reset has kept, as the manual does.
func undoReset(t *testing.T, s *suite.Store, copyID string) {
	var kept struct {
		Source json.RawMessage `json:"_source"`
	}
	got := s.Send(t, http.MethodGet, s.IndexURL()+"/_doc/"+copyID, nil)
	require.NoError(t, json.Unmarshal(got.Body, &kept))

	header := http.Header{"Content-Type": {"application/json"}}
	got = s.SendWith(t, http.MethodPut, s.IndexURL()+accountsPath, header, kept.Source)
	require.Equal(t, http.StatusOK, got.Status, "%s", got.Body)
}

// accountsGoStale keeps the API services from reading the accounts. Any key may have been revoked meanwhile.
func accountsGoStale(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t, "NATIVE_API=")
	metrics := "http://" + s.Cluster.API[0].Debug + "/metrics"
	b := NewBucket(t, s)
	root := b.Owner(t, 0)
	root.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	u := addAccount(t, root, cluster.Account{Write: []string{allBuckets}})
	finish := u.begin(t, "PUT /key", "late")

	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, accountsPath) {
			return http.StatusTooManyRequests, "{}"
		}
		return 0, ""
	})
	const unavailable = "503 ServiceUnavailable"
	u.AwaitOutcome(t, unavailable)
	require.Equal(t, unavailable, outcome(finish()))
	u.post(t, unavailable, u.newForm("").encode("body"))

	nobody := User{Store: s, URL: u.URL}
	unsigned := nobody.request(t.Context(), http.MethodGet, "", nil)
	link := signer.PreSignV4(*unsigned, u.Key, u.Secret, "", "us-east-1", 600)
	require.Equal(t, unavailable, outcome(answerTo(s, link)))

	native := u
	native.URL = s.API[0]
	native.Want(t, "503", "GET /versions/", "")
	native.Want(t, "503", "GET /healthz", "")
	require.NoError(t, hasText(s, metrics, "\ngostore_accounts_invalid 1\n"))

	root.Want(t, "200", "PUT /key", "body")
	nobody.Want(t, "200", "GET /key", "")

	setFault(nil)
	u.AwaitOutcome(t, "200")
	require.NoError(t, hasText(s, metrics, "\ngostore_accounts_invalid 0\n"))

	// An outdated index may have revoked keys, so it must not refresh the copy.
	s.AwaitJournal(t)
	setFault(suite.ShowCounter(0))
	suite.Eventually(t, time.Minute, func() error { return hasText(s, metrics, "\ngostore_accounts_invalid 1\n") })
}

// accountsCloseTheStore checks that no missing or leftover setting opens the native API of a store with accounts.
func accountsCloseTheStore(t *testing.T, s *suite.Store) {
	s.NeedPrograms(t, "it needs an API service without a key")
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "NATIVE_API=", "ACCOUNTS_KEY=") })
	root := NewBucket(t, s).Owner(t, 0)
	root.URL = s.API[0]
	nobody := User{Store: s, URL: root.URL}
	root.Want(t, "200", "GET /versions/", "")
	nobody.Want(t, "403", "GET /versions/", "")

	withKey := "ACCOUNTS_KEY=" + cluster.AccountsKey
	restartFirstAPI(t, s, withKey, "S3_ROOT_KEY=", "S3_ROOT_SECRET=")
	nobody.Want(t, "403", "GET /versions/", "")

	requireAPIRefuses(t, s, "S3_ACCOUNTS=accounts.json", "S3_ACCOUNTS is not supported")
	requireAPIRefuses(t, s, "ACCOUNTS_KEY=", "S3_ADDRESS needs accounts")

	// A service without any key cannot know that the others have a root key.
	keyless := s.Cluster.API[0].Second(s.NewAddress(t))
	keyless.Env = append(keyless.Env, "ACCOUNTS_KEY=", "S3_ADDRESS=")
	require.NoError(t, keyless.Start())
	require.ErrorContains(t, keyless.AwaitHealthy(t.Context()), "Without any key, only NATIVE_API=open works")

	restartFirstAPI(t, s, "ACCOUNTS_KEY=", "S3_ADDRESS=", "NATIVE_API=open")
	nobody.Want(t, "200", "GET /versions/", "")

	_, err := tryAccount(t, s, "set alice photos", withKey)
	require.NoError(t, err)
	suite.Eventually(t, time.Minute, func() error {
		return hasText(s, nobody.URL+"/healthz", "the store has accounts, but ACCOUNTS_KEY is not set")
	})
}

// s3StoreOfChapter11 starts chapter 12 on a store of chapter 11. An old bucket must stay private, and
// accounts, tags, rules and policies must work with it.
func s3StoreOfChapter11(t *testing.T, s *suite.Store) {
	old, dir := s.PreviousChapter(t)
	b := NewVersionedBucket(t, old)
	b.Owner(t, 0).Want(t, "200", "PUT /key", "body")
	upload, parts := BeginUpload(t, b.Owner(t, 0), "/parts", "part")
	for _, p := range old.Cluster.All() {
		require.NoError(t, p.Stop())
	}

	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Dir = dir
		cfg.Index = old.Cluster.Index()
		cfg.Upgrades = true
	})
	s.RequireWorks(t, b.Name+"/key", []byte("body"))
	root := NewBucket(t, s).Owner(t, 0).In(b.Name)
	nobody := User{Store: s, URL: root.URL}
	nobody.Want(t, "403 AccessDenied", "GET /key", "")
	root.Want(t, "200", "POST "+upload, parts, "X-Amz-Expected-Bucket-Owner", root.Key)

	u := addAccount(t, root, cluster.Account{Admin: []string{b.Name}})
	require.Equal(t, "Enabled", Field(u.Want(t, "200", "GET ?versioning", ""), "Status"))
	u.Want(t, "200", "PUT /key?tagging", OneTag)
	require.Equal(t, "new", Field(u.Want(t, "200", "GET /key?tagging", ""), "Value"))
	u.Want(t, "200", "PUT ?lifecycle", expiry)
	u.Want(t, "204", "PUT ?policy", policyOf(b.allow("GetObject", "/*", "")))
	require.Equal(t, "body", string(nobody.Want(t, "200", "GET /key", "").Body))
}
