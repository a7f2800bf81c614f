package app

import (
	"context"
	"net"
	"strconv"

	"gostore/chapter12/gostore/storedir"
	"gostore/common/service"
)

// The parts call each other at 127.0.0.1:1 and so on, but each of these ports is a socket in the
// directory. Ports 1 to 6 are the data services.
const (
	innerHost = "127.0.0.1" // no name, because some clients would resolve it before they dial

	maintenancePort = 7
	apiPort         = 8 // the native API, unless the user gives it an address
	brokerPort      = 9
	indexPort       = 10

	debugOffset   = 10 // added to the port of a part, for its metrics
	lastInnerPort = apiPort + debugOffset
)

func innerAddress(port int) string { return net.JoinHostPort(innerHost, strconv.Itoa(port)) }

// innerSocket returns the name of the socket for an address, unless that is a real one.
func innerSocket(address string) (name string, isInner bool) {
	host, port, _ := net.SplitHostPort(address) // after an error, the real network reports it
	number, _ := strconv.Atoi(port)
	return port, host == innerHost && 1 <= number && number <= lastInnerPort
}

// newNetwork returns the network of all parts. outer has the addresses that the user gives.
func newNetwork(dir *storedir.Dir, outer service.Network) service.Network {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		if name, isInner := innerSocket(address); isInner {
			return dir.Dial(ctx, name)
		}
		return outer.DialTCP(ctx, address)
	}

	listen := func(_, address string) (net.Listener, error) {
		if name, isInner := innerSocket(address); isInner {
			return dir.Listen(name)
		}
		return outer.ListenTCP(address)
	}

	return service.Network{Dial: dial, Listen: listen}
}
