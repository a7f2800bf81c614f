package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gostore/tools/ci"
)

// wires is a network of machines. Each machine is a network namespace with an address, and another namespace has
// the bridge that connects them. So the tests neither change nor depend on this machine's network.
type wires struct {
	prefix string // of the names of the namespaces
	names  []string
}

const hub = "hub" // the namespace with the bridge; tests use its address

// newWires creates the network. If namespaces are not possible, it skips the test.
func newWires(t *testing.T, machines ...string) *wires {
	w := &wires{prefix: "gostore-" + strings.ToLower(rand.Text()[:8]) + "-", names: append([]string{hub}, machines...)}
	if err := w.ip("netns add", w.prefix+hub); err != nil {
		ci.Missing(t, "it needs root and iproute2, for network namespaces: %v", err)
	}
	t.Cleanup(func() {
		for _, name := range w.names {
			_ = w.ip("netns del", w.prefix+name) // it may not exist yet
		}
	})
	require.NoError(t, errors.Join(w.in(hub, "link add name br type bridge"), w.up(hub, "br")))
	for _, name := range machines {
		require.NoError(t, errors.Join(
			w.ip("netns add", w.prefix+name),
			w.in(hub, "link add name", name, "type veth peer name eth0 netns", w.prefix+name),
			w.in(hub, "link set dev", name, "master br up"),
			w.up(name, "eth0"),
		))
	}
	return w
}

// up gives a machine's network device its address and activates it.
func (w *wires) up(name, device string) error {
	return errors.Join(
		w.in(name, "link set lo up"),
		w.in(name, "addr add", w.address(name)+"/24 dev", device),
		w.in(name, "link set dev", device, "up"))
}

func (w *wires) address(name string) string {
	return fmt.Sprint("10.99.0.", 1+slices.Index(w.names, name))
}

// cut unplugs a machine. Packets to and from it are lost silently, and the others continue.
func (w *wires) cut(name string) error { return w.in(hub, "link set dev", name, "down") }

func (w *wires) heal(name string) error { return w.in(hub, "link set dev", name, "up") }

// cutLink makes a machine send its packets for another one to a hardware address that nobody has, so they are lost.
func (w *wires) cutLink(from, to string) error {
	return w.in(from, "neigh replace", w.address(to), "lladdr 02:00:00:00:00:01 nud permanent dev eth0")
}

func (w *wires) healLink(from, to string) error {
	return w.in(from, "neigh del", w.address(to), "dev eth0")
}

func (w *wires) in(name string, command ...string) error {
	return w.ip("-n "+w.prefix+name, command...)
}

func (w *wires) ip(first string, rest ...string) error {
	command := strings.Fields(first + " " + strings.Join(rest, " "))
	out, err := exec.Command("ip", command...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("ip %s: %w: %s", strings.Join(command, " "), err, out)
	}
	return err
}

// on runs do on a machine. Sockets that do opens stay on that machine, no matter who uses them later.
func (w *wires) on(name string, do func() error) error {
	runtime.LockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer own.Close() // ignore the error: only Setns needs the file
	there, err := os.Open("/run/netns/" + w.prefix + name)
	if err != nil {
		return err
	}
	defer there.Close() // ignore the error: only Setns needs the file
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	err = do()
	back := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET)
	if back == nil { // otherwise the thread ends with this goroutine
		runtime.UnlockOSThread()
	}
	return cmp.Or(err, back)
}

// dial dials from the bridge.
func (w *wires) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = w.on(hub, func() error {
		conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}
