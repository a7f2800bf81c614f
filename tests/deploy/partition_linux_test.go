package deploy

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/embedded/broker"
	"gostore/common/embedded/elastic"
	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/stack"
	"gostore/tools/wires"
)

// timeout is how long the store may take to start.
const timeout = 90 * time.Second

// recovery is how long the effects of a cut may last after its end.
const recovery = 10 * time.Second

// noBroker is the reason that an API service gives while it has no connection to the broker.
const noBroker = "the message broker cannot be reached"

// TestPartitions runs each service on its own machine, and unplugs one after the other while clients write.
func TestPartitions(t *testing.T) {
	ci.Only(t)
	if stack.Forced() == stack.Docker {
		t.Skip("it brings the embedded servers, which know no Docker network")
	}
	s := newMachines(t)
	stop := s.write(t)
	t.Run("DataService", s.dataServiceIsCut)
	t.Run("Link", s.linkIsCut)
	t.Run("APIService", s.apiServiceIsCut)
	t.Run("Broker", s.brokerIsCut)
	stop()
	require.Greater(t, len(s.acknowledged), 20)
	for name := range s.acknowledged {
		require.NoError(t, s.get(t, s.apis[0], name))
	}
}

// dataServiceIsCut unplugs a data service. Both API services must continue, and use the data service again when it
// is back.
func (s *machines) dataServiceIsCut(t *testing.T) {
	require.NoError(t, s.network.cut("data-3"))
	for range 5 {
		s.requireService(t, s.apis...)
	}
	require.NoError(t, s.network.heal("data-3"))
	before := s.shards(t, "data-3")
	suite.Eventually(t, recovery, func() error {
		s.requireService(t, s.apis...)
		if s.shards(t, "data-3") == before {
			return fmt.Errorf("data-3 gets no shards")
		}
		return nil
	})
}

// linkIsCut cuts the link from api-1 to data-3, whose heartbeats still arrive, and which everybody else still
// reaches. Both API services must continue, and api-1 must use the data service again afterwards.
func (s *machines) linkIsCut(t *testing.T) {
	require.NoError(t, s.network.cutLink("api-1", "data-3"))
	for range 5 {
		s.requireService(t, s.apis...)
	}
	require.NoError(t, s.network.healLink("api-1", "data-3"))
	suite.Eventually(t, recovery, func() error {
		before := s.shards(t, "data-3")
		s.requireService(t, s.apis[0])
		if s.shards(t, "data-3") == before {
			return fmt.Errorf("data-3 gets no shards from api-1")
		}
		return nil
	})
}

// apiServiceIsCut unplugs an API service. It must notice that, and the other one must continue.
func (s *machines) apiServiceIsCut(t *testing.T) {
	require.NoError(t, s.network.cut("api-1"))
	for range 5 {
		s.requireService(t, s.apis[1])
	}
	require.True(t, os.IsTimeout(s.healthy(t, s.apis[0])), "it is cut")
	suite.Eventually(t, recovery, func() error { // no packet tells it that the connection is dead
		log, err := os.ReadFile(filepath.Join(s.dir, "api-1.log"))
		if err == nil && !bytes.Contains(log, []byte("no connection to the broker")) {
			err = fmt.Errorf("api-1 has not noticed the cut")
		}
		return err
	})
	require.NoError(t, s.network.heal("api-1"))
	suite.Eventually(t, recovery, func() error { return s.healthy(t, s.apis[0]) })
	s.requireService(t, s.apis...)
}

// brokerIsCut unplugs the broker. The API services must notice that, and refuse PUTs with 503. They must not take
// the silent data services for dead, so GETs go on. Soon after the end, everything must work again.
func (s *machines) brokerIsCut(t *testing.T) {
	name, err := s.put(t, s.apis[0], 50<<10)
	require.NoError(t, err)
	require.NoError(t, s.network.cut("broker"))
	t.Cleanup(func() { _ = s.network.heal("broker") }) // in case the test fails
	for _, api := range s.apis {
		suite.Eventually(t, recovery, func() error {
			require.NoError(t, s.get(t, api, name))

			err := s.healthy(t, api)
			if err == nil || !strings.Contains(err.Error(), noBroker) {
				return fmt.Errorf("it has not been noticed: /healthz gives %v", err)
			}
			return nil
		})
		requireRefused(t, s.healthy(t, api))
		require.NoError(t, s.get(t, api, name))
		_, err := s.put(t, api, 2<<20)
		requireRefused(t, err)
	}
	require.NoError(t, s.network.heal("broker"))
	for _, api := range s.apis {
		suite.Eventually(t, recovery, func() error { return s.healthy(t, api) })
	}
	s.requireService(t, s.apis...)
}

func requireRefused(t *testing.T, err error) {
	t.Helper()
	require.ErrorContains(t, err, "503 Service Unavailable: ")
	require.ErrorContains(t, err, noBroker)
}

// machines is a store with one machine for each service.
type machines struct {
	network network
	dir     string
	apis    []string // URLs of the API services
	client  *http.Client

	mu           sync.Mutex
	acknowledged map[string][]byte
}

func newMachines(t *testing.T) *machines {
	apis, data := []string{"api-1", "api-2"}, []string{"data-1", "data-2", "data-3", "data-4", "data-5", "data-6"}
	w := newNetwork(t, append(append([]string{"broker", "elasticsearch"}, apis...), data...)...)
	s := &machines{network: w, dir: t.TempDir(), acknowledged: map[string][]byte{},
		client: &http.Client{Timeout: 3 * recovery,
			Transport: &http.Transport{DialContext: w.Dialer(wires.Switch), DisableKeepAlives: true,
				ExpectContinueTimeout: recovery}}}
	module, err := filepath.Abs("../../" + newest(t))
	require.NoError(t, err)
	require.NoError(t, cluster.Build(t.Context(), module, filepath.Join(s.dir, "bin")))
	servers := s.servers(t)
	group, err := cluster.NewGroup()
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, group.Stop()) })
	for _, name := range data {
		s.start(t, group, name, "dataservice", append(servers, "LISTEN_ADDRESS=:12345",
			"ADVERTISE_ADDRESS="+w.Address(name)+":12345", "STORE_ROOT="+filepath.Join(s.dir, name)))
	}
	for _, name := range apis {
		s.start(t, group, name, "apiservice", append(servers, "LISTEN_ADDRESS=:12351", "NATIVE_API=open"))
		s.apis = append(s.apis, "http://"+w.Address(name)+":12351")
	}
	for _, api := range s.apis {
		suite.Eventually(t, timeout, func() error { return s.healthy(t, api) })
	}
	return s
}

// servers starts the broker and Elasticsearch on their machines, and returns the settings for them.
func (s *machines) servers(t *testing.T) []string {
	var b *broker.Broker
	require.NoError(t, s.network.On("broker", func() (err error) {
		b, err = broker.Listen(s.network.Address("broker") + ":5672")
		return err
	}))
	t.Cleanup(func() { require.NoError(t, b.Close()) })
	var e *elastic.Server
	require.NoError(t, s.network.On("elasticsearch", func() (err error) {
		e, err = elastic.Listen(s.network.Address("elasticsearch")+":9200", filepath.Join(s.dir, "elasticsearch"))
		return err
	}))
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	return []string{"RABBITMQ_SERVER=" + b.URL(), "ES_SERVER=" + e.URL(), "ACCOUNTS_KEY=" + cluster.AccountsKey}
}

// start starts a program on a machine.
func (s *machines) start(t *testing.T, group *cluster.Group, name, program string, env []string) {
	p := group.Add(cluster.Program{Name: name, Path: filepath.Join(s.dir, "bin", program),
		Env: env, LogFile: filepath.Join(s.dir, name+".log")})
	require.NoError(t, s.network.On(name, p.Start))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s: %s", name, p.LogTail())
		}
	})
}

// write starts a client for each API service, which puts objects until stop is called.
func (s *machines) write(t *testing.T) (stop func()) {
	done := make(chan struct{})
	var writing sync.WaitGroup
	for _, api := range s.apis {
		writing.Go(func() {
			for size := 50 << 10; ; size = 50<<10 + 2<<20 - size {
				select {
				case <-done:
					return
				case <-time.After(200 * time.Millisecond):
					_, _ = s.put(t, api, size) // requireService checks for errors
				}
			}
		})
	}
	return func() { close(done); writing.Wait() }
}

// requireService checks that new objects can be put and read back: small ones, and those with several stripes.
func (s *machines) requireService(t *testing.T, apis ...string) {
	t.Helper()
	for _, api := range apis {
		for _, size := range []int{50 << 10, 2 << 20} {
			name, err := s.put(t, api, size)
			require.NoError(t, err)
			for _, reader := range apis {
				require.NoError(t, s.get(t, reader, name))
			}
		}
	}
}

// put puts a new object, and remembers it if the PUT is acknowledged.
func (s *machines) put(t *testing.T, api string, size int) (name string, err error) {
	name, body := suite.NewName(), suite.NewBody(size)
	if _, err := send(t, s.client, http.MethodPut, suite.ObjectURL(api, name), body); err != nil {
		return name, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.acknowledged[name] = body
	return name, nil
}

func (s *machines) get(t *testing.T, api, name string) error {
	body, err := send(t, s.client, http.MethodGet, suite.ObjectURL(api, name), nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && !bytes.Equal(body, s.acknowledged[name]) {
		t.Errorf("%s has other bytes", name)
	}
	return err
}

func (s *machines) healthy(t *testing.T, api string) error {
	client := &http.Client{Timeout: recovery / 5, Transport: s.client.Transport}
	_, err := send(t, client, http.MethodGet, api+"/healthz", nil)
	return err
}

// shards returns how many shards a data service has.
func (s *machines) shards(t *testing.T, name string) int {
	files, err := filepath.Glob(filepath.Join(s.dir, name, "objects", "??", "*"))
	require.NoError(t, err)
	return len(files)
}

// newest returns the name of the newest chapter.
func newest(t *testing.T) string {
	chapter, err := step.Newest("../..")
	require.NoError(t, err)
	return chapter
}

// send sends a request and returns the response body. Any status but 200 is an error.
func send(t *testing.T, client *http.Client, method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Expect", "100-continue") // or the connection may break before the client has read an error
	request.Header.Set("Digest", "SHA-256="+hash.Of(body).String())
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() // ignore the error: ReadAll reads the whole body
	got, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, got)
	}
	return got, err
}
