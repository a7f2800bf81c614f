// Package dns resolves names in time for our dials, even if a name server is silent.
//
// Go's resolver asks the servers of resolv.conf one after the other, and waits 5 s for each. A dial
// has only 2 s, so it would never reach the second. This resolver sends a query to the other
// servers too if its answer is late. It has no cache, so the next connection sees a new address.
package dns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"gostore/common/service"
)

// headStart is how long a server is the only one to be asked. A lookup needs that long for each
// search domain that it tries. It is not shorter, because a distant first server may know names
// that a nearby second one does not.
const headStart = 400 * time.Millisecond

// NewResolver returns a resolver for net.DefaultResolver. Where Go leaves lookups to the C library,
// as on macOS, it changes nothing.
func NewResolver() *net.Resolver {
	return &net.Resolver{
		Dial: func(ctx context.Context, network, server string) (net.Conn, error) {
			conf, _ := os.ReadFile("/etc/resolv.conf") // without it, there are no other servers
			return dial(ctx, network, server, nameServers(string(conf)))
		},
	}
}

// nameServers returns the host:port of the servers that Go's resolver takes from a resolv.conf.
func nameServers(conf string) []string {
	const maxServers = 3

	var servers []string
	for line := range strings.Lines(conf) {
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[0] != "nameserver" {
			continue
		}
		if _, err := netip.ParseAddr(fields[1]); err == nil {
			servers = append(servers, net.JoinHostPort(fields[1], "53"))
		}
	}
	return servers[:min(len(servers), maxServers)]
}

// dial connects to one of all name servers. Over UDP, the others may answer in its place.
func dial(ctx context.Context, network, server string, all []string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, server)
	if err != nil {
		return nil, err
	}

	udp, ok := conn.(*net.UDPConn)
	if !ok {
		return conn, nil
	}
	others := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s == server })
	return &hedgedConn{UDPConn: udp, others: others}, nil
}

// hedgedConn carries one query to a name server, and to others if the answer is late.
type hedgedConn struct {
	*net.UDPConn
	others []string
	query  []byte
}

func (c *hedgedConn) Write(query []byte) (int, error) {
	c.query = slices.Clone(query)
	return c.UDPConn.Write(query)
}

// Read returns the first answer of any server. The resolver checks that it fits the query.
func (c *hedgedConn) Read(p []byte) (int, error) {
	answers := make(chan []byte, len(c.others))
	hedges := service.NewGroup(context.Background())
	for _, server := range c.others {
		hedges.Go(func(ctx context.Context) {
			answer, err := askLater(ctx, server, c.query, len(p))
			if err != nil {
				return // the first server may still answer
			}
			answers <- answer
			_ = c.SetReadDeadline(time.Now()) // ends the Read below; it fails only after Close
		})
	}

	n, err := c.UDPConn.Read(p)
	hedges.Stop()

	if err != nil && len(answers) > 0 {
		return copy(p, <-answers), nil
	}
	return n, err
}

// askLater waits for headStart, and then returns a server's answer of up to maxBytes. It returns an
// error if the server reports a failure, or when ctx is done.
func askLater(ctx context.Context, server string, query []byte, maxBytes int) ([]byte, error) {
	select {
	case <-time.After(headStart):
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	conn, err := new(net.Dialer).DialContext(ctx, "udp", server)
	if err != nil {
		return nil, err
	}
	defer conn.Close() // UDP has nothing to flush

	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()

	if _, err := conn.Write(query); err != nil {
		return nil, err
	}
	answer := make([]byte, maxBytes)
	n, err := conn.Read(answer)
	if err != nil {
		return nil, err
	}

	if !isConclusive(answer[:n]) {
		return nil, errors.New("the name server has failed")
	}
	return answer[:n], nil
}

// isConclusive reports whether an answer says that the name exists, or that it does not.
func isConclusive(answer []byte) bool {
	header, err := new(dnsmessage.Parser).Start(answer)
	if err != nil {
		return false
	}
	return header.RCode == dnsmessage.RCodeSuccess || header.RCode == dnsmessage.RCodeNameError
}
