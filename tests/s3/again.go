package s3

import (
	"bytes"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func againTests() []suite.Test {
	return []suite.Test{
		{Name: "StoredBytesTakeTheSameRequests", Run: storedBytesTakeTheSameRequests,
			Needs: suite.OwnStore | suite.Simulated},
	}
}

// storedBytesTakeTheSameRequests puts each body twice. If the data services got other requests the
// second time, the duration of a PUT would tell a client what other accounts have stored.
func storedBytesTakeTheSameRequests(t *testing.T, s *suite.Store) {
	var counter shardRequests
	s = s.Another(t, func(cfg *cluster.Config) {
		cfg.TLS = nil // the proxies must see the requests
		for _, address := range cfg.DataServices {
			cfg.Advertise = append(cfg.Advertise, counter.startProxy(t, s, address))
		}
	})
	require.NoError(t, s.Cluster.Maintenance.Stop()) // it writes the journal
	user := NewBucket(t, s).Owner(t, 0)
	s.AwaitSix(t)

	putTwice := func(body []byte, announced string) error {
		var counts [2]string
		counter.take()
		for i := range counts {
			request := user.request(t.Context(), http.MethodPut, "/"+suite.NewName(), bytes.NewReader(body),
				"X-Amz-Content-Sha256", announced)
			response, err := s.HTTP.Do(request)
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			require.Equal(t, http.StatusOK, response.StatusCode)
			counts[i] = counter.take()
		}

		if counts[0] != counts[1] {
			return fmt.Errorf("%d bytes take %s if they are new, and %s if not", len(body), counts[0], counts[1])
		}
		return nil
	}

	for _, size := range []int{2000, photoSize, packSize} {
		// Try again, because a slow data service causes other requests.
		suite.Eventually(t, suite.RepairTimeout, func() error {
			return putTwice(suite.NewText(size), "UNSIGNED-PAYLOAD")
		})
		suite.Eventually(t, suite.RepairTimeout, func() error {
			body := suite.NewText(size)
			return putTwice(body, hash.Of(body).Hex())
		})
	}
}

// shardRequests counts the requests about shards, by method and route.
type shardRequests struct {
	mu     sync.Mutex
	counts map[string]int
}

// startProxy returns the address of a proxy that counts the requests to a data service.
func (c *shardRequests) startProxy(t *testing.T, s *suite.Store, dataService string) string {
	proxy := s.Gates.NewProxy(&url.URL{Scheme: "http", Host: dataService})
	server := s.Gates.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, _, _ := strings.Cut(r.URL.Path[1:], "/")
		if route == "objects" || route == "temp" || route == "locate" {
			c.add(r.Method + " " + route)
		}
		proxy.ServeHTTP(w, r)
	}))
	return server.Listener.Addr().String()
}

func (c *shardRequests) add(request string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.counts == nil {
		c.counts = map[string]int{}
	}
	c.counts[request]++
}

// take returns the counts as text, and resets them.
func (c *shardRequests) take() string {
	c.mu.Lock()
	defer c.mu.Unlock()

	text := fmt.Sprint(c.counts)
	clear(c.counts)
	return text
}
