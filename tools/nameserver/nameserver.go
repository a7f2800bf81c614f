// Package nameserver is a DNS server for tests. It speaks UDP, knows only IPv4 addresses, and never
// asks another server.
package nameserver

import (
	"net"
	"net/netip"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
)

// Reply is what a server does with a query. The zero value says that the name has no address.
type Reply struct {
	Addresses []string
	Code      dnsmessage.RCode
	IsSilent  bool // nothing is sent
}

// Start runs a server on host:port until the end of the test, and returns its address. It calls
// reply concurrently, once for each query. The name has a final dot.
func Start(t *testing.T, address string, reply func(name string) Reply) string {
	conn, err := net.ListenPacket("udp", address)
	require.NoError(t, err)

	var running sync.WaitGroup
	t.Cleanup(func() {
		require.NoError(t, conn.Close())
		running.Wait()
	})

	running.Go(func() {
		for {
			packet := make([]byte, 512)
			n, client, err := conn.ReadFrom(packet)
			if err != nil {
				return // closed
			}

			running.Go(func() {
				if answer, ok := answerTo(packet[:n], reply); ok {
					_, _ = conn.WriteTo(answer, client) // the test may have ended
				}
			})
		}
	})
	return conn.LocalAddr().String()
}

func answerTo(packet []byte, reply func(name string) Reply) (answer []byte, ok bool) {
	var query dnsmessage.Message
	if err := query.Unpack(packet); err != nil || len(query.Questions) != 1 {
		return nil, false
	}
	question := query.Questions[0]

	r := reply(question.Name.String())
	if r.IsSilent {
		return nil, false
	}

	message := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: query.ID, Response: true, RecursionAvailable: true, RCode: r.Code},
		Questions: query.Questions,
	}
	if question.Type == dnsmessage.TypeA {
		for _, address := range r.Addresses {
			message.Answers = append(message.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(address).As4()},
			})
		}
	}

	answer, err := message.Pack()
	return answer, err == nil
}
