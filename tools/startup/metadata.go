package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"gostore/tools/stack"
)

// checkMetadata returns an error if Elasticsearch has the wrong version, requires a password, has a
// full disk, or cannot be used for another reason. API services would wait until somebody repairs
// it. Like them, the check creates an index and a template, but under a name of its own.
func checkMetadata(ctx context.Context, servers stack.Servers) error {
	if servers == nil || servers.URLs().Elasticsearch == "" {
		return nil
	}
	url := servers.URLs().Elasticsearch

	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	if err := checkVersion(ctx, url); err != nil {
		return err
	}

	name := "gostore-" + strings.ToLower(rand.Text()[:8])
	createErr := createIndexAndTemplate(ctx, url, name)
	deleteErr := stack.DeleteIndices(url, name) // the index may exist even after an error
	if createErr != nil {
		return createErr
	}
	return deleteErr
}

func createIndexAndTemplate(ctx context.Context, url, name string) error {
	created, err := ask(ctx, http.MethodPut, url+"/"+name, "")
	if err != nil {
		return err
	}
	if !created.Started {
		return fmt.Errorf("Elasticsearch cannot allocate the new index %s: its disk may be full", name)
	}

	template := fmt.Sprintf(`{"index_patterns": [%q], "priority": 1000}`, name)
	_, err = ask(ctx, http.MethodPut, url+"/_index_template/"+name, template)
	return err
}

// checkVersion returns an error unless the server has a major version that the chapters support.
func checkVersion(ctx context.Context, url string) error {
	info, err := ask(ctx, http.MethodGet, url+"/_nodes/_local", "")
	if err != nil {
		return err
	}

	for _, node := range info.Nodes {
		major, _, _ := strings.Cut(node.Version, ".")
		if !slices.Contains([]string{"7", "8", "9", "2", "3"}, major) {
			return fmt.Errorf("ES_SERVER has version %s: use Elasticsearch 7 to 9, or OpenSearch 2 or 3", node.Version)
		}
	}
	return nil
}

// reply has the parts of Elasticsearch's responses that checkMetadata needs.
type reply struct {
	Nodes   map[string]struct{ Version string }
	Started bool `json:"shards_acknowledged"`
	Error   struct{ Reason string }
}

// ask sends a request to Elasticsearch.
// url must be valid: then net/http keeps its password out of errors.
func ask(ctx context.Context, method, url, body string) (reply, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	request.Header.Set("Content-Type", "application/json")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return reply{}, fmt.Errorf("Elasticsearch cannot be reached: %w", err)
	}
	defer response.Body.Close() // the rest is not needed

	// The status is checked first, because a refusal need not be JSON.
	var r reply
	decodeErr := json.NewDecoder(response.Body).Decode(&r)
	if response.StatusCode != http.StatusOK {
		return reply{}, fmt.Errorf("Elasticsearch refused %s %s: %s: %s",
			method, request.URL.Path, response.Status, r.Error.Reason)
	}
	if decodeErr != nil {
		return reply{}, fmt.Errorf("read the response of Elasticsearch: %w", decodeErr)
	}
	return r, nil
}
