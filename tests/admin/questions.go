package admin

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// programsPrintVersion checks that an operator can tell which build is installed, and which has written a log.
func programsPrintVersion(t *testing.T, s *suite.Store) {
	s.NeedProcesses(t)
	dir := filepath.Dir(s.Cluster.Admin(t.Context()).Path)
	for _, program := range []string{"admin", "apiservice", "dataservice", "maintenance"} {
		for _, flag := range []string{"-version", "--version"} {
			out, err := exec.CommandContext(t.Context(), filepath.Join(dir, program), flag).CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Regexp(t, "^(gostore-)?"+program+` version \d+\.\d+\.\d+\S*( \S+)? go.*\n$`, string(out))
		}
	}
	for _, p := range []*cluster.Process{s.Cluster.API[0], s.Cluster.Data[0], s.Cluster.Maintenance} {
		suite.AwaitLine(t, p.LogFile(), `.*msg=starting version="\d+\.\d+\.\d+.*`)
	}
}

// adminSeesFailures stops a data service, and then maintenance. From that moment on, admin must not allow a reboot that
// makes an object unreadable.
func adminSeesFailures(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) {
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{fmt.Sprint("FAILURE_DOMAIN=rack", i%3)})
		}
	})
	data := s.Cluster.Data
	s.PutSix(t, "photo", suite.NewBody(suite.Wide))
	await(t, s, yes(`(?s)^healthy.*rack1 +`+data[1].Address+` +up +\d+ +[\d.]+ .iB +[\d.]+ .iB`), "status")
	await(t, s, yes("no object"), "at-risk")
	await(t, s, yes("(?m)^yes"), "ok-to-stop", "rack1")
	run(t, s, no("neither"), "ok-to-stop", "rack3")

	data[0].Kill()
	run(t, s, no("(?m)^no"), "ok-to-stop", "rack1")
	run(t, s, no(`"ok":false`), "status", "--json")
	await(t, s, no(data[0].Address+" is down"), "status")
	await(t, s, no("and finds 3"), "ok-to-stop", "rack1")
	await(t, s, no(`survives one failure +1 +"photo"`), "at-risk")
	await(t, s, yes("(?m)^yes"), "ok-to-stop", data[3].Address)

	s.Cluster.Maintenance.Kill()
	run(t, s, no("no answer from maintenance"), "ok-to-stop", data[3].Address)
	run(t, s, no("has not seen it"), "pause")
}

// adminSeesFullDisks fills disks between two counts. Without one more data service, no PUT would work.
func adminSeesFullDisks(t *testing.T, s *suite.Store) {
	s = s.OnSmallDisks(t)
	data := s.Cluster.Data
	await(t, s, yes("(?m)^yes"), "ok-to-stop", data[0].Address)
	for _, p := range data[4:] {
		suite.Fill(t, p)
	}
	run(t, s, no("and finds 3"), "ok-to-stop", data[0].Address)
}

// adminListsLeastSafe damages more objects than the report lists. The worst must come first, whatever their hashes.
func adminListsLeastSafe(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	run(t, s, yes(""), "pause")
	require.NoError(t, s.Cluster.Maintenance.Stop())
	for i := range 30 {
		body := suite.NewBody(suite.Wide)
		s.PutSix(t, fmt.Sprint(i), body)
		files := s.ShardFiles(body)
		for _, file := range files[:max(3-(i+4)/5, 1)] { // three shards of the first, and two of the next five
			require.NoError(t, os.Remove(file))
		}
	}
	require.NoError(t, s.Cluster.Resume(t.Context()))
	await(t, s, no(`\nlost +1 +"0"\n(survives no failure +1 +"[1-5]"\n){5}(survives one failure.*\n){15}$`), "at-risk")
}

// lostObjectReturns replaces three working disks, so admin calls an object lost. It must not advise removing the
// object, because the manual's way brings it back: an old disk starts at a new address.
func lostObjectReturns(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	body := suite.NewBody(suite.Wide)
	s.PutSix(t, "photo", body)

	require.NoError(t, s.Cluster.Maintenance.Stop())
	replaced := s.Cluster.Data[:3]
	for _, p := range replaced {
		require.NoError(t, p.Stop())
		require.NoError(t, os.Rename(p.Root, p.Root+"-old"))
	}
	require.NoError(t, s.Cluster.Resume(t.Context()))

	await(t, s, no(`(?s)"When objects are lost".*\nlost +1 +"photo"`), "at-risk")
	await(t, s, no("Bring back their disks.*gostore-admin repair"), "ok-to-stop", replaced[0].Address)

	_, err := s.Cluster.AddData(s.NewAddress(t), "STORE_ROOT="+replaced[0].Root+"-old")
	require.NoError(t, err)

	await(t, s, yes("no object"), "at-risk")
	s.RequireObject(t, "photo", body)
}

// adminNamesRecover deletes the index. admin must say what to do, also while maintenance waits for the index.
func adminNamesRecover(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	s.Put(t, "photo", suite.NewBody(100))
	await(t, s, yes("^healthy"), "status")
	s.DeleteIndex(t)
	ask := func() {
		for _, args := range [][]string{{"status"}, {"at-risk"}, {"usage"}, {"ok-to-stop", s.Cluster.Data[0].Address}} {
			run(t, s, no(`(?m)^(  - |error: ).*run "gostore-admin recover", but check ES_SERVER`), args...)
		}
	}
	ask()
	s.Cluster.Maintenance.Kill()
	require.NoError(t, s.Cluster.Maintenance.Start())
	suite.AwaitLine(t, s.Cluster.Maintenance.LogFile(), ".*msg=waiting.*gostore-admin recover.*")
	ask()
	run(t, s, no(`maintenance is waiting: .*gostore-admin recover`), "status")
	require.Equal(t, http.StatusNotFound, s.Send(t, http.MethodGet, s.IndexURL(), nil).Status, "an index was created")
}

// adminCountsUsage checks that usage counts all pages of the index, and nothing that clients cannot read.
func adminCountsUsage(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	var lines strings.Builder
	lines.WriteString(`{"index":{"_id":"buckets"}}` + "\n" + `{"buckets":{"photos":{},"empty":{}}}` + "\n")
	add := func(name string, version int, fields string) {
		fmt.Fprintf(&lines, `{"index":{"_id":"%s_%d"}}`+"\n"+`{"name":%[1]q,"version":%d,%s}`+"\n", name, version, fields)
	}
	const content = `"size":10,"hash":"x"`
	for i := range 1200 {
		add(fmt.Sprint("photos/", i), 1, content)
	}
	add("photos/0", 2, content)
	add("photos/1", 2, `"hash":""`)
	for version := range 2 {
		add("photos/replaced", version+1, content+`,"headers":{"X-Amz-Version-Id":"null"}`)
	}
	add("photos", 1, content)
	add("other/name", 1, content)
	require.NoError(t, s.Bulk(t.Context(), lines.String()))

	run(t, s, yes(`(?s)1000 versions read.*photos +1200 +12 KiB +2 +20 B`), "usage")
	out, err := s.Cluster.Admin(t.Context(), "usage", "--json").Output()
	require.NoError(t, err)
	total := regexp.MustCompile(`,"store":{"uploadedBytes":12040,[^}]*}`)
	require.Regexp(t, total, string(out))
	require.JSONEq(t, `{
		"":       {"objects": 2, "bytes": 20, "oldVersions": 0, "oldBytes": 0, "uploads": 0, "uploadBytes": 0},
		"empty":  {"objects": 0, "bytes": 0, "oldVersions": 0, "oldBytes": 0, "uploads": 0, "uploadBytes": 0},
		"photos": {"objects": 1200, "bytes": 12000, "oldVersions": 2, "oldBytes": 20, "uploads": 0, "uploadBytes": 0}
	}`, total.ReplaceAllString(string(out), ""))
}
