package dns

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	"gostore/tools/nameserver"
)

// name has a final dot, so that the search domains of this machine do not matter.
const name = "host1.store.test."

type server func(name string) nameserver.Reply

func silent(string) nameserver.Reply { return nameserver.Reply{IsSilent: true} }

func knows(addresses ...string) server {
	return func(string) nameserver.Reply { return nameserver.Reply{Addresses: addresses} }
}

func fails(code dnsmessage.RCode) server {
	return func(string) nameserver.Reply { return nameserver.Reply{Code: code} }
}

// newResolver returns a resolver that sends every query to the first server, in place of those of
// this machine. So only a hedged query can reach the others.
func newResolver(t *testing.T, servers ...server) *net.Resolver {
	var all []string
	for _, s := range servers {
		all = append(all, nameserver.Start(t, "127.0.0.1:0", s))
	}

	return &net.Resolver{
		PreferGo: true,
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dial(ctx, "udp", all[0], all)
		},
	}
}

func requireAddresses(t *testing.T, r *net.Resolver, want ...string) {
	t.Helper()
	got, err := r.LookupHost(t.Context(), name)
	require.NoError(t, err)
	require.ElementsMatch(t, want, got)
}

func TestSilentServers(t *testing.T) {
	t.Parallel()
	r := newResolver(t, silent, silent, knows("127.0.0.7", "127.0.0.8"))
	requireAddresses(t, r, "127.0.0.7", "127.0.0.8")
}

// TestUnknownName checks that another server can deny a name. Otherwise each search domain would
// cost a timeout.
func TestUnknownName(t *testing.T) {
	t.Parallel()
	r := newResolver(t, silent, fails(dnsmessage.RCodeNameError))

	_, err := r.LookupHost(t.Context(), name)
	var dnsErr *net.DNSError
	require.ErrorAs(t, err, &dnsErr)
	require.True(t, dnsErr.IsNotFound, err)
}

// TestFailureIsNoAnswer checks that a broken server cannot end a query to a slow one.
func TestFailureIsNoAnswer(t *testing.T) {
	t.Parallel()
	slow := func(name string) nameserver.Reply {
		<-time.After(2 * headStart)
		return knows("127.0.0.7")(name)
	}

	r := newResolver(t, slow, fails(dnsmessage.RCodeServerFailure), fails(dnsmessage.RCodeRefused))
	requireAddresses(t, r, "127.0.0.7")
}

// TestHeadStart checks that no other server gets a query before the first has had its time.
func TestHeadStart(t *testing.T) {
	t.Parallel()
	asked := sync.OnceValue(time.Now)
	second := func(name string) nameserver.Reply {
		asked()
		return knows("127.0.0.7")(name)
	}

	start := time.Now()
	requireAddresses(t, newResolver(t, silent, second), "127.0.0.7")
	require.GreaterOrEqual(t, asked().Sub(start), headStart)
}

// TestMovedHost gives a name another address, as compose does when it replaces a container.
func TestMovedHost(t *testing.T) {
	t.Parallel()
	var hasMoved atomic.Bool
	second := func(name string) nameserver.Reply {
		if hasMoved.Load() {
			return knows("127.0.0.8")(name)
		}
		return knows("127.0.0.7")(name)
	}
	r := newResolver(t, silent, second)

	requireAddresses(t, r, "127.0.0.7")
	hasMoved.Store(true)
	requireAddresses(t, r, "127.0.0.8")
}

// TestAllSilent checks that the hedged queries end with the lookup.
func TestAllSilent(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*headStart)
	defer cancel()

	_, err := newResolver(t, silent, silent).LookupHost(ctx, name)
	var dnsErr *net.DNSError
	require.ErrorAs(t, err, &dnsErr)
	require.True(t, dnsErr.IsTimeout, err)
}

// TestNameServers checks that we never ask a server that Go's resolver would not ask.
func TestNameServers(t *testing.T) {
	const conf = "# nameserver 127.0.0.1\n" +
		"search store.test\n" +
		"nameserver\n" +
		"nameserver ns.store.test\n" +
		"nameserver 127.0.0.2 # the first\n" +
		"nameserver\t::1\r\n" +
		"nameserver 127.0.0.3\n" +
		"nameserver 127.0.0.4"

	require.Equal(t, []string{"127.0.0.2:53", "[::1]:53", "127.0.0.3:53"}, nameServers(conf))
	require.Empty(t, nameServers(""))
}
