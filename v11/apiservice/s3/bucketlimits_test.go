package s3

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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
