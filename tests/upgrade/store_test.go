package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/certs"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

const (
	numMachines = 3
	// A machine is home to two shards of a blob, so its third disk could take one that is refused.
	disksPerMachine = 3

	bucket     = "photos"
	rootKey    = "root"
	rootSecret = "only-for-these-tests"
)

// machine is a failure domain. Its processes are upgraded together.
type machine struct {
	name        string
	data        []*cluster.Process
	maintenance *cluster.Process
	api         *cluster.Process
}

// processes returns the processes in the order in which they start.
func (m *machine) processes() []*cluster.Process {
	return append(slices.Clone(m.data), m.maintenance, m.api)
}

// store is a running store, and the test that fails if one of its methods does.
type store struct {
	*suite.Store
	t        *testing.T
	programs releases
	machines []*machine

	mu      sync.Mutex
	objects []object // all that were acknowledged
}

// startStore runs the old release until the end of the test, with TLS unless cert is nil.
// Maintenance is active on the first machine.
func startStore(t *testing.T, programs releases, cert *certs.Files) *store {
	cfg := cluster.Config{
		Chapter:      chapter(t),
		Dir:          t.TempDir(),
		Programs:     programs.old,
		Servers:      acquireServers(t),
		DataServices: takePorts(t, numMachines*disksPerMachine),
		APIServices:  takePorts(t, numMachines),
		S3:           takePorts(t, numMachines),
		Maintenance:  takePorts(t, 1)[0],
		RootKey:      rootKey,
		RootSecret:   rootSecret,
		TLS:          cert,

		// Maintenance counts and collects often. The data services get longer leases below.
		Env: []string{"ORPHAN_AGE=5s", "WEIGHT=100", "S3_BUCKETS=" + bucket},
	}
	for i := range cfg.DataServices {
		domain := machineName(i / disksPerMachine)
		cfg.DataEnv = append(cfg.DataEnv, []string{"ORPHAN_AGE=30s", "FAILURE_DOMAIN=" + domain})
	}
	standbys := takePorts(t, numMachines-1)

	started, err := cluster.Start(t.Context(), cfg)
	require.NoError(t, err)
	s := &store{Store: suite.Attach(12, started), t: t, programs: programs}
	s.Servers = cfg.Servers
	t.Cleanup(s.stop)

	if cert != nil {
		secure, err := cert.Config()
		require.NoError(t, err)
		s.HTTP.Transport = &http.Transport{TLSClientConfig: secure}
	}

	maintenance := started.Maintenance
	s.addMachine(maintenance)
	s.awaitAdmin(programs.old, "status")

	for _, address := range standbys {
		maintenance = maintenance.Second(address)
		s.addMachine(maintenance)
		s.start(maintenance)
	}
	return s
}

func machineName(i int) string { return fmt.Sprint("host", i+1) }

func (s *store) addMachine(maintenance *cluster.Process) {
	i := len(s.machines)
	s.machines = append(s.machines, &machine{
		name:        machineName(i),
		data:        s.Cluster.Data[i*disksPerMachine : (i+1)*disksPerMachine],
		maintenance: maintenance,
		api:         s.Cluster.API[i],
	})
}

func acquireServers(t *testing.T) stack.Servers {
	want := stack.Request{Ways: stack.ForTests(), Log: func(line string) { t.Log(line) }}
	servers, err := stack.Acquire(t.Context(), want)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, servers.Close(context.Background())) })
	return servers
}

func takePorts(t *testing.T, n int) []string {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, ports.Release()) })

	addresses, err := ports.Take(n)
	require.NoError(t, err)
	return addresses
}

// stop stops all processes, and shows their logs if the test has failed.
func (s *store) stop() {
	for _, m := range s.machines {
		if s.t.Failed() {
			for _, p := range m.processes() {
				s.t.Logf("%s on %s (%s):\n%s", p.Name, m.name, p.Address, p.LogTail())
			}
		}
		assert.NoError(s.t, m.maintenance.Stop())
	}
	assert.NoError(s.t, s.Cluster.Stop())
}

func (s *store) start(processes ...*cluster.Process) {
	for _, p := range processes {
		require.NoError(s.t, p.Start())
	}
	suite.AwaitHealthy(s.t, processes...)
}

// admin runs the command of one release. It returns the output even with an error.
func (s *store) admin(programs string, args ...string) (string, error) {
	cmd := s.Cluster.Admin(s.t.Context(), args...)
	cmd.Path = filepath.Join(programs, "admin")

	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("admin %s: %w: %s", args, err, out)
	}
	return string(out), nil
}

// awaitAdmin repeats a command until its exit code is 0.
func (s *store) awaitAdmin(programs string, args ...string) {
	suite.Eventually(s.t, timeout, func() error {
		_, err := s.admin(programs, args...)
		return err
	})
}

// report has the fields of maintenance's report that these tests need.
type report struct {
	active *machine // which has sent the report

	Counted  time.Time
	AtHome   bool
	Warnings []string
	Journal  struct{ Complete time.Time }
	API      struct {
		Services []struct {
			Address string
			Heard   time.Time
		}
	}
}

// awaitReport waits until the report of the active maintenance program is as wanted.
func (s *store) awaitReport(what string, isWanted func(report) bool) {
	suite.Eventually(s.t, timeout, func() error {
		for _, m := range s.machines {
			got, err := s.Do(s.t.Context(), http.MethodGet, m.maintenance.URL()+"/report", nil)
			if err != nil || got.Status != http.StatusOK {
				continue // it is stopped, or stands by
			}

			r := report{active: m}
			require.NoError(s.t, json.Unmarshal(got.Body, &r))
			if !isWanted(r) {
				return fmt.Errorf("waiting for %s, but %s reports: %s", what, m.name, got.Body)
			}
			return nil
		}
		return errors.New("no maintenance program is active")
	})
}

// awaitAtHome waits until two counts have found all shards at home. The first may have begun
// before the call.
func (s *store) awaitAtHome() {
	for range 2 {
		now := time.Now()
		s.awaitReport("all shards at home", func(r report) bool { return r.AtHome && r.Counted.After(now) })
	}
}

// filesOf returns the shard files of objects, whether they are stored whole or in pieces.
func (s *store) filesOf(objects ...object) []string {
	var files []string
	for _, o := range objects {
		body := o.body()
		found := s.filesOfBlob(body)
		if len(body) > pieceSize {
			for piece := range slices.Chunk(body, pieceSize) {
				found = append(found, s.filesOfBlob(piece)...)
			}
		}

		require.NotEmpty(s.t, found, "%s has no shards", o.key)
		files = append(files, found...)
	}
	return files
}

func (s *store) filesOfBlob(blob []byte) []string {
	pattern := hash.Of(blob).Hex() + ".?"

	var files []string
	for _, p := range s.Cluster.Data {
		found, err := filepath.Glob(s.PathOf(p.Root, pattern))
		require.NoError(s.t, err)
		files = append(files, found...)
	}
	return files
}
