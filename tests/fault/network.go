package fault

import (
	"testing"

	"gostore/tests/suite"
	"gostore/tools/gate"
)

const (
	slow  = 2 << 20 // bytes per second: requests take longer, but do not time out
	crawl = 2 << 10 // bytes per second: as good as dead
	size  = 8 << 20 // bytes of an object; its shards have a quarter
	mid   = 1 << 20 // bytes: in the middle of a shard
)

// network disturbs the connections to two data services in several ways. Objects must stay readable. They must also
// be writable if one connection fails, or two are slow. Heartbeats are not disturbed.
func network(t *testing.T, s *suite.Store) {
	s, gates := s.BehindGates(t)
	defer suite.OpenAll(gates) // after a failure too, so that the store can stop

	for _, fault := range []struct {
		name  string
		inPut int // number of data services disturbed during a PUT
		begin func(g *gate.Gate)
		long  bool // only in the long form
	}{
		{"Slow", 2, func(g *gate.Gate) { g.Slow(slow) }, false},
		{"Crawling", 1, func(g *gate.Gate) { g.Slow(crawl) }, true},
		{"Cut", 1, func(g *gate.Gate) { g.CutAfter(0) }, true},
		{"CutInMidShard", 1, func(g *gate.Gate) { g.CutAfter(mid) }, false},
		{"Silent", 1, func(g *gate.Gate) { g.ShutAfter(0) }, false},
		{"SilentInMidShard", 1, func(g *gate.Gate) { g.ShutAfter(mid) }, true},
	} {
		if fault.long && !suite.IsLong() {
			continue
		}

		disturb := func(n int) {
			for _, g := range gates[1 : 1+n] {
				fault.begin(g)
			}
		}

		t.Log(fault.name, "during a PUT")
		name, body := suite.NewName(), suite.NewBody(size)
		disturb(fault.inPut)
		s.Put(t, name, body)
		s.RequireObject(t, name, body)
		suite.OpenAll(gates)

		t.Log(fault.name, "during a GET")
		name, body = suite.NewName(), suite.NewBody(size)
		s.PutSix(t, name, body)
		disturb(2)
		s.RequireObject(t, name, body)
		suite.OpenAll(gates)
	}
}
