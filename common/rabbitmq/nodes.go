package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"

	"github.com/streadway/amqp"

	"gostore/common/service"
)

// node is a broker, or one node of a cluster of brokers.
type node struct {
	url         string
	redactedURL string // without the password
	host        string
	port        string
}

// parseNodes returns the nodes in a list of URLs. There is at least one.
func parseNodes(list string) ([]node, error) {
	urls, err := service.SplitList(list)
	if err != nil {
		return nil, fmt.Errorf("broker URLs: %w", err)
	}

	var nodes []node
	for i, rawURL := range urls {
		n, ok := parseNode(rawURL)
		if !ok {
			// Show nothing of the URL: any part of it may belong to the password.
			return nil, fmt.Errorf("broker URL %d is not like amqp://user:password@host:port/vhost: "+
				"escape special characters in the password, a slash as %%2F and a comma as %%2C", i+1)
		}
		nodes = append(nodes, n)
	}

	if len(nodes) == 0 {
		return nil, errors.New("the list of broker URLs is empty")
	}
	return nodes, nil
}

func parseNode(rawURL string) (n node, ok bool) {
	parsed, err := url.Parse(rawURL)
	if err != nil || parsed.Fragment != "" || parsed.RawQuery != "" { // the library would ignore both
		return node{}, false
	}

	uri, err := amqp.ParseURI(rawURL) // knows the default ports
	if err != nil {
		return node{}, false
	}
	return node{url: rawURL, redactedURL: parsed.Redacted(), host: uri.Host, port: strconv.Itoa(uri.Port)}, true
}

// moveToEnd returns a copy of nodes that ends with last.
func moveToEnd(nodes []node, last node) []node {
	others := slices.DeleteFunc(slices.Clone(nodes), func(n node) bool { return n == last })
	return append(others, last)
}

// dialNode connects to the first address of a node that works. A net.Dialer would spend its whole
// timeout on a silent address, and would stop at one that accepts connections but does not respond.
func (c *Client) dialNode(ctx context.Context, n node) (*session, error) {
	lookupCtx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	ips, err := net.DefaultResolver.LookupHost(lookupCtx, n.host)
	if err != nil {
		return nil, err
	}

	var failures []error
	for _, ip := range ips {
		session, err := openSession(ctx, c, n, net.JoinHostPort(ip, n.port))
		if err == nil {
			return session, nil
		}
		failures = append(failures, err)
	}
	return nil, errors.Join(failures...)
}
