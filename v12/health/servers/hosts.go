package servers

import (
	"context"
	"net"
	"net/url"
	"slices"
	"time"

	"gostore/chapter12/internal/task"
)

const lookupTimeout = 2 * time.Second

// layout has the names and IP addresses of the data services' machines.
type layout struct {
	stopping []string
	staying  []string
	isDown   bool // all data services that would stop are down already
}

// location says where a node runs, seen from the machines that would stop.
type location int

const (
	unknown location = iota
	here
	elsewhere
)

func newLayout(ctx context.Context, stop Stop) layout {
	hosts := resolveAll(ctx, slices.Concat(stop.Stopping, stop.Staying))

	l := layout{isDown: stop.IsDown}
	for _, address := range stop.Stopping {
		l.stopping = append(l.stopping, hosts[address]...)
	}
	for _, address := range stop.Staying {
		l.staying = append(l.staying, hosts[address]...)
	}
	return l
}

// locate compares the host of a node with those of the data services. No match proves nothing,
// because a machine can have several addresses. Neither does a match with both sides.
func (l layout) locate(n node) location {
	withStopping := overlap(n.hosts, l.stopping)
	withStaying := overlap(n.hosts, l.staying)

	switch {
	case withStopping == withStaying:
		return unknown
	case withStopping:
		return here
	default:
		return elsewhere
	}
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(host string) bool { return slices.Contains(b, host) })
}

// resolveAll returns the host name and the IP addresses for each address.
func resolveAll(ctx context.Context, addresses []string) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	return task.FanOut(addresses, func(address string) ([]string, error) {
		host := hostOf(address)
		ips, _ := net.DefaultResolver.LookupHost(ctx, host) // after an error, only the name can match
		return append(ips, host), nil
	})
}

// hostOf removes the port from an address, if it has one.
func hostOf(address string) string {
	u := url.URL{Host: address}
	return u.Hostname()
}
