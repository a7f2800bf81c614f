package store

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestVerify damages every byte of a shard, and its length.
func TestVerify(t *testing.T) {
	name, content := shard(t, "hello, world")
	verifyText := func(text string) error {
		_, err := verify(strings.NewReader(text), int64(len(text)), name)
		return err
	}
	require.NoError(t, verifyText(content))
	damages := []string{"", content[:10], content[:len(content)-1], content + "x"}
	for at := range content {
		damages = append(damages, content[:at]+string(content[at]^1)+content[at+1:])
	}
	for _, corrupt := range damages {
		require.Error(t, verifyText(corrupt), "%q", corrupt)
	}
}

// TestVerifyChecksTheName checks that an intact shard does not pass for another one.
func TestVerifyChecksTheName(t *testing.T) {
	name, content := shard(t, "hello, world")
	otherObject, _ := shard(t, "HELLO, WORLD")
	otherShard := strings.TrimSuffix(name, "0") + "1"
	for _, wrong := range []string{otherObject, otherShard, "no shard"} {
		_, err := verify(strings.NewReader(content), int64(len(content)), wrong)
		require.Error(t, err, wrong)
	}
}
