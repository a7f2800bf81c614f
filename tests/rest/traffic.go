package rest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/service"
	"gostore/tools/cluster"
)

// probe is the kind of work that a data service does on its own disk.
const probe = "disk: probe"

// counts says how often one program has done each kind of work.
type counts map[string]int

// meter counts what programs send, and how often they probe their disks. It is safe for concurrent use.
type meter struct {
	store   *store
	servers map[string]string // their names, by address
	prefix  string            // of the exchanges
	details *regexp.Regexp    // in paths: hashes, numbers and long lists

	mu     sync.Mutex
	counts map[*cluster.Process]counts
}

// measure returns what each program does while during runs. The store must be simulated.
func (s *store) measure(programs []*cluster.Process, during func()) map[*cluster.Process]counts {
	m := s.newMeter()
	watchers := service.NewGroup(s.t.Context())
	defer watchers.Stop()

	for _, p := range programs {
		m.counts[p] = counts{}
	}
	for _, p := range programs {
		if p.Root != "" {
			watchers.Go(func(ctx context.Context) { m.countProbes(ctx, p) })
		}
		p.Host().Tap(func(address string, written []byte) { m.see(p, address, written) })
		defer p.Host().Tap(nil)
	}

	during()
	return m.counts
}

func (s *store) newMeter() *meter {
	urls := s.Servers.URLs()
	servers := map[string]string{s.hostOf(urls.Elasticsearch): "Elasticsearch", s.hostOf(urls.RabbitMQ): "RabbitMQ"}
	for _, p := range s.Cluster.Data {
		servers[p.Address] = "data service"
	}

	return &meter{
		store:   s,
		servers: servers,
		prefix:  s.exchangePrefix(),
		details: regexp.MustCompile(`(%28journal|nodes,|[0-9a-f]{32}).*`),
		counts:  map[*cluster.Process]counts{},
	}
}

func (s *store) hostOf(server string) string {
	parsed, err := url.Parse(server)
	require.NoError(s.t, err)
	return parsed.Host
}

func (s *store) exchangePrefix() string {
	for _, setting := range s.Cluster.API[0].Env {
		if prefix, found := strings.CutPrefix(setting, "RABBITMQ_PREFIX="); found {
			return prefix
		}
	}
	return ""
}

func (m *meter) add(p *cluster.Process, kind string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.counts[p][kind]++
}

// countProbes counts until ctx is done. A probe writes one byte into the lock file, so we keep
// emptying that.
func (m *meter) countProbes(ctx context.Context, p *cluster.Process) {
	const pause = 400 * time.Millisecond // shorter than that between two probes

	lock := filepath.Join(p.Root, "lock")
	assert.NoError(m.store.t, os.Truncate(lock, 0))

	for time.Sleep(pause); ctx.Err() == nil; time.Sleep(pause) {
		if info, err := os.Stat(lock); assert.NoError(m.store.t, err) && info.Size() > 0 {
			m.add(p, probe)
			assert.NoError(m.store.t, os.Truncate(lock, 0))
		}
	}
}

// see counts a write if it begins a request. Both client libraries begin each with a write of its own.
func (m *meter) see(p *cluster.Process, address string, written []byte) {
	server, isKnown := m.servers[address]
	if !isKnown {
		server = address
	}

	request := m.httpRequest(written)
	if server == "RabbitMQ" {
		request = m.amqpRequest(written)
	}
	if request != "" {
		m.add(p, server+": "+request)
	}
}

// httpRequest returns the method and the path of a request, or "" for a part of a body.
func (m *meter) httpRequest(written []byte) string {
	line, _, _ := bytes.Cut(written, []byte("\r\n"))
	request, isRequest := strings.CutSuffix(string(line), " HTTP/1.1")
	if !isRequest {
		return ""
	}

	if !strings.HasSuffix(request, "?probe") {
		request, _, _ = strings.Cut(request, "?")
	}
	request = strings.ReplaceAll(request, "%2C", ",")
	request = strings.ReplaceAll(request, m.store.Cluster.Index(), "INDEX")
	return m.details.ReplaceAllString(request, "…")
}

// amqpRequest returns what a frame asks for. It returns "" for a body, and for the broker's own heartbeats.
func (m *meter) amqpRequest(frame []byte) string {
	const (
		methodFrame = 1
		methodAt    = 7  // after the type, the channel and the size
		exchangeAt  = 13 // in a publish; its first byte is its length

		connectionClass = 10
		publish         = 60<<16 | 40
		bind            = 50<<16 | 20
	)

	if bytes.HasPrefix(frame, []byte("AMQP")) {
		return "connect"
	}
	if frame[0] != methodFrame || len(frame) < methodAt+4 {
		return ""
	}

	switch method := binary.BigEndian.Uint32(frame[methodAt:]); {
	case method>>16 == connectionClass:
		return "" // part of "connect"
	case method == bind:
		return "bind"
	case method == publish && frame[exchangeAt] == 0:
		return "reply"
	case method == publish:
		exchange := frame[exchangeAt+1:][:frame[exchangeAt]]
		return "publish to " + strings.TrimPrefix(string(exchange), m.prefix)
	default:
		return fmt.Sprintf("method %d.%d", method>>16, method&0xffff)
	}
}

// highest returns the highest count of each kind among some programs.
func highest(all map[*cluster.Process]counts, programs ...*cluster.Process) counts {
	result := maps.Clone(all[programs[0]])
	for _, p := range programs[1:] {
		for kind, n := range all[p] {
			result[kind] = max(result[kind], n)
		}
	}
	return result
}
