package servers

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Stop describes what an operator wants to stop, by the addresses of data services.
type Stop struct {
	Stopping []string
	Staying  []string // all others, even if they are down
	IsDown   bool     // all of Stopping are down already
}

// TakesAll reports whether there are addresses, and all are known to be on machines that would stop.
func (s Stop) TakesAll(ctx context.Context, addresses ...string) bool {
	machines := newLayout(ctx, s)
	for _, hosts := range resolveAll(ctx, addresses) {
		if machines.locate(node{hosts: hosts}) != here {
			return false
		}
	}
	return len(addresses) > 0
}

// Answer says whether the servers would survive a stop.
type Answer struct {
	Refusals []string // none means yes
	Caveats  []string // what a yes does not cover; the operator must see them
}

// CheckStop probes both servers now, and says whether they would work without the machines of some
// data services. It takes at most 10 seconds.
func (p *Prober) CheckStop(ctx context.Context, stop Stop) Answer {
	var elasticsearch, rabbitMQ Facts
	var probes sync.WaitGroup
	probes.Go(func() { elasticsearch = p.probeElasticsearch(ctx) })
	probes.Go(func() { rabbitMQ = p.probeRabbitMQ(ctx) })
	machines := newLayout(ctx, stop)
	probes.Wait()

	var answer Answer
	answer.add("Elasticsearch", elasticsearch, machines)
	answer.add("RabbitMQ", rabbitMQ, machines)
	return answer
}

// add decides for one server.
func (a *Answer) add(server string, facts Facts, machines layout) {
	for _, outage := range facts.outages() {
		a.Refusals = append(a.Refusals, server+": "+outage)
	}

	var spares []int
	for _, q := range facts.quorums {
		left, unlocated := q.left(machines)
		spare := left - q.need

		if unlocated > 0 && q.assumesLoss(machines) {
			left--
		}
		if left < q.need {
			a.Refusals = append(a.Refusals, q.refusal(server, left))
			return // the other quorums would mostly repeat it
		}
		if unlocated > spare {
			spares = append(spares, spare)
		}
	}

	if len(spares) > 0 {
		a.Caveats = append(a.Caveats, caveat(server, slices.Min(spares)))
	}
}

// left counts the working nodes that are not known to stop, and those among them that might.
func (q quorum) left(machines layout) (left, unlocated int) {
	for _, n := range q.nodes {
		where := machines.locate(n)
		if n.problem != "" || where == here {
			continue
		}

		left++
		if where == unknown {
			unlocated++
		}
	}
	return left, unlocated
}

// assumesLoss reports whether to assume that one node with an unknown location stops too. That is
// the rule, because the manual puts one node on each machine.
func (q quorum) assumesLoss(machines layout) bool {
	if len(q.nodes) == q.need {
		return false // it never has a node to spare, so no machine could ever stop
	}

	for _, n := range q.nodes {
		where := machines.locate(n)
		if where == here {
			return false // we have found the machine's node
		}
		if where == unknown && n.problem != "" && machines.isDown {
			return false // this one has probably died with the machine
		}
	}
	return true
}

func (q quorum) refusal(server string, left int) string {
	shortage := fmt.Sprintf("%s needs %d of its %d %s, and may be left with %d",
		server, q.need, len(q.nodes), q.name, left)
	return strings.Join(slices.Insert(q.problems(), 0, shortage), "; ")
}

// caveat tells the operator what to check. spare is how many unlocated nodes may stop.
func caveat(server string, spare int) string {
	if spare == 0 {
		return "not checked: where " + server + " runs. It has no node to spare, so do not stop one"
	}
	return fmt.Sprintf("not checked: where %s runs. Stop at most %d of its nodes", server, spare)
}
