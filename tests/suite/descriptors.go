package suite

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/locale"
)

// outOfDescriptors sends an object to a data service that already stores it. The service runs out of file descriptors
// just before it compares the two files. A file that it cannot open must not count as corrupt.
func outOfDescriptors(t *testing.T, s *Store) {
	name, body := NewName(), NewBody(100_000)
	s.Put(t, name, body)
	file := s.contentFiles(t, body)[0]
	holder := s.OwnerOf(t, file)
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	const corrupt = "gostore_shards_corrupt_total"
	before := s.countsOf(t, []*cluster.Process{holder})[corrupt]

	size := http.Header{"Size": {strconv.Itoa(len(content))}}
	begun := s.SendWith(t, http.MethodPost, holder.URL()+"/temp/"+filepath.Base(file), size, nil)
	require.Equal(t, http.StatusOK, begun.Status, "%s", begun.Body)
	upload := holder.URL() + "/temp/" + strings.TrimSpace(string(begun.Body))
	require.Equal(t, http.StatusOK, s.Send(t, http.MethodPatch, upload, content).Status)
	restore := s.limitDescriptors(t, holder)
	// These requests reuse the open connection, because the data service cannot accept another one.
	unknown := []Answer{s.SendWith(t, http.MethodPut, upload, nil, nil)}
	switch {
	case quarantine().has(s.chapter):
		unknown = append(unknown, s.Send(t, http.MethodPost, holder.URL()+"/objects/"+filepath.Base(file), nil))
	case maintaining().has(s.chapter):
		scrub := holder.URL() + "/maintenance/" + filepath.Base(file) + "?rate=1000000000"
		unknown = append(unknown, s.Send(t, http.MethodGet, scrub, nil))
	}
	restore()

	require.FileExists(t, file)
	require.NoFileExists(t, s.QuarantineOf(t, file))
	require.Equal(t, before, s.countsOf(t, []*cluster.Process{holder})[corrupt])
	require.Error(t, hasLine(holder, "corrupt", filepath.Base(file)), "no corruption is reported")
	for _, got := range unknown {
		RequireError(t, http.StatusServiceUnavailable, got)
	}
	s.RequireObject(t, name, body)
}

// limitDescriptors keeps a process from opening files and connections until restore is called.
func (s *Store) limitDescriptors(t *testing.T, p *cluster.Process) (restore func()) {
	t.Helper()
	limit := func(arguments ...string) string {
		out, err := exec.Command("prlimit", append(arguments, "--pid", strconv.Itoa(p.PID()))...).CombinedOutput()
		if err != nil {
			t.Logf("prlimit: %v: %s", err, out)
			s.Missing(t, locale.Say("needs prlimit", "需要 prlimit"))
		}
		return strings.TrimSpace(string(out))
	}
	soft := limit("--nofile", "--output", "SOFT", "--noheadings")
	restore = func() { limit("--nofile=" + soft + ":") }
	t.Cleanup(restore) // the test may fail before it calls restore
	limit("--nofile=0:")
	return restore
}
