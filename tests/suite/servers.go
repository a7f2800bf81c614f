package suite

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// expectedWay returns the way in which the tests will get their servers. If they need some and there
// is no way, it fails t with one line. Otherwise each test would fail by itself.
func expectedWay(t *testing.T, want stack.Request) stack.Way {
	way, err := stack.Expected(t.Context(), want)
	needsServers := !isExternal() && !cluster.Single(workingDir(t))
	if err != nil && needsServers {
		printf(t, "%v\n", err)
		t.FailNow()
	}
	return way
}

// sharedServers returns servers that all concurrent test binaries share.
func (b *build) sharedServers(t testing.TB) stack.Servers {
	servers, err := b.acquireShared()
	require.NoError(t, err)
	return servers
}

// ownServers returns servers for this test binary only, until the end of the test.
func (b *build) ownServers(t testing.TB) stack.Servers {
	want := serversRequest(t)
	want.Exclusive = true
	servers, err := b.acquire(t, want)
	require.NoError(t, err)
	return servers
}

// serversRequest returns the request for the servers that the chapter in the working directory
// needs.
func serversRequest(t testing.TB) stack.Request {
	return stack.Request{
		Ways:       stack.ForTests(),
		BrokerOnly: cluster.BrokerOnly(workingDir(t)),
		Log: func(line string) {
			if testing.Verbose() { // otherwise every failure would begin with these lines
				t.Log(line)
			}
		},
	}
}

// acquire returns servers until the end of the test.
func (b *build) acquire(t testing.TB, want stack.Request) (stack.Servers, error) {
	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	servers, err := stack.Acquire(ctx, want)
	if err != nil {
		return nil, err
	}
	b.report.addServers(servers.Versions())

	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		assert.NoError(t, servers.Close(ctx))
	})
	return servers, nil
}
