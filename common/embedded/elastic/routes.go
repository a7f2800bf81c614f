package elastic

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gostore/common/httpd"
)

// routes returns a handler for the supported requests. Each request is listed with its supported parameters, some of
// them with the only supported value.
func (s *Server) routes() http.Handler {
	hosts := httpd.NewHosts()
	mux := http.NewServeMux()
	for _, r := range []struct {
		pattern, params string
		handle          func(*call) (any, error)
	}{
		{"GET /_nodes/_local", "", s.node}, // also for HEAD, like every GET
		{"DELETE /_index_template/{name}", "", s.deleteTemplate},
		{"GET /_index_template/{name}", "", s.getTemplate},
		{"PUT /{index}/{name}", "", s.putDefinition}, // /_index_template/NAME, /INDEX/_mapping, /INDEX/_settings
		{"GET /{index}", "", s.getIndex},
		{"GET /_cluster/health/{index}", "wait_for_active_shards=1 wait_for_status timeout", s.health},
		{"GET /_cluster/health", "timeout", s.clusterHealth},
		{"GET /_cluster/state/version", "", s.clusterState},
		{"GET /_cluster/state/nodes,metadata,routing_table,blocks/{indices}",
			"filter_path=" + withoutDurability + " filter_path=" + withDurability, s.clusterDetails},
		{"GET /_nodes/stats/fs", "timeout filter_path=nodes.*.name,nodes.*.roles,nodes.*.fs.data", s.diskStats},
		{"GET /_cluster/settings", "include_defaults=true flat_settings=true filter_path=*.cluster*disk*",
			s.diskSettings},
		{"PUT /_cluster/settings", "", s.putSettings},
		{"PUT /{index}", "wait_for_active_shards=0", s.createIndex},
		{"DELETE /{index}", "ignore_unavailable=true", s.deleteIndices},
		{"POST /_aliases", "", s.changeAliases},
		{"POST /{index}/_split/{name}", "", s.split},
		{"PUT /{index}/_split/{name}", "", s.split},
		{"POST /{index}/_clone/{name}", "", s.clone},
		{"PUT /{index}/_clone/{name}", "", s.clone},
		{"GET /{index}/_stats/docs", "level=shards", s.stats},
		{"PUT /{index}/_block/write", "", s.block},
		{"PUT /{index}/_doc/{id}", "op_type=create if_seq_no if_primary_term pipeline=_none", s.putDoc},
		{"GET /{index}/_doc/{id}", "_source=false _source_excludes", s.getDoc},
		{"POST /{index}/_bulk", "pipeline=_none", s.bulk},
		{"GET /_mget", "", s.mget},
		{"POST /{index}/_search_shards", "routing", s.searchShards},
		{"POST /{index}/_count", "", s.countDocuments},
		{"POST /{index}/_refresh", "", s.refresh},
		{"POST /{index}/_search", "allow_partial_search_results preference seq_no_primary_term=true scroll=15m",
			s.search},
		{"POST /_search/scroll", "", s.continueScroll},
		{"DELETE /_search/scroll", "", s.clearScroll},
		{"/", "", func(c *call) (any, error) { return nil, unknown("%s %s", c.Method, c.URL.EscapedPath()) }},
	} {
		mux.Handle(r.pattern, route{hosts, s.store.condition, strings.Fields(r.params), r.handle})
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.handling.RLock()
		defer s.handling.RUnlock()
		mux.ServeHTTP(w, r)
	})
}

type route struct {
	hosts     httpd.Hosts
	condition *condition
	params    []string
	handle    func(c *call) (body any, err error) // sets c.status unless it is 200
}

// call is a request and the status of its response.
type call struct {
	*http.Request
	query  url.Values
	body   []byte
	status int
}

type object = map[string]any

func (r route) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	c := &call{Request: request, query: request.URL.Query(), status: http.StatusOK}
	body, err := r.serve(c)
	if err != nil {
		e := refusal(err)
		c.status, body = e.status, object{"error": e.withCause(), "status": e.status}
	}
	w.Header().Set("Content-Type", "application/json; charset=UTF-8")
	w.Header().Set("X-Elastic-Product", "Elasticsearch")
	w.WriteHeader(c.status)
	_ = json.NewEncoder(w).Encode(body) // an error means that the client has left
}

func (r route) serve(c *call) (body any, err error) {
	if err := checkHost(c.Request, r.hosts); err != nil {
		return nil, err
	}
	if err := r.condition.err(); err != nil {
		return nil, err
	}
	for name, values := range c.query {
		if param := name + "=" + values[0]; !slices.Contains(r.params, name) && !slices.Contains(r.params, param) {
			return nil, unknown("parameter %s of %s %s", param, c.Method, c.URL.EscapedPath())
		}
	}
	if err := checkSize(c.Request); err != nil {
		return nil, err
	}
	if c.body, err = io.ReadAll(c.Body); err != nil {
		return nil, err
	}
	return r.handle(c)
}

// decode parses a body, if there is one, into a struct. It refuses fields that the struct lacks.
func decode(body []byte, into any) error {
	if len(body) == 0 {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(into); err != nil {
		return unknown("%.200s (%s)", body, err)
	}
	return nil
}

// Flavor is the build_flavor of this server. It reports the version number of the real one, because clients check
// it.
const Flavor = "go-store embedded"

// node describes this server. It has no path "/", because some builds of the real one have none.
func (s *Server) node(*call) (any, error) {
	node := object{"version": "7.17.28", "build_flavor": Flavor}
	return object{"cluster_name": "go-store", "nodes": object{"embedded": node}}, nil
}
