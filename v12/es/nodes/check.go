package nodes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"gostore/common/esreply"
)

const (
	// Only the master answers this request. Any node of Elasticsearch 9 answers statePath.
	healthPath = "/_cluster/health?timeout=1s"

	// The node asks all nodes that can be elected, and counts the responses.
	votersPath = "/_nodes/master:true/usage?timeout=1s&filter_path=_nodes"

	statePath = "/_cluster/state/version"

	maxResponseBytes = 1 << 20
)

// Refusal says why a node that responds cannot be used. Its text is meant for clients too.
type Refusal string

func (r Refusal) Error() string { return string(r) }

const (
	errMinority    = Refusal("the node is cut off from the majority of its cluster")
	errRemoved     = Refusal("the node has an outdated view of its cluster")
	errTwoClusters = Refusal("ES_SERVER lists nodes of different clusters")
)

var (
	errNoNode  = errors.New("no Elasticsearch node is usable")
	errExpired = errors.New("timeout awaiting the check of the node")
)

// result is the outcome of one check.
type result struct {
	began   time.Time
	err     error
	expires time.Time
	members int    // nodes in the cluster, according to the master
	cluster string // the cluster's UUID, if the list has several nodes
}

// check finds out whether a node reaches a master, and most of the nodes that can elect one.
func (t *Transport) check(ctx context.Context, n *node) result {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	began := time.Now()

	var health struct {
		Nodes int `json:"number_of_nodes"`
	}
	if err := t.get(ctx, n, healthPath, &health); err != nil {
		return result{began: began, err: err}
	}

	cluster, err := t.clusterOf(ctx, n)
	if err != nil {
		return result{began: began, err: err}
	}
	if health.Nodes == 1 {
		// No other node can go on without this one, so even a slow response counts in full.
		return result{began: began, expires: time.Now().Add(trustPeriod), members: 1, cluster: cluster}
	}

	if err := t.checkMajority(ctx, n, health.Nodes); err != nil {
		return result{began: began, err: err}
	}
	return result{began: began, expires: began.Add(trustPeriod), members: health.Nodes, cluster: cluster}
}

// checkMajority is needed because a master that is cut off remains one for some seconds. It cannot
// remove the others from its list of nodes, since that takes a majority. members is the number of
// nodes according to the master.
func (t *Transport) checkMajority(ctx context.Context, n *node, members int) error {
	var count struct {
		Voters struct{ Total, Successful int } `json:"_nodes"`
	}
	if err := t.get(ctx, n, votersPath, &count); err != nil {
		return err
	}

	if 2*count.Voters.Successful <= count.Voters.Total {
		return errMinority
	}
	if count.Voters.Successful > members {
		return errRemoved // it was frozen, for example, and the master has removed it meanwhile
	}
	return nil
}

// clusterOf returns the UUID of a node's cluster, or "" if there is no other node to compare with.
func (t *Transport) clusterOf(ctx context.Context, n *node) (string, error) {
	if len(t.nodes) == 1 {
		return "", nil
	}

	var state struct {
		UUID string `json:"cluster_uuid"`
	}
	if err := t.get(ctx, n, statePath, &state); err != nil {
		return "", err
	}
	return state.UUID, nil
}

// problem returns nil if the check has passed and still counts.
func (r result) problem() error {
	if r.err != nil {
		return r.err
	}

	// The monotonic clock stops while the machine is suspended. Round(0) leaves the wall clock.
	now := time.Now()
	if now.After(r.expires) || now.Round(0).After(r.expires) {
		return errExpired
	}
	return nil
}

// get sends one request of a check, and decodes the response into value.
func (t *Transport) get(ctx context.Context, n *node, path string, value any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("X-Opaque-Id", "node-check") // for Elasticsearch's list of tasks

	response, err := esreply.RoundTrip(t.checks, n.direct(request))
	if errors.Is(err, esreply.ErrForeign) {
		return Refusal("the check of the node got " + err.Error())
	}
	if err != nil {
		return err
	}
	defer response.Body.Close() // only read

	body, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return newRefusal(response.Status, body)
	}
	return json.Unmarshal(body, value)
}

// newRefusal passes on Elasticsearch's reason, such as a wrong password or a missing privilege.
func newRefusal(status string, body []byte) Refusal {
	var details struct {
		Error struct{ Type, Reason string }
	}
	if err := json.Unmarshal(body, &details); err != nil {
		return Refusal("the check of the node got " + status)
	}

	reason := cmp.Or(details.Error.Reason, details.Error.Type)
	return Refusal(fmt.Sprintf("the check of the node got %s: %.500q", status, reason))
}
