package admin

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// adminSeesDeadNodes lists three nodes of each server, and kills one that no service uses. From that moment on, admin
// must not allow the stop of a second machine.
func adminSeesDeadNodes(t *testing.T, s *suite.Store) {
	elasticsearch, lastOfElasticsearch := asThreeNodes(t, s, s.Servers.URLs().Elasticsearch)
	rabbitMQ, lastOfRabbitMQ := asThreeNodes(t, s, s.Servers.URLs().RabbitMQ)
	s = withServers(t, s, "ES_SERVER="+elasticsearch, "RABBITMQ_SERVER="+rabbitMQ)

	for server, node := range map[string]*gate.Gate{"Elasticsearch": lastOfElasticsearch, "RabbitMQ": lastOfRabbitMQ} {
		node.CutAfter(0)
		run(t, s, no(server+" needs 2 of its 3 .*"+node.Address), "ok-to-stop", "rack1")
		await(t, s, no(server+" node "+node.Address+" is not usable"), "status")

		node.Open()
		await(t, s, yes("not checked: where "+server+" runs"), "ok-to-stop", "rack1")
		await(t, s, yes("^healthy"), "status")
	}

	// The machine that is dead already may be rebooted.
	lastOfElasticsearch.CutAfter(0)
	lastOfRabbitMQ.CutAfter(0)
	s.Cluster.Data[2].Kill()
	s.Cluster.Data[5].Kill()
	await(t, s, yes("RabbitMQ runs. It has no node to spare"), "ok-to-stop", "rack2")
}

// withServers starts a store with three racks and these settings, and waits until it is healthy.
func withServers(t *testing.T, s *suite.Store, settings ...string) *suite.Store {
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.Env = append(cfg.Env, settings...)
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{fmt.Sprint("FAILURE_DOMAIN=rack", i%3)})
		}
	})
	await(t, s, yes("^healthy"), "status")
	return s
}

// asThreeNodes puts three gates in front of a server. It returns the list of their URLs, and the last gate.
func asThreeNodes(t *testing.T, s *suite.Store, server string) (list string, last *gate.Gate) {
	target, err := url.Parse(server)
	require.NoError(t, err)

	var urls []string
	for range 3 {
		last = s.Gates.New(t, target.Host)
		node := *target
		node.Host = last.Address
		urls = append(urls, node.String())
	}
	return strings.Join(urls, ","), last
}

// adminSeesUnlistedNodes lists one node of a cluster of three. Only the cluster's own state shows what it is missing.
func adminSeesUnlistedNodes(t *testing.T, s *suite.Store) {
	const (
		two   = `{"A":{"name":"a"},"B":{"name":"b"}}`
		three = `{"A":{"name":"a"},"B":{"name":"b"},"C":{"name":"c"}}`
	)
	complete := clusterView{members: three, responding: three, replica: "STARTED"}

	var view atomic.Pointer[clusterView]
	view.Store(&complete)
	s = withServers(t, s, "ES_SERVER="+playCluster(t, s, &view))

	for reason, damaged := range map[string]clusterView{
		"node c does not respond":         {members: three, responding: two, replica: "STARTED"},
		"C has left its cluster":          {members: two, responding: two, replica: "STARTED"}, // green
		"copy of shard 0 of m is missing": {members: three, responding: three, replica: "INITIALIZING"},
	} {
		view.Store(&damaged)
		run(t, s, no(reason), "ok-to-stop", "rack1")
		await(t, s, no(reason), "status")
	}

	view.Store(&complete)
	await(t, s, yes("(?m)^yes"), "ok-to-stop", "rack1")
}

// clusterView is what a node says about its cluster.
type clusterView struct {
	members, responding string // JSON
	replica             string // its state
}

// playCluster starts a proxy that answers questions about the cluster from view, and returns its URL.
func playCluster(t *testing.T, s *suite.Store, view *atomic.Pointer[clusterView]) string {
	const state = `{"nodes":%s, "metadata":{"cluster_coordination":{"last_committed_config":["A","B","C"]}},
		"routing_table":{"indices":{"m":{"shards":{"0":[{"state":"STARTED","node":"A"},{"state":%q,"node":"B"}]}}}}}`

	target, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)
	next := s.Gates.NewProxy(target)

	server := s.Gates.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v := view.Load()
		switch {
		case strings.HasPrefix(r.URL.Path, "/_cluster/state/nodes"):
			_, _ = fmt.Fprintf(w, state, v.members, v.replica) // the client may have left
		case r.URL.Path == "/_nodes/usage":
			_, _ = io.WriteString(w, `{"nodes":`+v.responding+`}`)
		default:
			next.ServeHTTP(w, r)
		}
	}))
	return server.URL
}

// adminSeesBlockedIndex blocks writes to an idle store, where no failed request would reveal it.
func adminSeesBlockedIndex(t *testing.T, s *suite.Store) {
	s = withServers(t, s)
	setBlock := func(suffix, value string) {
		header := http.Header{"Content-Type": {"application/json"}}
		body := []byte(`{"index.blocks.write":` + value + `}`)
		got := s.SendWith(t, http.MethodPut, s.IndexURL()+suffix+"/_settings", header, body)
		suite.RequireStatus(t, http.StatusOK, got, "changing the block")
	}

	for _, suffix := range []string{"", "-uploads"} {
		setBlock(suffix, "true")
		reason := s.Cluster.Index() + suffix + " is blocked"
		run(t, s, no(reason), "ok-to-stop", "rack1")
		await(t, s, no("(?s)"+reason+".*a PUT needs elasticsearch"), "status")

		setBlock(suffix, "null")
		await(t, s, yes("^healthy"), "status")
	}
}

// statusSeesUnsyncedIndex turns off the sync of each write, in one index after the other. The command in the reason
// must bring it back.
func statusSeesUnsyncedIndex(t *testing.T, s *suite.Store) {
	s = withServers(t, s)
	put := func(path, body string) {
		header := http.Header{"Content-Type": {"application/json"}}
		got := s.SendWith(t, http.MethodPut, s.Servers.URLs().Elasticsearch+path, header, []byte(body))
		suite.RequireStatus(t, http.StatusOK, got, "changing the durability")
	}

	const cure = `{"index.translog.durability":"request"}`
	for _, suffix := range []string{"", "-uploads", "-maintenance", "-journal"} {
		path := "/" + s.Cluster.Index() + suffix + "/_settings"
		command := `curl -X PUT "$ES_SERVER` + path + `" -H 'Content-Type: application/json' -d '` + cure + `'`

		put(path, `{"index.translog.durability":"async"}`)
		await(t, s, no("translog.durability async.*"+regexp.QuoteMeta(command)), "status")
		s.Put(t, suite.NewName(), suite.NewBody(10))

		put(path, cure)
		await(t, s, yes("^healthy"), "status")
	}
}

// adminSeesAlarm lets the broker run low on memory, which stops all PUTs.
func adminSeesAlarm(t *testing.T, s *suite.Store) {
	s = withServers(t, s)

	s.Inject(t, s.Servers.BeginAlarm(t.Context()))
	t.Cleanup(func() { require.NoError(t, s.Servers.EndAlarm(context.Background())) })
	await(t, s, no("(?s)because of an alarm.*a PUT needs rabbitmq"), "status")
	run(t, s, no("alarm"), "ok-to-stop", "rack1")

	require.NoError(t, s.Servers.EndAlarm(t.Context()))
	await(t, s, yes("^healthy"), "status")
}
