package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"gostore/tools/stack"
)

// checkMetadata returns an error if Elasticsearch has the wrong version, requires a password, has a full disk, or
// cannot be used for another reason. API services would wait until somebody repairs it. Like them, the check creates an
// index and a template, but under a name of its own.
func checkMetadata(ctx context.Context, servers stack.Servers) error {
	if servers == nil || servers.URLs().Elasticsearch == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	url, name := servers.URLs().Elasticsearch, "gostore-"+strings.ToLower(rand.Text()[:8])
	root, err := ask(ctx, http.MethodGet, url+"/", "")
	if err != nil {
		return err
	}
	if !strings.HasPrefix(root.Version.Number, "7.") {
		return fmt.Errorf("Elasticsearch has version %s, but 7 is required", root.Version.Number)
	}
	created, err := ask(ctx, http.MethodPut, url+"/"+name, "")
	if err == nil && !created.Started {
		err = fmt.Errorf("Elasticsearch cannot allocate the new index %s: its disk may be full", name)
	}
	if err == nil {
		template := fmt.Sprintf(`{"index_patterns": [%q], "priority": 1000, "allow_auto_create": false}`, name)
		_, err = ask(ctx, http.MethodPut, url+"/_index_template/"+name, template)
	}
	return cmp.Or(err, stack.DeleteIndices(url, name))
}

// reply has the parts of Elasticsearch's responses that checkMetadata needs.
type reply struct {
	Version struct{ Number string }
	Started bool `json:"shards_acknowledged"`
	Error   struct{ Reason string }
}

// ask sends a request to Elasticsearch. url must be valid: then net/http keeps its password out of errors.
func ask(ctx context.Context, method, url, body string) (r reply, err error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return r, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return r, fmt.Errorf("Elasticsearch cannot be reached: %w", err)
	}
	defer response.Body.Close() // the rest is not needed
	err = json.NewDecoder(response.Body).Decode(&r)
	if response.StatusCode != http.StatusOK {
		return r, fmt.Errorf("Elasticsearch refused %s %s: %s: %s", method, request.URL.Path, response.Status, r.Error.Reason)
	}
	if err != nil {
		return r, fmt.Errorf("read the response of Elasticsearch: %w", err)
	}
	return r, nil
}
