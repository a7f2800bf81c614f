package stack

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"
)

// given is a running pair whose addresses come from the environment. It cannot be stopped.
type given struct {
	urls     URLs
	versions string
}

func connectGiven(ctx context.Context) (Servers, error) {
	urls := URLs{RabbitMQ: os.Getenv("RABBITMQ_SERVER"), Elasticsearch: withScheme(os.Getenv("ES_SERVER"))}
	if strings.ContainsAny(urls.Elasticsearch, ", ") {
		return nil, errors.New("ES_SERVER is a list, but tools and tests need the address of one node")
	}

	versions, err := AskVersions(ctx, urls)
	if err != nil {
		return nil, err
	}
	return &given{urls, versions}, nil
}

func withScheme(address string) string {
	if address == "" || strings.Contains(address, "://") {
		return address
	}
	return "http://" + address
}

func (g *given) URLs() URLs                               { return g.urls }
func (g *given) Versions() string                         { return g.versions }
func (g *given) StopBroker(context.Context) error         { return ErrUnsupported }
func (g *given) StartBroker(context.Context) error        { return ErrUnsupported }
func (g *given) StopElasticsearch(context.Context) error  { return ErrUnsupported }
func (g *given) StartElasticsearch(context.Context) error { return ErrUnsupported }
func (g *given) DropConnections(context.Context) error    { return ErrUnsupported }
func (g *given) BeginAlarm(context.Context) error         { return ErrUnsupported }
func (g *given) EndAlarm(context.Context) error           { return ErrUnsupported }
func (g *given) Close(context.Context) error              { return nil }

func (g *given) Counts(context.Context) (Counts, error) { return Counts{}, ErrUnsupported }

// EmbeddedFlavor is the build_flavor of the embedded Elasticsearch. That server reports the version number of the
// real one, because clients check it.
const EmbeddedFlavor = "go-store embedded"

// AskVersions returns the versions of running servers, in the format of Servers.Versions. It returns an error if one
// does not respond, and skips a server with an empty URL.
func AskVersions(ctx context.Context, urls URLs) (string, error) {
	var versions []string
	if urls.RabbitMQ != "" {
		version, err := rabbitMQVersion(urls.RabbitMQ)
		if err != nil {
			return "", err
		}
		versions = append(versions, version)
	}
	if urls.Elasticsearch != "" {
		version, err := elasticsearchVersion(ctx, urls.Elasticsearch)
		if err != nil {
			return "", err
		}
		versions = append(versions, version)
	}
	return strings.Join(versions, ", "), nil
}

func rabbitMQVersion(url string) (string, error) {
	conn, err := dialBroker(url)
	if err != nil {
		return "", fmt.Errorf("RabbitMQ: %w", err)
	}
	defer conn.Close() // nothing was sent
	return fmt.Sprintf("%v %v", conn.Properties["product"], conn.Properties["version"]), nil
}

func elasticsearchVersion(ctx context.Context, url string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	url = strings.TrimSuffix(url, "/")
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url+"/_nodes/_local", nil)
	if err != nil {
		return "", fmt.Errorf("Elasticsearch: %w", err)
	}
	response, err := http.DefaultClient.Do(request)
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
func DeleteExchanges(url string, names ...string) error {
	conn, err := dialBroker(url)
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
func DeleteIndices(url, name string) error {
	// From version 8 on, Elasticsearch refuses to delete indices by a pattern.
	names, err := listIndices(url, name+"*")
	if err != nil {
		return fmt.Errorf("list indices: %w", err)
	}

	if len(names) > 0 {
		if err := deletePath(url, "/"+strings.Join(names, ",")+"?ignore_unavailable=true"); err != nil {
			return err
		}
	}
	return deletePath(url, "/_index_template/"+name+"*")
}

// listIndices returns the names of the indices that match a pattern.
func listIndices(url, pattern string) ([]string, error) {
	response, err := http.Get(url + "/" + pattern)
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
func deletePath(url, path string) error {
	request, err := http.NewRequest(http.MethodDelete, url+path, nil)
	if err != nil {
		return fmt.Errorf("delete %s: %w", path, err)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return fmt.Errorf("delete %s: %w", path, err)
	}
	defer response.Body.Close() // the status is enough

	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusNotFound {
		return fmt.Errorf("delete %s: %s", path, response.Status)
	}
	return nil
}

// Stoppable reports whether callers can stop and start the servers. Those that come from the environment must keep
// running.
func Stoppable(s Servers) bool {
	_, isGiven := s.(*given)
	return !isGiven
}
