package store

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// TestUnreadableNewFile checks that a read error in a new file is a 503. With another error, Commit
// would blame the sender, or replace an intact shard by the unreadable file.
func TestUnreadableNewFile(t *testing.T) {
	s := openStore(t, t.TempDir())
	name, content := firstShard(t, "hello")
	commit(t, s, name, content)

	unreadable, err := os.Open(t.TempDir()) // every read of a directory fails
	require.NoError(t, err)
	defer unreadable.Close()

	err = s.admitShard(name, unreadable)
	require.True(t, httpd.IsUnavailable(err), "the sender is blamed: %v", err)

	_, err = s.hasSameBytes(name, unreadable)
	require.True(t, httpd.IsUnavailable(err), "the old file is blamed: %v", err)

	err = s.admitShard(name, strings.NewReader("too short"))
	require.Equal(t, http.StatusBadRequest, httpd.AsError(err).Status)
}
