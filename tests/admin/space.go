package admin

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// spaceWarnings matches the lines that status prints if the machine of the tests is short of space.
const spaceWarnings = `(warning: [^\n]* usable space[^\n]*\n)*`

// statusWarnsOfSpace fills a data disk and the disk of Elasticsearch. Status must warn from 85 % of what clients can
// fill, without a new count, and still say healthy.
func statusWarnsOfSpace(t *testing.T, s *suite.Store) {
	var indexUsed atomic.Int64
	s = s.WithReserve(t, "ES_SERVER="+playIndexDisk(t, s, &indexUsed))
	await(t, s, yes(`^healthy\n\n`), "status")

	// Clients can fill 47 of 64 MiB: the reserve has 16, and every disk keeps another.
	const kept = suite.Reserve + 1<<20
	short, almost := s.Cluster.Data[0], s.Cluster.Data[1]
	suite.LeaveFree(t, kept+8<<20, almost)
	suite.LeaveFree(t, kept+7<<20, short)
	indexUsed.Store(679)
	await(t, s, yes(`^healthy\nwarning: data services [^:]*: `+short.Address+` \(85 %\): .*\n\n`), "status")

	suite.LeaveFree(t, kept+8<<20, short)
	indexUsed.Store(680)
	await(t, s, yes(`^healthy\nwarning: Elasticsearch nodes [^:]*: a \(85 %\): .*\n\n`), "status")

	indexUsed.Store(-1)
	await(t, s, yes(`^healthy\nwarning: the usable space of Elasticsearch is unknown: .*\n\n`), "status")
}

// playIndexDisk starts a proxy of Elasticsearch, and returns its URL. Its disk has 1,000 bytes, and reaches the flood
// stage at 800. While used is negative, it refuses to tell.
func playIndexDisk(t *testing.T, s *suite.Store, used *atomic.Int64) string {
	const (
		settings = `{"persistent":{"cluster.routing.allocation.disk.watermark.flood_stage":"80%"}}`
		stats    = `{"nodes":{"A":{"name":"a","roles":["data"],"fs":{"data":[
			{"total_in_bytes":1000,"free_in_bytes":%d,"available_in_bytes":%[1]d}]}}}}`
	)

	target, err := url.Parse(s.Servers.URLs().Elasticsearch)
	require.NoError(t, err)
	next := s.Gates.NewProxy(target)

	server := s.Gates.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/_cluster/settings":
			_, _ = io.WriteString(w, settings) // the client may have left
		case r.URL.Path != "/_nodes/stats/fs":
			next.ServeHTTP(w, r)
		case used.Load() < 0:
			w.WriteHeader(http.StatusForbidden)
		default:
			_, _ = fmt.Fprintf(w, stats, 1000-used.Load())
		}
	}))
	return server.URL
}
