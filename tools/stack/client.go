package stack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/streadway/amqp"

	"gostore/common/embedded/elastic"
	"gostore/common/service"
)

// Client sends the few requests that tools and tests have for the servers themselves.
type Client struct {
	Network service.Network // empty for the real one
}

// AskVersions calls [Client.AskVersions] on the real network.
func AskVersions(ctx context.Context, urls URLs) (string, error) {
	return Client{}.AskVersions(ctx, urls)
}

// DeleteExchanges calls [Client.DeleteExchanges] on the real network.
func DeleteExchanges(url string, names ...string) error {
	return Client{}.DeleteExchanges(url, names...)
}

// DeleteIndices calls [Client.DeleteIndices] on the real network.
func DeleteIndices(url, name string) error { return Client{}.DeleteIndices(url, name) }

// EmbeddedFlavor is the build_flavor of the embedded Elasticsearch.
const EmbeddedFlavor = elastic.Flavor

// HasStandIn reports whether a result of AskVersions names an embedded server.
func HasStandIn(versions string) bool { return strings.Contains(versions, EmbeddedFlavor) }

// AskVersions returns the versions of running servers, in the format of Servers.Versions. It returns an error if one
// does not respond, and skips a server with an empty URL.
func (c Client) AskVersions(ctx context.Context, urls URLs) (string, error) {
	var versions []string
	if urls.RabbitMQ != "" {
		version, err := c.rabbitMQVersion(urls.RabbitMQ)
		if err != nil {
			return "", err
		}
		versions = append(versions, version)
	}
	if urls.Elasticsearch != "" {
		version, err := c.elasticsearchVersion(ctx, urls.Elasticsearch)
		if err != nil {
			return "", err
		}
		versions = append(versions, version)
	}
	return strings.Join(versions, ", "), nil
}

func (c Client) rabbitMQVersion(url string) (string, error) {
	conn, err := c.dialBroker(url)
	if err != nil {
		return "", fmt.Errorf("RabbitMQ: %w", err)
	}
	defer conn.Close() // nothing was sent
	return fmt.Sprintf("%v %v", conn.Properties["product"], conn.Properties["version"]), nil
}

func (c Client) elasticsearchVersion(ctx context.Context, url string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	url = strings.TrimSuffix(url, "/")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/_nodes/_local", nil)
	if err != nil {
		return "", fmt.Errorf("Elasticsearch: %w", err)
	}
	response, err := c.httpClient().Do(request)
	if err != nil {
		return "", fmt.Errorf("Elasticsearch: %w", err)
	}
	defer response.Body.Close() // the rest is not needed

	var info struct{ Nodes map[string]nodeInfo }
	if err := json.NewDecoder(response.Body).Decode(&info); err != nil {
		return "", fmt.Errorf("Elasticsearch: %w", err)
	}
	for _, node := range info.Nodes { // there is one
		return node.product() + " " + node.Version, nil
	}
	return "Elasticsearch", nil // it responds, but may want a password
}

// nodeInfo is what a node of Elasticsearch or OpenSearch says about itself.
type nodeInfo struct {
	Version string
	Flavor  string `json:"build_flavor"`
	Type    string `json:"build_type"`
}

func (n nodeInfo) product() string {
	switch {
	case n.Flavor == EmbeddedFlavor:
		return EmbeddedFlavor + " Elasticsearch"
	case n.Flavor == "" && n.Type != "": // Elasticsearch has both or neither
		return "OpenSearch"
	default:
		return "Elasticsearch"
	}
}

// DeleteExchanges deletes exchanges of the broker at url. It ignores missing ones.
func (c Client) DeleteExchanges(url string, names ...string) error {
	conn, err := c.dialBroker(url)
	if err != nil {
		return fmt.Errorf("delete exchanges: %w", err)
	}
	defer conn.Close() // every deletion was answered
	channel, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("delete exchanges: %w", err)
	}
	for _, name := range names {
		ifUnused, noWait := false, false
		if err := channel.ExchangeDelete(name, ifUnused, noWait); err != nil {
			return fmt.Errorf("delete exchange %s: %w", name, err)
		}
	}
	return nil
}

// DeleteIndices deletes all indices of the Elasticsearch at url whose names begin with name, and their templates.
// It ignores missing ones.
func (c Client) DeleteIndices(url, name string) error {
	// From version 8 on, Elasticsearch refuses to delete indices by a pattern.
	names, err := c.listIndices(url, name+"*")
	if err != nil {
		return fmt.Errorf("list indices: %w", err)
	}

	if len(names) > 0 {
		if err := c.deletePath(url, "/"+strings.Join(names, ",")+"?ignore_unavailable=true"); err != nil {
			return err
		}
	}
	return c.deletePath(url, "/_index_template/"+name+"*")
}

// listIndices returns the names of the indices that match a pattern.
func (c Client) listIndices(url, pattern string) ([]string, error) {
	response, err := c.httpClient().Get(url + "/" + pattern)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() // the rest is not needed
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET /%s: %s", pattern, response.Status)
	}

	var indices map[string]any
	if err := json.NewDecoder(response.Body).Decode(&indices); err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(indices)), nil
}

// deletePath sends a DELETE. A 404 is not an error.
func (c Client) deletePath(url, path string) error {
	request, err := http.NewRequest(http.MethodDelete, url+path, nil)
	if err != nil {
		return fmt.Errorf("delete %s: %w", path, err)
	}
	response, err := c.httpClient().Do(request)
	if err != nil {
		return fmt.Errorf("delete %s: %w", path, err)
	}
	defer response.Body.Close() // the status is enough

	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNotFound {
		return fmt.Errorf("delete %s: %s", path, response.Status)
	}
	return nil
}

// httpClient returns a client that leaves no connection open.
func (c Client) httpClient() *http.Client {
	transport := &http.Transport{DialContext: c.Network.Dial, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	return &http.Client{Transport: transport}
}

// dialBroker connects to the first node that works, in a list like RABBITMQ_SERVER. If none does, it
// returns the error of the last one.
func (c Client) dialBroker(urls string) (*amqp.Connection, error) {
	list, err := service.SplitList(urls)
	if err != nil {
		return nil, err
	}

	lastErr := errors.New("the list of URLs is empty")
	for _, url := range list {
		conn, err := amqp.DialConfig(url, amqp.Config{Dial: c.dialAMQP})
		if err == nil {
			return conn, nil
		}
		lastErr = err
	}
	return nil, lastErr
}

// dialAMQP is like amqp.DefaultDial: it also sets a deadline for the handshake, which the library clears.
func (c Client) dialAMQP(_, address string) (net.Conn, error) {
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	conn, err := c.Network.DialTCP(ctx, address)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(time.Now().Add(timeout))
}
