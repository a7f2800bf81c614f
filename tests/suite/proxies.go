package suite

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/gate"
	"gostore/tools/stack"
)

// faultyStore is a store whose data services fail the requests that a test selects. Their heartbeats
// go on, so an API service cannot avoid them. Unlike after a kill, a retry meets the same fault.
type faultyStore struct {
	*Store
	proxies []func(gate.Fault)              // sets the fault of each data service
	gates   map[*cluster.Process]*gate.Gate // behind the proxies, to stall a response that has begun
}

// dataFault responds to a request in place of the data service p, like a gate.Fault.
type dataFault func(p *cluster.Process, r *http.Request) (status int, answer string)

// faulty starts another store, with a proxy in front of each data service. It uses these servers.
func (s *Store) faulty(t *testing.T, servers stack.Servers) *faultyStore {
	t.Helper()
	f := &faultyStore{gates: map[*cluster.Process]*gate.Gate{}}

	var gates []*gate.Gate
	f.Store = s.Another(t, func(cfg *cluster.Config) {
		cfg.Servers = servers
		cfg.TLS = nil // the proxies speak plain HTTP
		for _, address := range cfg.DataServices {
			g := s.Gates.New(t, address)
			gates = append(gates, g)

			proxyURL, set := s.Gates.HTTP(t, "http://"+g.Address)
			f.proxies = append(f.proxies, set)
			cfg.Advertise = append(cfg.Advertise, strings.TrimPrefix(proxyURL, "http://"))
		}
	})

	for i, p := range f.Cluster.Data {
		f.gates[p] = gates[i]
	}
	return f
}

// set replaces the fault of all data services.
func (s *faultyStore) set(fault dataFault) {
	for i, set := range s.proxies {
		p := s.Cluster.Data[i]
		set(func(r *http.Request, _ string) (int, string) { return fault(p, r) })
	}
}

// heal lets all requests pass.
func (s *faultyStore) heal() {
	for _, set := range s.proxies {
		set(nil)
	}
}

// failAll makes all data services respond to one kind of request with status.
func (s *faultyStore) failAll(kind dataRequest, status int) {
	statuses := map[*cluster.Process]int{}
	for _, p := range s.Cluster.Data {
		statuses[p] = status
	}
	s.set(failSome(kind, statuses))
}

// failSome returns a fault in which each of some data services responds to one kind of request
// with its own status.
func failSome(kind dataRequest, statuses map[*cluster.Process]int) dataFault {
	return func(p *cluster.Process, r *http.Request) (int, string) {
		if kind.matches(r) {
			return statuses[p], refusedByTest
		}
		return 0, ""
	}
}

// firstOf returns a fault in which the first of faults that does not let a request pass responds to it.
func firstOf(faults []dataFault) dataFault {
	return func(p *cluster.Process, r *http.Request) (int, string) {
		for _, fault := range faults {
			if status, answer := fault(p, r); status != 0 {
				return status, answer
			}
		}
		return 0, ""
	}
}

// refusedByTest is the body of a proxy's error.
const refusedByTest = "the test refuses this request"

// dataRequest is a kind of request to a data service: a method, and the start of a path.
type dataRequest string

const (
	uploadBegin  dataRequest = "POST /temp/"
	uploadSend   dataRequest = "PATCH /temp/"
	uploadCommit dataRequest = "PUT /temp/"
	fileDownload dataRequest = "GET /objects/"
	fileCheck    dataRequest = "POST /objects/"
)

func (kind dataRequest) method() string { return strings.Fields(string(kind))[0] }

func (kind dataRequest) matches(r *http.Request) bool {
	return strings.HasPrefix(r.Method+" "+r.URL.Path, string(kind))
}

// putAndList sends a PUT, and returns its response and the files that it has left in temp/.
func (s *Store) putAndList(t *testing.T, name string, body []byte) (got Answer, left []string) {
	t.Helper()
	before, err := s.tempFiles()
	require.NoError(t, err)

	got = s.Send(t, http.MethodPut, ObjectURL(s.API[0], name), body)

	after, err := s.tempFiles()
	require.NoError(t, err)
	left = slices.DeleteFunc(after, func(file string) bool { return slices.Contains(before, file) })

	// A repair of an earlier object has files there too. Those go by themselves.
	_ = poll(recoveryTimeout, func() error { // the caller reports what is left
		now, err := s.tempFiles()
		require.NoError(t, err)
		left = slices.DeleteFunc(left, func(file string) bool { return !slices.Contains(now, file) })
		return checkDropped("the PUT", left)
	})
	return got, left
}

// checkDropped returns nil if the PUT that what describes has left no temporary file.
func checkDropped(what string, left []string) error {
	if len(left) > 0 {
		return fmt.Errorf("%s does not drop its uploads, and leaves %s", what, DescribeFiles(left))
	}
	return nil
}
