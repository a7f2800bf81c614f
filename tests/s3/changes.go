package s3

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// Each of these tests fills the cache of one API service, makes a change through another, and asks
// the first one again as soon as the change is acknowledged.

func versioningChangeTests() []suite.Test {
	return []suite.Test{
		{Name: "S3VersioningHoldsEverywhere", Run: s3VersioningHoldsEverywhere, Needs: suite.OwnStore | suite.Simulated},
	}
}

func changeTests() []suite.Test {
	const needs = suite.OwnStore | suite.Simulated
	return []suite.Test{
		{Name: "S3PrivateHoldsEverywhere", Run: s3PrivateHoldsEverywhere, Needs: needs},
		{Name: "S3RetryHoldsEverywhere", Run: s3RetryHoldsEverywhere, Needs: needs},
		{Name: "S3NewBucketHoldsEverywhere", Run: s3NewBucketHoldsEverywhere, Needs: needs},
		{Name: "S3ChangesHoldInPartition", Run: s3ChangesHoldInPartition, Needs: needs},
		{Name: "AccountChangesHoldEverywhere", Run: accountChangesHoldEverywhere, Needs: needs},
	}
}

// s3VersioningHoldsEverywhere fails if a PUT or DELETE destroys a version after versioning was enabled.
func s3VersioningHoldsEverywhere(t *testing.T, s *suite.Store) {
	const enabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	b := NewBucket(t, s.Maintained(t))
	other := b.Owner(t, 1)
	other.Want(t, "200", "PUT /overwritten", "old")
	other.Want(t, "200", "PUT /deleted", "old")

	b.Owner(t, 0).Want(t, "200", "PUT ?versioning", enabled)
	other.Want(t, "204", "DELETE /deleted", "")
	other.Want(t, "200", "PUT /overwritten", "new")

	for _, key := range []string{"/overwritten", "/deleted"} {
		got := other.Want(t, "200", "GET "+key+"?versionId=null", "")
		require.Equal(t, "old", string(got.Body))
	}
}

// stranger returns a client without a key, for the same bucket and API service.
func (u User) stranger() User {
	return User{Store: u.Store, URL: u.URL}
}

// s3PrivateHoldsEverywhere fails if a stranger can read what was stored after a bucket was made private.
func s3PrivateHoldsEverywhere(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s.Maintained(t))
	owner := b.Owner(t, 0)
	stranger := b.Owner(t, 1).stranger()

	publishAll := func() { owner.Want(t, "204", "PUT ?policy", policyOf(b.allow("GetObject", "/*", ""))) }
	changes := []struct{ publish, withdraw func() }{
		{
			func() { owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read") },
			func() { owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private") },
		},
		{publishAll, func() { owner.Want(t, "204", "DELETE ?policy", "") }},
		{publishAll, func() { owner.Want(t, "204", "PUT ?policy", policyOf(b.allow("GetObject", "/other/*", ""))) }},
	}
	for _, change := range changes {
		change.publish()
		owner.Want(t, "200", "PUT /key", "public")
		stranger.Want(t, "200", "GET /key", "")

		change.withdraw()
		owner.Want(t, "200", "PUT /key", "secret")
		stranger.Want(t, "403 AccessDenied", "GET /key", "")
	}
}

// s3RetryHoldsEverywhere repeats a request that has failed after its write. The retry finds nothing to
// change, and must still wait for the caches.
func s3RetryHoldsEverywhere(t *testing.T, s *suite.Store) {
	s, setFault := s.Interfere(t)
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	stranger := b.Owner(t, 1).stranger()
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	owner.Want(t, "200", "PUT /key", "body")
	stranger.Want(t, "200", "GET /key", "")

	setFault(func(r *http.Request, _ string) (int, string) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/_doc/buckets") {
			return gate.Lost, ""
		}
		return 0, ""
	})
	owner.Want(t, "503 ServiceUnavailable", "PUT ?acl", "", "X-Amz-Acl", "private")
	setFault(nil)

	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "private")
	stranger.Want(t, "403 AccessDenied", "GET /key", "")
}

// s3NewBucketHoldsEverywhere fails if an API service applies the settings of a deleted bucket to the
// next one with its name.
func s3NewBucketHoldsEverywhere(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s.Maintained(t))
	owner := b.Owner(t, 0)
	other := b.Owner(t, 1)
	owner.Want(t, "200", "PUT ?acl", "", "X-Amz-Acl", "public-read")
	other.stranger().Want(t, "404 NoSuchKey", "GET /key", "")

	// The next owner does not wait for the response to the deletion.
	deleted := make(chan struct{})
	go func() {
		defer close(deleted)
		got, err := owner.Do(t.Context(), http.MethodDelete, "", "")
		assert.NoError(t, err)
		assert.Equal(t, "204", outcome(got))
	}()
	for {
		got, err := owner.Do(t.Context(), http.MethodHead, "", "")
		require.NoError(t, err)
		if got.Status == http.StatusNotFound {
			break
		}

		_, err = other.stranger().Do(t.Context(), http.MethodGet, "/key", "") // keeps its cache filled
		require.NoError(t, err)
	}

	owner.Want(t, "200", "PUT ", "")
	owner.Want(t, "200", "PUT /key", "secret")
	other.stranger().Want(t, "403 AccessDenied", "GET /key", "")
	<-deleted

	owner.Want(t, "204", "DELETE /key", "")
	other.Want(t, "404 NoSuchKey", "GET /key", "")
	owner.Want(t, "204", "DELETE ", "")
	owner.Want(t, "200", "PUT ", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")
	kept := IDOf(owner.Want(t, "200", "PUT /key", "kept"))
	other.Want(t, "204", "DELETE /key", "")
	owner.Want(t, "200", "GET /key?versionId="+kept, "")
}

// accountChangesHoldEverywhere fails if a key or a right still works after the command that takes it away.
func accountChangesHoldEverywhere(t *testing.T, s *suite.Store) {
	direct := "ES_SERVER=" + s.Servers.URLs().Elasticsearch
	s, setFault := s.Interfere(t)
	b := NewBucket(t, s)
	u := addAccount(t, b.Owner(t, 1), cluster.Account{Write: []string{b.Name}})

	u.Want(t, "200", "PUT /key", "body")
	RunAccount(t, s, "set", u.Key, b.Name+":read")
	u.Want(t, "403 AccessDenied", "PUT /key", "body")

	rotated := u
	rotated.Secret = RunAccount(t, s, "rotate", u.Key)
	u.Want(t, "200", "GET /key", "")
	RunAccount(t, s, "revoke", u.Key)
	u.Want(t, "403 SignatureDoesNotMatch", "GET /key", "")

	// The API service cannot read the next change, and the operator interrupts the command and repeats it.
	rotated.Want(t, "200", "GET /key", "")
	setFault(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, accountsPath) {
			return http.StatusTooManyRequests, "{}"
		}
		return 0, ""
	})
	interruptRemoval(t, s, u.Key, direct)
	requireAccountError(t, s, "no account", "remove "+u.Key, direct)
	rotated.Want(t, "503 ServiceUnavailable", "GET /key", "")
}

// interruptRemoval starts to remove an account, and kills the command as soon as the index has the change.
func interruptRemoval(t *testing.T, s *suite.Store, key, setting string) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	cmd := s.Cluster.AccountCommand(ctx, "remove", key)
	cmd.Env = append(cmd.Env, setting)
	require.NoError(t, cmd.Start())

	suite.Eventually(t, time.Minute, func() error {
		list, err := tryAccount(t, s, "", setting)
		if err == nil && strings.Contains(list, key) {
			return errors.New("the account is still there")
		}
		return err
	})
	cancel()
	_ = cmd.Wait() // it was killed, unless it was faster
}
