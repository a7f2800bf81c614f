package servers

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

// TestStop asks about host1, with data services on host1 to host3. Other hosts may be any machine.
func TestStop(t *testing.T) {
	for _, test := range []struct {
		name   string
		nodes  string // their hosts; "-" marks a dead one
		isDown bool
		want   string
	}{
		{"complete", "host1 host2 host3", false, "yes"},
		{"another node is dead", "host1 host2 -host3", false, "no"},
		{"its own node is dead", "-host1 host2 host3", false, "yes"},
		{"only its data services are down", "host1 host2 -host3", true, "no"},
		{"two nodes on it", "host1 host1 host2", false, "no"},
		{"the only node is on it", "host1", false, "no"},
		{"one of two is on it", "host1 host2", false, "no"},
		{"the only node is elsewhere", "host2", false, "yes"},
		{"the only node is anywhere", "a", false, "no node to spare"},
		{"three are anywhere", "a b c", false, "at most 1"},
		{"one of those is dead", "a b -c", false, "no"},
		{"it is dead with the machine", "a b -c", true, "no node to spare"},
		{"it is dead on another machine", "a b -host3", true, "no"},
		{"one of five is dead", "a b c d -e", false, "at most 1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			machines := layout{stopping: []string{"host1"}, staying: []string{"host2", "host3"}, isDown: test.isDown}
			var answer Answer
			answer.add("RabbitMQ", Facts{quorums: []quorum{majorityOf(test.nodes)}}, machines)

			switch test.want {
			case "yes":
				require.Zero(t, answer)
			case "no":
				require.NotEmpty(t, answer.Refusals)
			default:
				require.Empty(t, answer.Refusals)
				require.Contains(t, strings.Join(answer.Caveats, "\n"), test.want)
			}
		})
	}
}

func majorityOf(hosts string) quorum {
	var nodes []node
	for word := range strings.FieldsSeq(hosts) {
		host, isDead := strings.CutPrefix(word, "-")
		n := node{hosts: []string{host}}
		if isDead {
			n.problem = host + " is dead"
		}
		nodes = append(nodes, n)
	}
	return quorum{nodes: nodes, need: majority(len(nodes))}
}

// TestStopOfLastCopy has a complete cluster, whose replica is not ready yet.
func TestStopOfLastCopy(t *testing.T) {
	var facts Facts
	facts.addCluster(es.Cluster{
		Members: map[string]es.Member{"A": {Address: "10.0.0.1:9300"}, "B": {Name: "host2"}, "C": {Name: "host3"}},
		Voters:  []string{"A", "B", "C"},
		Copies:  map[string][]string{"shard 0 of m": {"A"}},
	})
	require.Len(t, facts.Problems(), 1)

	var answer Answer
	answer.add("Elasticsearch", facts, layout{stopping: []string{"host2"}, staying: []string{"10.0.0.1", "host3"}})
	require.Zero(t, answer)

	answer.add("Elasticsearch", facts, layout{stopping: []string{"10.0.0.1"}, staying: []string{"host2", "host3"}})
	require.Len(t, answer.Refusals, 1)
}

// TestStopWithoutFacts checks that a failed probe is not a reason for a yes.
func TestStopWithoutFacts(t *testing.T) {
	var answer Answer
	answer.add("Elasticsearch", Facts{Err: errors.New("timeout")}, layout{})
	require.Equal(t, []string{"Elasticsearch: timeout"}, answer.Refusals)
}

// TestLocalNode checks that a node on localhost is on the machine of maintenance.
func TestLocalNode(t *testing.T) {
	p := &Prober{Address: "10.0.0.1:12360"}
	local := p.listedNodes(t.Context(), "RabbitMQ", map[string]error{"127.0.0.1:5672": nil})[0]

	for want, stop := range map[location]Stop{
		here:      {Stopping: []string{"10.0.0.1:7001"}, Staying: []string{"10.0.0.2:7001"}},
		elsewhere: {Stopping: []string{"10.0.0.2:7001"}, Staying: []string{"10.0.0.1:7001"}},
		unknown:   {Stopping: []string{"10.0.0.1:7001"}, Staying: []string{"10.0.0.1:7002"}},
	} {
		require.Equal(t, want, newLayout(t.Context(), stop).locate(local), "%+v", stop)
	}
}
