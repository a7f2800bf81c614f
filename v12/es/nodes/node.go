package nodes

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"gostore/common/service"
)

// errAddress leaves out the address, which may contain a password.
var errAddress = errors.New("Elasticsearch: an address is neither a URL nor host:port")

// node is one entry of the list.
type node struct {
	url  *url.URL
	wake chan struct{} // asks for a check

	// Transport.mu guards these.
	last   result
	failed time.Time // when a request to it has failed; zero after the next check
	isSlow bool      // its last check, or the one that is running
}

func parseList(list string) ([]*node, error) {
	addresses, err := service.SplitList(list)
	if err != nil {
		return nil, fmt.Errorf("Elasticsearch: its addresses: %w", err)
	}

	var nodes []*node
	for _, address := range addresses {
		if !strings.Contains(address, "://") {
			address = "http://" + address
		}

		server, err := url.Parse(strings.TrimRight(address, "/"))
		if err != nil || server.Host == "" || strings.ContainsAny(address, "?#") {
			return nil, errAddress
		}
		if server.Scheme != "http" && server.Scheme != "https" {
			return nil, errAddress
		}
		nodes = append(nodes, &node{url: server, wake: make(chan struct{}, 1)})
	}

	if len(nodes) == 0 {
		return nil, errAddress
	}
	return nodes, nil
}

// direct returns a copy of r that goes to this node, with its password.
func (n *node) direct(r *http.Request) *http.Request {
	directed := r.Clone(r.Context())
	directed.Host = n.url.Host
	directed.URL.Scheme = n.url.Scheme
	directed.URL.Host = n.url.Host
	directed.URL.Path = n.url.Path + r.URL.Path
	directed.URL.RawPath = n.url.EscapedPath() + r.URL.EscapedPath() // an ID may contain %2F

	// After a failed connection the body must be open and unread, for the next node.
	if r.Body != nil {
		directed.Body = io.NopCloser(r.Body)
		directed.GetBody = nil
	}

	if user := n.url.User; user != nil {
		password, _ := user.Password() // "" if there is none
		directed.SetBasicAuth(user.Username(), password)
	}
	return directed
}

// checkSoon starts a check, unless one is running.
func (n *node) checkSoon() {
	select {
	case n.wake <- struct{}{}:
	default: // another request has asked already
	}
}
