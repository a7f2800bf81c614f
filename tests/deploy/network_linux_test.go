package deploy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/wires"
)

// network is a network of machines whose links can be cut.
type network struct {
	*wires.Network
}

// newNetwork creates the network. If namespaces are not possible, it skips the test.
func newNetwork(t *testing.T, machines ...string) network {
	n, err := wires.New(machines...)
	if err != nil {
		ci.Missing(t, "%v", err)
	}

	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return network{n}
}

// cut unplugs a machine. Packets to and from it are lost silently, and the others continue.
func (n network) cut(name string) error { return n.Run(wires.Switch, "ip link set dev "+name+" down") }

func (n network) heal(name string) error { return n.Run(wires.Switch, "ip link set dev "+name+" up") }

// cutLink makes a machine send its packets for another one to a hardware address that nobody has, so they are lost.
func (n network) cutLink(from, to string) error {
	return n.Run(from, "ip neigh replace "+n.Address(to)+" lladdr 02:00:00:00:00:01 nud permanent dev eth0")
}

func (n network) healLink(from, to string) error {
	return n.Run(from, "ip neigh del "+n.Address(to)+" dev eth0")
}
