// Package wires connects imitated machines with a switch. Each machine is a network namespace, and
// so is the switch. It needs Linux, root and iproute2.
//
// The network of the real machine is neither changed nor used. The namespaces have no names, so
// the kernel removes them with their last process or socket, however this program ends.
package wires

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Switch is the name of the switch. It has an address like a machine, and a port that is named
// after each machine. The other end of a port is the machine's eth0.
const Switch = "switch"

// Subnet has the addresses of all machines.
const Subnet = "10.99.0.0/24"

// Network is a switch with its machines. Its methods may be called concurrently.
type Network struct {
	names      []string
	namespaces map[string]*os.File
}

// New creates machines with these names. The caller closes the network.
func New(machines ...string) (*Network, error) {
	n := &Network{names: append([]string{Switch}, machines...), namespaces: map[string]*os.File{}}

	for _, name := range n.names {
		if err := n.add(name); err != nil {
			err = fmt.Errorf("network namespaces need Linux, root and iproute2: %w", err)
			return nil, errors.Join(err, n.Close())
		}
	}
	return n, nil
}

// add creates the switch, or a machine and its link to the switch.
func (n *Network) add(name string) error {
	namespace, err := newNamespace()
	if err != nil {
		return err
	}
	n.namespaces[name] = namespace

	create := "ip link add name eth0 type veth peer name " + name + " netns " + switchFile
	if name == Switch {
		create = "ip link add name eth0 type bridge"
	}
	address := "ip addr add " + n.Address(name) + "/24 dev eth0"
	if err := n.Run(name, create, address, "ip link set dev eth0 up", "ip link set dev lo up"); err != nil {
		return err
	}

	if name == Switch {
		return nil
	}
	return n.Run(Switch, "ip link set dev "+name+" master eth0 up")
}

// Close releases the namespaces.
func (n *Network) Close() error {
	var errs []error
	for _, namespace := range n.namespaces {
		errs = append(errs, namespace.Close())
	}
	return errors.Join(errs...)
}

// Address returns the IP address of a machine.
func (n *Network) Address(name string) string {
	return fmt.Sprint("10.99.0.", 1+slices.Index(n.names, name))
}

// On calls do on a machine. The sockets that do opens and the processes that it starts stay on that
// machine. This does not hold for other goroutines, even if do starts them.
func (n *Network) On(name string, do func() error) error {
	namespace, found := n.namespaces[name]
	if !found {
		return fmt.Errorf("no machine is named %q", name)
	}
	return inNamespace(namespace, do)
}

// switchFile is the namespace of the switch, for a command of Run.
const switchFile = "/proc/self/fd/3"

// Run runs commands on a machine, until one fails. Spaces separate the words of a command.
func (n *Network) Run(name string, commands ...string) error {
	return n.On(name, func() error {
		for _, command := range commands {
			words := strings.Fields(command)
			cmd := exec.Command(words[0], words[1:]...)
			cmd.ExtraFiles = []*os.File{n.namespaces[Switch]}

			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%s on %s: %w: %s", command, name, err, out)
			}
		}
		return nil
	})
}

// Dialer returns a function that connects from a machine to an IP address and port.
func (n *Network) Dialer(name string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (conn net.Conn, err error) {
		err = n.On(name, func() error {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
			return err
		})
		return conn, err
	}
}
