package s3

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/tenants/buckets"
)

// TestBucketNames checks that no bucket gets a name with which clients cannot reach it.
func TestBucketNames(t *testing.T) {
	for _, name := range []string{"abc", "123", "1.2.3", "1.2.3.4.5", "1.2.3.a", "a--b.c", strings.Repeat("a", 63)} {
		require.NoError(t, checkBucketName(name))
	}

	for _, name := range []string{
		"ab", strings.Repeat("a", 64), "Abc", "a_b", "abc\n", "-ab", "ab-", ".ab", "ab.", "a..b", "a.-b", "a-.b",
		"192.168.5.4", "010.0.0.999", "xn--abc", "abc--x-s3", "abc-s3alias",
	} {
		require.ErrorContains(t, checkBucketName(name), "InvalidBucketName", name)
	}
}

// TestPoliciesAreLimited checks that policies and tags cannot make the document grow without bound,
// and that the limit refuses nothing else.
func TestPoliciesAreLimited(t *testing.T) {
	plain := buckets.Bucket{Created: time.Now()}
	tagged := buckets.Bucket{Created: time.Now(), Tags: []buckets.Tag{{Key: "a"}}}
	escaped := buckets.Bucket{Created: time.Now(), Policy: strings.Repeat("\n", maxPolicySize)}

	all := map[string]buckets.Bucket{}
	for i := range maxExtrasSize/(2*maxPolicySize) + 1 {
		all[fmt.Sprint(i)] = escaped
	}

	require.ErrorContains(t, setBucket(all, "new", tagged), "4 MiB")
	require.NotContains(t, all, "new")
	require.NoError(t, setBucket(all, "new", plain))
	require.ErrorContains(t, setBucket(all, "new", escaped), "4 MiB")
	require.NoError(t, setBucket(all, "0", escaped))
	require.NoError(t, setBucket(all, "0", plain))
	require.NoError(t, setBucket(all, "new", tagged))
}
