package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"gostore/common/service"
	"gostore/tools/certs"
	"gostore/tools/cluster"
	"gostore/tools/stack"
	"gostore/tools/stack/embedded"
	"gostore/tools/wires"
)

const clientMachine = "client"

// storeMachines returns the machines of a store. Clients call the first one.
func storeMachines() []string { return []string{"host1", "host2", "host3"} }

// bitRate is in bits per second.
type bitRate int64

// parseBitRate accepts a rate as tc writes it, such as 1gbit.
func parseBitRate(s string) (bitRate, error) {
	for unit, bits := range map[string]bitRate{"mbit": 1e6, "gbit": 1e9} {
		digits, hasUnit := strings.CutSuffix(s, unit)
		n, err := strconv.ParseUint(digits, 10, 16)
		if hasUnit && err == nil && n > 0 {
			return bitRate(n) * bits, nil
		}
	}
	return 0, fmt.Errorf("%q is not a rate, like 100mbit or 1gbit", s)
}

// links connects a client and the machines of the stores. Each has one link to a switch, with the
// same rate in both directions. It implements [cluster.Machines].
//
// All stores use TLS, between their services and for clients: MinIO has one port for both.
type links struct {
	wires  *wires.Network
	rate   bitRate
	files  certs.Files // of every machine
	secure *tls.Config // for clients
}

// newLinks creates the machines, and their certificate in dir. The caller closes the links.
func newLinks(rate bitRate, congestion, dir string) (*links, error) {
	machines := append(storeMachines(), clientMachine)
	network, err := wires.New(machines...)
	if err != nil {
		return nil, fmt.Errorf("-link: %w", err)
	}
	l := &links{wires: network, rate: rate}

	if err := l.shape(machines, congestion); err != nil {
		return nil, errors.Join(err, l.close())
	}
	if err := l.issueCertificate(dir); err != nil {
		return nil, errors.Join(err, l.close())
	}
	return l, nil
}

func (l *links) close() error { return l.wires.Close() }

// shape limits both ends of each link, because a queue holds back only what a device sends. It also
// sets the congestion control, because the figures depend on it.
func (l *links) shape(machines []string, congestion string) error {
	queue := fmt.Sprintf(" root tbf rate %dbit burst 256k latency 10ms", l.rate)
	route := "ip route change " + wires.Subnet + " dev eth0 congctl " + congestion

	for _, name := range machines {
		if err := l.wires.Run(name, route, "tc qdisc add dev eth0"+queue); err != nil {
			return err
		}
		if err := l.wires.Run(wires.Switch, "tc qdisc add dev "+name+queue); err != nil {
			return err
		}
	}
	return nil
}

func (l *links) issueCertificate(dir string) error {
	ca, err := certs.NewCA(dir, "ca")
	if err != nil {
		return err
	}

	l.files, err = ca.Issue("machines", func(template *x509.Certificate) {
		for _, name := range storeMachines() {
			template.IPAddresses = append(template.IPAddresses, net.ParseIP(l.wires.Address(name)))
		}
	})
	if err != nil {
		return err
	}

	l.secure, err = l.files.Config()
	return err
}

func (l *links) At(address string, do func() error) error {
	for _, name := range storeMachines() {
		if strings.HasPrefix(address, l.wires.Address(name)+":") {
			return l.wires.On(name, do)
		}
	}
	return l.wires.On(clientMachine, do)
}

func (l *links) Network() service.Network {
	return service.Network{Dial: l.wires.Dialer(clientMachine), Listen: l.listen}
}

func (l *links) listen(network, address string) (listener net.Listener, err error) {
	err = l.At(address, func() error {
		listener, err = net.Listen(network, address)
		return err
	})
	return listener, err
}

// move returns the port of a loopback address on a machine.
func (l *links) move(address, machine string) string {
	_, port, _ := net.SplitHostPort(address) // the address is valid
	return net.JoinHostPort(l.wires.Address(machine), port)
}

// distribute moves loopback addresses to the machines, in turns.
func (l *links) distribute(addresses []string) {
	machines := storeMachines()
	for i, address := range addresses {
		addresses[i] = l.move(address, machines[i%len(machines)])
	}
}

// place distributes the data services of a chapter, and moves its other services to the first machine.
func (l *links) place(cfg *cluster.Config) {
	cfg.Machines = l
	cfg.TLS = &l.files
	l.distribute(cfg.DataServices)

	first := storeMachines()[0]
	for i := range cfg.APIServices {
		cfg.APIServices[i] = l.move(cfg.APIServices[i], first)
		cfg.S3[i] = l.move(cfg.S3[i], first)
	}
}

// startServers starts the embedded servers on the first machine. They run in this process.
func (l *links) startServers(ctx context.Context, dir string) (stack.Servers, error) {
	network := l.Network()
	network.Listen = func(network, address string) (net.Listener, error) {
		return l.listen(network, l.move(address, storeMachines()[0]))
	}
	return embedded.Start(ctx, embedded.Options{Dir: dir, Network: network})
}
