package nodes

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/esreply"
)

// fault says what is wrong with a fake node. The zero value is a healthy node in a cluster of three.
type fault struct {
	isDown      bool
	hangsUp     bool // after it has read a request that is not a check
	proxyStatus int  // a proxy responds with it in the place of the node
	hasNoMaster bool
	unreachable int           // voters that do not respond to it
	removed     int           // nodes that the master no longer counts
	delay       time.Duration // of the master's response
	cluster     string
	state       string // ID of the cluster's state
}

// network connects to fake nodes in memory, so that the tests need no real time.
type network struct {
	*Transport
	t      *testing.T
	faults sync.Map // by host:port
	dials  atomic.Int64
}

func simulate(t *testing.T, list string, test func(*testing.T, *network)) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{t: t}
		base := &http.Transport{DialContext: n.dial, DisableKeepAlives: true}

		var err error
		n.Transport, err = New(list, base, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		defer n.Close()

		test(t, n)
	})
}

// set changes the fault of a node, and lets some time pass.
func (n *network) set(host string, f fault, wait time.Duration) {
	n.faults.Store(host+":80", f)
	time.Sleep(wait + time.Millisecond)
}

func (n *network) dial(_ context.Context, _, address string) (net.Conn, error) {
	n.dials.Add(1)
	stored, _ := n.faults.LoadOrStore(address, fault{})
	f := stored.(fault)
	if f.isDown {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}

	client, server := net.Pipe()
	go f.serve(n.t.Context(), server) // synctest waits for it
	return client, nil
}

func (f fault) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	r, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}

	status := http.StatusOK
	var text string
	switch r.RequestURI[strings.LastIndex(r.RequestURI, "/_"):] {
	case healthPath:
		select {
		case <-time.After(f.delay):
		case <-ctx.Done():
		}
		text = fmt.Sprintf(`{"number_of_nodes":%d}`, 3-f.removed)
		if f.hasNoMaster {
			status = http.StatusServiceUnavailable
			text = `{"error":{"type":"master_not_discovered_exception","reason":null}}`
		}
	case votersPath:
		text = fmt.Sprintf(`{"_nodes":{"total":3,"successful":%d}}`, 3-f.unreachable)
	case statePath:
		text = fmt.Sprintf(`{"cluster_uuid":%q,"state_uuid":%q}`, cmp.Or(f.cluster, "ours"), f.state)
	default:
		body, err := io.ReadAll(r.Body)
		if err != nil || f.hangsUp {
			return
		}
		_, password, _ := r.BasicAuth()
		text = fmt.Sprintf("{%s%s %s %s}", r.Host, r.RequestURI, body, password)
	}
	if f.proxyStatus != 0 {
		status = f.proxyStatus
		text = "the page of a proxy"
	}
	_, _ = fmt.Fprintf(conn, "HTTP/1.1 %d\r\n\r\n%s", status, text) // the client may have left
}

// put sends a request, and returns what the node has received.
func (n *network) put() (string, error) {
	request, err := http.NewRequest(http.MethodPut, "http://any/_doc/x%2Fy", strings.NewReader("body"))
	require.NoError(n.t, err)

	response, err := n.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	return strings.Trim(string(text), "{}"), err
}

func (n *network) requireUses(host string) {
	n.t.Helper()
	received, err := n.put()
	require.NoError(n.t, err)
	require.Equal(n.t, host+"/_doc/x%2Fy body ", received)
}

func (n *network) requireFails(reason string) {
	n.t.Helper()
	_, err := n.put()
	require.ErrorContains(n.t, err, reason)
}

// TestOnlyTheMajorityIsUsed breaks one node and then both, and repairs them again.
func TestOnlyTheMajorityIsUsed(t *testing.T) {
	faults := map[string]fault{
		"connection refused":    {isDown: true},
		"master_not_discovered": {hasNoMaster: true},
		"cut off":               {unreachable: 2},
		"outdated view":         {removed: 1},
		"deadline exceeded":     {delay: time.Hour},
		"timeout awaiting":      {delay: trustPeriod + time.Second}, // passes, but proves nothing
	}
	for reason, f := range faults {
		t.Run(reason, func(t *testing.T) {
			simulate(t, "a, b", func(t *testing.T, n *network) {
				n.requireUses("a")

				n.set("b", fault{unreachable: 1}, 0)
				n.set("a", f, trustPeriod)
				n.requireUses("b")

				n.set("b", f, trustPeriod)
				n.requireFails(reason)

				n.set("b", fault{}, checkTimeout)
				n.set("a", fault{}, checkTimeout)
				_, err := n.put() // starts a check of a, but does not wait for a node that has failed
				require.NoError(t, err)

				synctest.Wait()
				n.requireUses("a")
			})
		})
	}
}

// TestRestart checks that a request neither waits for a node that is down, nor fails when it is back.
func TestRestart(t *testing.T) {
	simulate(t, "a", func(t *testing.T, n *network) {
		began := time.Now()
		n.set("a", fault{isDown: true}, 0)
		n.requireFails("connection refused")

		n.set("a", fault{}, 0)
		n.requireUses("a")
		require.Less(t, time.Since(began), checkInterval)
	})
}

// TestSlowSingleNode checks that a cluster of one node stays usable on a busy machine.
func TestSlowSingleNode(t *testing.T) {
	simulate(t, "a", func(_ *testing.T, n *network) {
		for range 20 {
			n.set("a", fault{removed: 2, delay: trustPeriod + time.Second}, checkInterval)
			n.requireUses("a")
		}
	})
}

// TestRequestIsSentOnce lets a node fail between two checks.
func TestRequestIsSentOnce(t *testing.T) {
	simulate(t, "a,b,c", func(_ *testing.T, n *network) {
		n.requireUses("a")

		n.set("a", fault{isDown: true}, 0)
		n.requireUses("b")

		n.set("b", fault{hangsUp: true}, 0)
		n.requireFails("EOF")
		n.requireUses("c")
	})
}

func TestTwoClusters(t *testing.T) {
	simulate(t, "a,b", func(_ *testing.T, n *network) {
		n.set("b", fault{cluster: "another"}, checkInterval)
		n.requireFails("different clusters: a and b")

		n.set("b", fault{}, 0)
		n.requireUses("a")
	})
}

func TestEachNodeHasItsPathAndPassword(t *testing.T) {
	simulate(t, "http://me:se%2Ccret@a/es/,b", func(t *testing.T, n *network) {
		received, err := n.put()
		require.NoError(t, err)
		require.Equal(t, "a/es/_doc/x%2Fy body se,cret", received)

		n.set("a", fault{isDown: true}, 0)
		n.requireUses("b")
	})
}

// TestNoChecksWithoutRequests fails if an idle program keeps asking the nodes.
func TestNoChecksWithoutRequests(t *testing.T) {
	simulate(t, "a,b", func(t *testing.T, n *network) {
		n.set("b", fault{isDown: true}, 0)
		n.requireUses("a")
		synctest.Wait()

		before := n.dials.Load()
		time.Sleep(time.Hour)
		require.Equal(t, before, n.dials.Load())
	})
}

// TestFirstRequestAfterSilence fails if that request goes to a node that was cut off meanwhile, or
// to the faster one of two clusters.
func TestFirstRequestAfterSilence(t *testing.T) {
	simulate(t, "a,b", func(_ *testing.T, n *network) {
		n.requireUses("a")

		n.set("a", fault{unreachable: 2}, time.Hour)
		n.requireUses("b")

		n.set("a", fault{}, 0)
		n.set("b", fault{cluster: "another", delay: checkInterval / 2}, time.Hour)
		n.requireFails("different clusters")
	})
}

// TestFailedNodeDelaysNoRequest fails if each request after a pause waits for a node that hangs.
func TestFailedNodeDelaysNoRequest(t *testing.T) {
	simulate(t, "a,b", func(t *testing.T, n *network) {
		n.set("a", fault{delay: time.Hour}, 0)
		n.requireUses("b")
		time.Sleep(time.Minute)

		began := time.Now()
		n.requireUses("b")
		require.Zero(t, time.Since(began))
	})
}

// TestSlowNodeDelaysOnlyOneRequest fails if a client that pauses between its requests waits each time
// for a node that they do not even go to.
func TestSlowNodeDelaysOnlyOneRequest(t *testing.T) {
	for _, delay := range []time.Duration{700 * time.Millisecond, 1200 * time.Millisecond, time.Hour} {
		simulate(t, "a,b", func(t *testing.T, n *network) {
			n.requireUses("a")
			n.set("b", fault{delay: delay}, time.Minute)
			n.requireUses("a")

			for range 10 {
				time.Sleep(checkInterval)
				began := time.Now()
				n.requireUses("a")
				require.Zero(t, time.Since(began), "b takes %v", delay)
			}
		})
	}
}

// TestProxyAnswers checks that a node counts as down as soon as a proxy responds in its place. That
// request fails, because it might have taken effect.
func TestProxyAnswers(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusNotFound, http.StatusConflict} {
		simulate(t, "a,b", func(t *testing.T, n *network) {
			n.requireUses("a")

			n.set("a", fault{proxyStatus: status}, 0)
			_, err := n.put()
			require.ErrorIs(t, err, esreply.ErrForeign)
			n.requireUses("b")

			n.set("b", fault{proxyStatus: status}, trustPeriod)
			_, err = n.put()
			require.ErrorContains(t, err, "not from Elasticsearch")
		})
	}
}
