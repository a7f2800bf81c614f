package suite

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// fsyncBeforeAnswer checks with strace that a PUT calls fsync before it returns 200. kill -9 cannot
// reveal a missing fsync, because the kernel still writes its cache to disk. Only a power cut would
// lose the object.
func fsyncBeforeAnswer(t *testing.T, s *Store) {
	if s.TLS != nil {
		t.Skip("strace cannot read an answer over TLS")
	}

	s = s.Quiet(t)
	traces := s.traceStorage(t)
	s.Put(t, NewName(), NewBody(100<<10))

	wantFiles := 1
	if redundancy().has(s.chapter) {
		wantFiles = Shards
	}
	// strace writes its file late, and a PUT may succeed before the last shard is stored.
	Eventually(t, 10*time.Second, func() error { return durableFiles(traces, wantFiles, createdTemps) })
}

// fsyncOfRepair removes a shard and checks that the repair calls fsync, so that the new shard
// survives a power cut.
func fsyncOfRepair(t *testing.T, s *Store) {
	if s.TLS != nil {
		t.Skip("strace cannot read an answer over TLS")
	}
	s = s.Quiet(t)
	body := NewBody(100 << 10)
	name, files, contents := s.PutShards(t, body)
	traces := s.traceStorage(t)
	require.NoError(t, os.Remove(files[0]))
	s.RequireRepaired(t, name, body, contents)
	Eventually(t, 10*time.Second, func() error { return durableFiles(traces, 1, storedTemps) })
}

// fsyncBeforeOffset checks that the bytes up to a reported upload offset survive a power cut.
func fsyncBeforeOffset(t *testing.T, s *Store) {
	if s.TLS != nil {
		t.Skip("strace cannot read an answer over TLS")
	}
	s = s.Quiet(t)
	u := s.BeginUpload(t, NewBody(100<<10))
	traces := s.traceStorage(t)
	s.RequirePatch(t, s.API[0], u, 0, 60<<10)
	Eventually(t, 10*time.Second, func() error { return durableFiles(traces, Shards, createdTemps) })
}

// RequireSystemCalls checks that each of these system calls is made while do runs, by any process
// with a STORE_ROOT.
func (s *Store) RequireSystemCalls(t *testing.T, do func(), names ...string) {
	t.Helper()
	traces := s.traceStorage(t)
	do()
	Eventually(t, 10*time.Second, func() error {
		all := ""
		for _, file := range traces {
			trace, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			all += string(trace)
		}
		for _, name := range names {
			if !strings.Contains(all, " "+name+"(") {
				return fmt.Errorf("no %s in the traces", name)
			}
		}
		return nil
	})
}

// traceStorage attaches strace to every process with a STORE_ROOT until the end of the test. It
// returns the trace files by process name.
func (s *Store) traceStorage(t *testing.T) map[string]string {
	t.Helper()
	const systemCalls = "openat,write,writev,pwrite64,sendto,fsync,fdatasync,sync_file_range,sendfile," +
		"rename,renameat,renameat2,mkdirat,close"

	dir := t.TempDir()
	traces := map[string]string{}
	for _, p := range s.storageProcesses() {
		traces[p.Name] = filepath.Join(dir, p.Name)
		// -tt prints times, -y the path of each descriptor, and -s the first bytes of each write.
		attachStrace(t, p.PID(), "-tt", "-y", "-s", "64", "-o", traces[p.Name], "-e", "trace="+systemCalls)
	}
	return traces
}

// attachStrace attaches strace to all threads of a process, until detach is called or the test
// ends. strace may miss a thread that starts meanwhile, so attachStrace tries again until every
// thread is traced.
func attachStrace(t *testing.T, pid int, options ...string) (detach func()) {
	t.Helper()
	for range 10 {
		detach = sync.OnceFunc(startStrace(t, pid, options))
		if threadsAreTraced(t, pid) {
			t.Cleanup(detach)
			return detach
		}
		detach()
	}
	require.FailNow(t, "strace does not see all threads")
	return nil
}

// startStrace starts strace, and waits until it reports that it is attached to the process.
func startStrace(t *testing.T, pid int, options []string) (detach func()) {
	t.Helper()
	args := append([]string{"-f", "-p", strconv.Itoa(pid)}, options...)
	cmd := exec.Command("strace", args...)
	stderr, err := cmd.StderrPipe()
	require.NoError(t, err)
	if err := cmd.Start(); err != nil {
		noStrace(t, err.Error())
	}

	detach = func() {
		_ = cmd.Process.Signal(syscall.SIGINT) // detaches, unless it has ended already
		_, _ = io.Copy(io.Discard, stderr)     // Wait must follow the last read
		_ = cmd.Wait()                         // strace exits with an error after SIGINT
	}

	firstLine, err := bufio.NewReader(stderr).ReadString('\n')
	if !strings.Contains(firstLine, " attached") {
		detach()
		reason := strings.TrimSpace(firstLine)
		if err != nil {
			reason += "\n" + err.Error()
		}
		noStrace(t, reason)
	}
	return detach
}

// threadsAreTraced reports whether strace traces every thread of a process. strace follows later
// threads automatically.
func threadsAreTraced(t *testing.T, pid int) bool {
	t.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	require.NoError(t, err)
	for _, status := range threads {
		content, err := os.ReadFile(status)
		if err == nil && strings.Contains(string(content), "TracerPid:\t0\n") { // with err, the thread has ended
			return false
		}
	}
	return true
}

func noStrace(t *testing.T, reason string) {
	t.Helper()
	ci.Missing(t, "not tested: system calls need strace and the right to ptrace: %s", reason)
}

// durableFiles returns nil if temps finds at least n files in the traces, and each was stored
// durably.
func durableFiles(traces map[string]string, n int, temps func(calls []call) (names []string)) error {
	found := 0
	for process, file := range traces {
		trace, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		calls := parseTrace(string(trace))
		for _, temp := range temps(calls) {
			if err := durableBeforeAnswer(calls, temp); err != nil {
				return fmt.Errorf("%s: temp/%s: %w", process, temp, err)
			}
			found++
		}
	}
	if found < n {
		return fmt.Errorf("the traces have %d files created in temp/, not %d", found, n)
	}
	return nil
}

// call is a system call in a trace. Call a ended before call b began if a.end < b.begin.
type call struct {
	text       string
	begin, end int // lines of the trace; end is math.MaxInt while the call runs
}

// parseTrace returns the system calls of a trace. If another thread interrupts a call, strace
// splits it into two lines, which parseTrace joins:
//
//	71 23:59:59.000000 fsync(9</root/temp/1> <unfinished ...>
//	71 23:59:59.000200 <... fsync resumed>) = 0
func parseTrace(trace string) []call {
	pattern := regexp.MustCompile(`^(\d+) +[\d:.]+ (<\.\.\. \w+ resumed>)?(.*?)( <unfinished \.\.\.>)?$`)
	lines := strings.Split(trace, "\n")
	lines = lines[:len(lines)-1] // the last one may be incomplete

	var calls []call
	running := map[string]int{} // index in calls, by thread
	for i, line := range lines {
		parts := pattern.FindStringSubmatch(line)
		if parts == nil {
			continue
		}
		thread := parts[1]
		resumed := parts[2] != ""
		text := parts[3]
		unfinished := parts[4] != ""

		index, isRunning := running[thread]
		switch {
		case resumed && isRunning:
			calls[index].text += text
			calls[index].end = i
			delete(running, thread)
		case unfinished:
			running[thread] = len(calls)
			calls = append(calls, call{text: text, begin: i, end: math.MaxInt})
		case !resumed:
			calls = append(calls, call{text: text, begin: i, end: i})
		}
	}
	return calls
}

// createdTemps returns the names of the files created in temp/. It leaves out the file that becomes
// the identity of the STORE_ROOT, which the first PUT also writes.
func createdTemps(calls []call) []string {
	created := regexp.MustCompile(`^openat\(.*/temp/([^/"]+)", .*O_CREAT.* = \d+`)

	var names []string
	for _, c := range calls {
		match := created.FindStringSubmatch(c.text)
		if match == nil {
			continue
		}

		name := match[1]
		renamedToIdentity := firstAfter(calls, c.begin, `^rename(at|at2)?\(.*/temp/`+name+`", .*/store"`)
		if renamedToIdentity == nil {
			names = append(names, name)
		}
	}
	return names
}

// storedTemps returns the names of the files moved from temp/ to objects/. Shards that the data
// service already had are not among them.
func storedTemps(calls []call) (names []string) {
	stored := regexp.MustCompile(`^rename.*/temp/([^/"]+)", .*/objects/`)
	for _, c := range calls {
		if match := stored.FindStringSubmatch(c.text); match != nil {
			names = append(names, match[1])
		}
	}
	return names
}

// durableBeforeAnswer returns nil if the data service wrote a file in temp/, fsynced it, renamed
// it, fsynced the directory, and only then sent the response.
func durableBeforeAnswer(calls []call, temp string) error {
	file := `/temp/` + regexp.QuoteMeta(temp)
	written := lastCall(calls, `^(write|writev|pwrite64)\(\d+<[^>]*`+file+`>`)
	if written == nil {
		return errors.New("nothing was written to it")
	}

	synced := firstAfter(calls, written.end, `^(fsync|fdatasync)\(\d+<[^>]*`+file+`>\) += 0$`)
	if synced == nil {
		return errors.New("it was not fsynced between its last write and its rename")
	}

	renamed := firstAfter(calls, synced.end, `^rename(at|at2)?\(.*`+file+`", .*/objects/(\w\w/)?[^/]*\) += 0$`)
	if renamed == nil {
		return errors.New("it was not renamed into objects/ after its fsync")
	}

	// The directory is objects/, or from chapter 8 on a partition such as objects/ab/.
	dirPattern := regexp.MustCompile(`.*(/objects(/\w\w)?)/`)
	dir := dirPattern.FindStringSubmatch(renamed.text)[1]
	dirSynced := firstAfter(calls, renamed.end, `^fsync\(\d+<[^>]*`+dir+`>\) += 0$`)
	if dirSynced == nil {
		return errors.New("objects/ was not fsynced after the rename")
	}

	if dirCreated := lastCall(calls, `^mkdirat\(.*`+dir+`", .* = 0$`); dirCreated != nil {
		parentSynced := firstAfter(calls, dirCreated.end, `^fsync\(\d+<[^>]*/objects>\) += 0$`)
		if parentSynced == nil || parentSynced.end > dirSynced.end {
			return errors.New("objects/ was not fsynced after the partition was created")
		}
	}

	// Responses before the fsync belong to the POST and PATCH of a two-phase upload.
	answered := firstAfter(calls, synced.begin, `^(write|writev|sendto)\(\d+<(socket|TCP)[^"]*"HTTP/1\.1 200 `)
	if answered == nil || answered.begin < dirSynced.end {
		return errors.New("200 was not sent after the fsync of objects/, but before")
	}
	return nil
}

// firstAfter returns the first matching call that began after a line of the trace, or nil.
func firstAfter(calls []call, line int, pattern string) *call {
	match := regexp.MustCompile(pattern)
	for _, c := range calls {
		if c.begin > line && match.MatchString(c.text) {
			return &c
		}
	}
	return nil
}

// lastCall returns the last matching call, or nil.
func lastCall(calls []call, pattern string) *call {
	match := regexp.MustCompile(pattern)
	for i := len(calls) - 1; i >= 0; i-- {
		if match.MatchString(calls[i].text) {
			return &calls[i]
		}
	}
	return nil
}
