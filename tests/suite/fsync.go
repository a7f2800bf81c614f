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

	"gostore/tools/cluster"
)

// writeQuorum is how many shards an acknowledged write has stored. On a busy machine it may lack
// the sixth.
const writeQuorum = DataShards + 1

// fsyncBeforeAnswer checks with strace that a PUT calls fsync before it returns 200. kill -9 cannot
// reveal a missing fsync, because the kernel still writes its cache to disk. Only a power cut would
// lose the object.
func fsyncBeforeAnswer(t *testing.T, s *Store) {
	s = s.Quiet(t)
	if s.TLS != nil {
		s.Skip(t, "strace cannot read an answer over TLS")
	}

	traces := s.traceStorage(t)
	s.Put(t, NewName(), NewBody(100<<10))

	wantFiles := 1
	if redundancy().has(s.chapter) {
		wantFiles = writeQuorum
	}

	// strace writes its file late, and a slow data service may still be storing its shard.
	Eventually(t, 10*time.Second, func() error { return durableFiles(traces, wantFiles) })
}

// fsyncOfRepair removes a shard and checks that the repair calls fsync, so that the new shard
// survives a power cut.
func fsyncOfRepair(t *testing.T, s *Store) {
	s = s.Quiet(t)
	if s.TLS != nil {
		s.Skip(t, "strace cannot read an answer over TLS")
	}

	body := NewBody(100 << 10)
	name, files, contents := s.PutShards(t, body)
	traces := s.traceStorage(t)
	require.NoError(t, os.Remove(files[0]))
	s.RequireRepaired(t, name, body, contents)
	Eventually(t, 10*time.Second, func() error { return durableFiles(traces, 1) })
}

// fsyncBeforeOffset checks that the bytes up to a reported upload offset survive a power cut.
func fsyncBeforeOffset(t *testing.T, s *Store) {
	s = s.Quiet(t)
	if s.TLS != nil {
		s.Skip(t, "strace cannot read an answer over TLS")
	}

	u := s.BeginUpload(t, NewBody(100<<10))
	traces := s.traceStorage(t)
	s.RequirePatch(t, s.API[0], u, 0, 60<<10)
	Eventually(t, 10*time.Second, func() error { return durableFiles(traces, writeQuorum) })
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
	const systemCalls = "read,write,writev,pwrite64,sendto,fsync,fdatasync,sync_file_range,sendfile," +
		"rename,renameat,renameat2,mkdirat,close"

	dir := t.TempDir()
	traces := map[string]string{}
	for _, p := range s.storageProcesses() {
		traces[p.Name] = filepath.Join(dir, p.Name)
		// -tt prints times, -y the path of each descriptor, and -s the first bytes of each write.
		s.attachStrace(t, p, "-tt", "-y", "-s", "64", "-o", traces[p.Name], "-e", "trace="+systemCalls)
	}
	return traces
}

// attachStrace attaches strace to all threads of a process, until detach is called or the test
// ends. strace may miss a thread that starts meanwhile, so attachStrace tries again until every
// thread is traced.
func (s *Store) attachStrace(t *testing.T, p *cluster.Process, options ...string) (detach func()) {
	t.Helper()
	if !cluster.HasOwnProc() {
		s.Missing(t, "strace needs a /proc that shows this test's processes")
	}

	for range 10 {
		stop, err := startStrace(p.PID(), options)
		if err != nil {
			s.Missing(t, "strace must be installed, and allowed to ptrace: "+err.Error())
		}

		detach = sync.OnceFunc(stop)
		if threadsAreTraced(t, p.PID()) {
			t.Cleanup(detach)
			return detach
		}
		detach()
	}

	s.Missing(t, "strace cannot attach to all threads of "+p.Name)
	return nil
}

// startStrace starts strace, and waits until it reports that it is attached to the process.
func startStrace(pid int, options []string) (detach func(), err error) {
	args := append([]string{"-f", "-p", strconv.Itoa(pid)}, options...)
	cmd := exec.Command("strace", args...)
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}

	detach = func() {
		_ = cmd.Process.Signal(syscall.SIGINT) // detaches, unless it has ended already
		_, _ = io.Copy(io.Discard, stderr)     // Wait must follow the last read
		_ = cmd.Wait()                         // strace exits with an error after SIGINT
	}

	firstLine, _ := bufio.NewReader(stderr).ReadString('\n') // after an error, the line lacks "attached"
	if !strings.Contains(firstLine, " attached") {
		detach()
		return nil, fmt.Errorf("it prints %q", strings.TrimSpace(firstLine))
	}
	return detach, nil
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

// durableFiles returns nil if the traces show at least n new files in objects/, and each was stored
// durably.
func durableFiles(traces map[string]string, n int) error {
	found := 0
	for process, file := range traces {
		trace, err := os.ReadFile(file)
		if err != nil {
			return err
		}

		calls := parseTrace(string(trace))
		for _, temp := range storedTemps(calls) {
			if err := durableBeforeAnswer(calls, temp); err != nil {
				return fmt.Errorf("a power cut could lose a new file of %s: %w", process, err)
			}
			found++
		}
	}

	if found < n {
		return fmt.Errorf("%d files were renamed from temp/ into objects/, instead of at least %d", found, n)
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

// storedTemps returns the names of the files moved from temp/ to objects/. Other temporary files
// need no fsync: a data service drops a shard that it already has, or whose upload has failed.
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
		return errors.New("nothing was written to the file")
	}

	synced := firstAfter(calls, written.end, `^(fsync|fdatasync)\(\d+<[^>]*`+file+`>\) += 0$`)
	if synced == nil {
		return errors.New("the file was not fsynced between its last write and its rename")
	}

	renamed := firstAfter(calls, synced.end, `^rename(at|at2)?\(.*`+file+`", .*/objects/(\w\w/)?[^/]*\) += 0$`)
	if renamed == nil {
		return errors.New("the file was renamed into objects/ before its fsync had ended")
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

	if !hasRequestAround(calls, synced.begin, dirSynced.end) {
		return errors.New("200 was sent before the file and objects/ were fsynced")
	}
	return nil
}

// hasRequestAround reports whether a request arrived before one line of the trace, and got its 200
// after another. It follows each connection, because a service may answer other requests meanwhile.
func hasRequestAround(calls []call, first, last int) bool {
	read := regexp.MustCompile(`^read\(\d+<(socket:\[\d+\])>.* = [1-9]\d*$`)
	response := regexp.MustCompile(`^(?:write|writev|sendto)\(\d+<(socket:\[\d+\])>[^"]*"HTTP/1\.1 ([2-5]\d\d) `)

	waiting := map[string]bool{} // the sockets with an unanswered request from before first
	for _, c := range calls {
		if match := read.FindStringSubmatch(c.text); match != nil && c.end < first {
			waiting[match[1]] = true
		}

		if match := response.FindStringSubmatch(c.text); match != nil {
			socket := match[1]
			status := match[2]
			if waiting[socket] && status == "200" && c.begin > last {
				return true
			}
			delete(waiting, socket)
		}
	}
	return false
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
