// Package servers finds out whether Elasticsearch and RabbitMQ are complete, and whether they would
// survive the stop of a machine.
//
// Each server depends on some quorums: sets of nodes of which enough must work. A server is healthy
// if all their nodes work. A machine may stop if every quorum keeps enough nodes.
package servers

import (
	"slices"
	"time"
)

// Facts is what a probe has found out about one server. The zero value means that none has ended.
type Facts struct {
	Checked    time.Time // when the probe began
	Nodes      int       // how many nodes the server is known to have
	Err        error     // why the server cannot be used or examined; the rest is then incomplete
	Blocks     []string  // why it refuses writes
	BlocksPuts bool      // one of Blocks makes PUTs fail
	Risks      []string  // why a crash could lose writes that it has acknowledged

	quorums []quorum
}

// quorum is a set of nodes, of which some must work.
type quorum struct {
	name  string // a plural, such as "nodes in ES_SERVER"
	nodes []node
	need  int
}

type node struct {
	hosts   []string // names and IP addresses of its machine, as far as we know them
	problem string   // "" if it works
}

// Problems returns the reasons why the server is not healthy.
func (f Facts) Problems() []string {
	var ofNodes []string
	for _, q := range f.quorums {
		ofNodes = append(ofNodes, q.problems()...)
	}

	slices.Sort(ofNodes)
	return slices.Concat(f.outages(), f.Risks, slices.Compact(ofNodes))
}

// outages returns the reasons why the server as a whole does not work.
func (f Facts) outages() []string {
	if f.Err != nil {
		return []string{f.Err.Error()}
	}
	return f.Blocks
}

// problems returns a line for each node that does not work.
func (q quorum) problems() []string {
	var problems []string
	for _, n := range q.nodes {
		if n.problem != "" {
			problems = append(problems, n.problem)
		}
	}
	return problems
}

func majority(n int) int { return n/2 + 1 }
