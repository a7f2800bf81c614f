package admin

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// stopSeesCrowdedDomain fills two of a machine's three disks, so that new objects get three shards on one of the other
// machines. Neither of those may stop until there is space again, and the shards have moved.
func stopSeesCrowdedDomain(t *testing.T, s *suite.Store) {
	s = s.OnNineSmallDisks(t)
	data := s.Cluster.Data
	await(t, s, yes(""), "ok-to-stop", "host1")
	run(t, s, yes(""), "pause")

	// A disk that is nearly full still gets small shards, but no large ones.
	for _, p := range data[:2] {
		require.NoError(t, os.WriteFile(filepath.Join(p.Root, "ballast"), make([]byte, 22<<20), 0o644))
	}
	run(t, s, no("new objects cannot be read without host1"), "ok-to-stop", "host1")

	freeFirst := suite.Fill(t, data[0])
	freeSecond := suite.Fill(t, data[1])
	objects := map[string][]byte{}
	for i := range 20 {
		name := fmt.Sprint(i)
		objects[name] = suite.NewBody(suite.Wide)
		s.Put(t, name, objects[name])
	}
	run(t, s, no("cannot be read without host1"), "ok-to-stop", "host1")
	await(t, s, yes(""), "ok-to-stop", "host0")

	freeFirst()
	freeSecond()
	await(t, s, no("some objects cannot be read without host1"), "ok-to-stop", "host1")

	run(t, s, yes(""), "resume")
	await(t, s, yes(""), "ok-to-stop", "host1")
	for _, p := range data[3:6] {
		p.Kill()
	}
	require.NoError(t, s.GetAll(t, objects))
}

// stopCountsAfterQuestion takes two shards from an object that is newer than the last count. Nothing tells maintenance
// about that, but the first answer must be no.
func stopCountsAfterQuestion(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	run(t, s, yes(""), "pause")
	await(t, s, yes(""), "ok-to-stop", s.Cluster.Data[0].Address)

	body := suite.NewBody(suite.Wide)
	s.PutSix(t, "photo", body)
	files := s.ShardFiles(body)
	require.NoError(t, os.Remove(files[0]))
	require.NoError(t, os.Remove(files[1]))

	run(t, s, no(`cannot be read without .*"photo"`), "ok-to-stop", s.OwnerOf(t, files[2]).Address)
	run(t, s, no("NOT HEALTHY"), "status")
	await(t, s, yes(`"ok":true,"reasons":\[\]`), "ok-to-stop", "--json", s.OwnerOf(t, files[0]).Address)
}

// stopWaitsForSlowCount holds up the list of one data service. admin must wait as long as maintenance is alive, and
// must notice what happens meanwhile.
func stopWaitsForSlowCount(t *testing.T, s *suite.Store) {
	s, holdLists := withSlowLists(t, s)
	name := s.Cluster.Data[1].Address
	await(t, s, yes(""), "ok-to-stop", name)

	// Refusals that need no count do not wait. Other questions do, until the first one is given up.
	release := holdLists()
	first := askUntil(t, s, name, "counting the shards")
	run(t, s, no("neither"), "ok-to-stop", "nothing")
	second := askUntil(t, s, name, "an earlier question")
	first.cmd.Terminate()
	first.requireNo(t, "no answer")
	second.awaitLine(t, "counting the shards")

	// A restart voids the count, however long it takes. The wait is longer than admin's timeout.
	s.Cluster.Data[2].Kill()
	require.NoError(t, s.Cluster.Resume(t.Context()))
	awaitProgress(t, s, name, 10)
	release()
	second.requireNo(t, "during the count")

	holdLists()
	third := askUntil(t, s, name, "counting the shards")
	require.NoError(t, s.Cluster.Maintenance.Freeze())
	third.requireNo(t, "silent for")
	require.NoError(t, s.Cluster.Maintenance.Thaw())
}

// withSlowLists starts another store. After hold, its first data service lists no shards until release.
func withSlowLists(t *testing.T, s *suite.Store) (other *suite.Store, hold func() (release func())) {
	var setFault func(gate.Fault)
	other = s.Another(t, func(cfg *cluster.Config) {
		var proxy string
		proxy, setFault = s.Gates.HTTP(t, "http://"+cfg.DataServices[0])
		cfg.TLS = nil // the proxy must see the requests
		cfg.Advertise = slices.Clone(cfg.DataServices)
		cfg.Advertise[0] = strings.TrimPrefix(proxy, "http://")
	})

	return other, func() func() {
		released := make(chan struct{})
		setFault(func(r *http.Request, _ string) (int, string) {
			if r.URL.Query().Has("after") {
				<-released
			}
			return 0, ""
		})

		release := sync.OnceFunc(func() { close(released) })
		t.Cleanup(release)
		return release
	}
}

// awaitProgress asks maintenance directly, and reads up to n lines. One comes every second.
func awaitProgress(t *testing.T, s *suite.Store, name string, n int) {
	response, err := s.HTTP.Post(s.Cluster.Maintenance.URL()+"/ok-to-stop?name="+name, "", nil)
	require.NoError(t, err)
	defer response.Body.Close()

	lines := bufio.NewScanner(response.Body)
	for range n {
		lines.Scan()
	}
	require.NoError(t, lines.Err())
}

// openQuestion is an "admin ok-to-stop" that is still running.
type openQuestion struct {
	cmd      *cluster.Cmd
	stdout   strings.Builder
	progress string // the file with its standard error
	seen     int    // how many bytes of that awaitLine has passed
}

// askUntil starts a question, and returns when it has shown this progress.
func askUntil(t *testing.T, s *suite.Store, name, progress string) *openQuestion {
	t.Helper()
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)

	q := &openQuestion{cmd: s.Cluster.Admin(t.Context(), "ok-to-stop", name), progress: stderr.Name()}
	q.cmd.Stdout = &q.stdout
	q.cmd.Stderr = stderr
	require.NoError(t, q.cmd.Start())
	t.Cleanup(func() {
		q.cmd.Kill()
		assert.NoError(t, stderr.Close())
	})

	q.awaitLine(t, progress)
	return q
}

// awaitLine waits until the question shows this progress, after the progress of the last call.
func (q *openQuestion) awaitLine(t *testing.T, progress string) {
	t.Helper()
	for {
		hasEnded := false
		select {
		case <-q.cmd.Exited():
			hasEnded = true
		case <-time.After(10 * time.Millisecond):
		}

		shown, err := os.ReadFile(q.progress)
		require.NoError(t, err)
		if i := bytes.Index(shown[q.seen:], []byte(progress)); i >= 0 {
			q.seen += i + len(progress)
			return
		}
		if hasEnded {
			t.Fatalf("admin has ended (%v) without showing %q: %s", q.cmd.Wait(), progress, &q.stdout)
		}
	}
}

func (q *openQuestion) requireNo(t *testing.T, reason string) {
	t.Helper()
	require.EqualError(t, q.cmd.Wait(), "exit status 1")
	require.Contains(t, q.stdout.String(), reason)
}
