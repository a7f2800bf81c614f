package rest

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// timeout is how long a program waits for a response or a heartbeat.
const timeout = 5 * time.Second

// fault is something that breaks in an idle store.
type fault struct {
	name  string
	shown string // a regular expression for the output of status
	begin func() (end func())

	allowsStop bool // ok-to-stop does not depend on it
}

// restThenStatus checks that the first status after a silence does not call a broken store healthy.
func restThenStatus(t *testing.T, given *suite.Store) {
	s, faults := startWithFaults(t, given)

	for _, f := range faults {
		s.rest()
		end := f.begin()
		time.Sleep(noticeTime)
		assert.NoError(t, s.checkAdmin(1, "(?s)^NOT HEALTHY.*"+f.shown, "status"), f.name)
		end()
	}
}

// restThenOKToStop checks that the first ok-to-stop after a silence does not allow a second fault.
func restThenOKToStop(t *testing.T, given *suite.Store) {
	s, faults := startWithFaults(t, given)

	s.rest()
	require.NoError(t, s.checkAdmin(0, "(?m)^yes", "ok-to-stop", "rack1"))

	for _, f := range faults {
		if f.allowsStop {
			continue
		}

		s.rest()
		end := f.begin()
		time.Sleep(noticeTime)
		assert.NoError(t, s.checkAdmin(1, "(?m)^no", "ok-to-stop", "rack1"), f.name)
		end()
	}
}

// startWithFaults starts a store with three racks. It returns faults, none of which is in rack1.
func startWithFaults(t *testing.T, given *suite.Store) (*store, []fault) {
	s := withPhoto(t, given.Another(t, func(cfg *cluster.Config) {
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{fmt.Sprint("FAILURE_DOMAIN=rack", i%3)})
		}
	}))
	disk := s.Cluster.Data[0]

	// Only the API services use this proxy.
	proxy, setFault := s.Gates.HTTP(t, s.Servers.URLs().Elasticsearch)
	for _, api := range s.Cluster.API {
		require.NoError(t, api.Stop())
		api.Env = append(api.Env, "ES_SERVER="+proxy)
		require.NoError(t, api.Start())
	}

	partition := filepath.Dir(s.ShardFile(disk.Root, s.body, 0))
	const notReady = "API service .* is not ready"

	return s, []fault{
		{name: "a killed data service", begin: func() func() { return s.kill(disk) }},
		{name: "a frozen data service", begin: func() func() { return s.freeze(disk) }},
		{
			name:  "an unreadable partition",
			shown: "cannot read objects/" + filepath.Base(partition),
			begin: func() func() { return s.breakDirectory(partition) },
		},
		{name: "a blocked index", shown: "is blocked", begin: s.blockIndex},
		{name: "API services that Elasticsearch refuses", shown: notReady, allowsStop: true,
			begin: func() func() { return refuseAll(setFault) }},
		{name: "API services whose Elasticsearch hangs", shown: notReady, allowsStop: true,
			begin: func() func() { return holdAll(setFault) }},
		{name: "a lost root", begin: func() func() {
			end := s.breakDirectory(disk.Root)
			time.Sleep(timeout) // its last heartbeat counts for so long
			return end
		}},
	}
}

func (s *store) freeze(p *cluster.Process) (end func()) {
	require.NoError(s.t, p.Freeze())
	return func() { require.NoError(s.t, p.Thaw()) }
}

func (s *store) kill(p *cluster.Process) (end func()) {
	p.Kill()
	return func() { require.NoError(s.t, p.Start()) }
}

// breakDirectory puts a dangling link in the place of a directory.
func (s *store) breakDirectory(dir string) (end func()) {
	moved := filepath.Join(s.t.TempDir(), "moved")
	require.NoError(s.t, os.Rename(dir, moved))
	require.NoError(s.t, os.Symlink("nothing", dir))

	return func() {
		require.NoError(s.t, os.Remove(dir))
		require.NoError(s.t, os.Rename(moved, dir))
	}
}

func refuseAll(setFault func(gate.Fault)) (end func()) {
	setFault(func(*http.Request, string) (int, string) { return http.StatusServiceUnavailable, "{}" })
	return func() { setFault(nil) }
}

// holdAll lets all requests hang, and returns when the first could have timed out.
func holdAll(setFault func(gate.Fault)) (end func()) {
	ended := make(chan struct{})
	setFault(func(*http.Request, string) (int, string) {
		<-ended
		return 0, ""
	})

	time.Sleep(timeout)
	return func() { close(ended) }
}

func (s *store) blockIndex() (end func()) {
	s.elastic(http.MethodPut, "/_settings", `{"index.blocks.write":true}`)
	return func() { s.elastic(http.MethodPut, "/_settings", `{"index.blocks.write":null}`) }
}
