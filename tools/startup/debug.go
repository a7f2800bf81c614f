package main

import (
	"errors"
	"net"
	"slices"

	"gostore/tools/cluster"
)

// debugPorts are addresses for /metrics.
// They are reserved, so another startup.sh does not use them.
type debugPorts struct {
	addresses []string
	reserved  *cluster.Ports
}

// reserveDebug reserves n addresses. It avoids the ports of the addresses in used.
func reserveDebug(n int, used []string) (debugPorts, error) {
	reserved, err := cluster.ReservePorts()
	if err != nil {
		return debugPorts{}, err
	}

	d := debugPorts{reserved: reserved}
	for len(d.addresses) < n {
		taken, err := reserved.Take(1)
		if err != nil {
			return debugPorts{}, errors.Join(err, d.release())
		}

		address := taken[0]
		hasSamePort := func(other string) bool { return port(other) == port(address) }
		if !slices.ContainsFunc(used, hasSamePort) {
			d.addresses = append(d.addresses, address)
		}
	}
	return d, nil
}

func port(address string) string {
	_, port, _ := net.SplitHostPort(address) // all addresses here have a port
	return port
}

func (d debugPorts) release() error { return d.reserved.Release() }
