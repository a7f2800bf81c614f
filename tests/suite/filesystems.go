package suite

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// SharedFolderFactor is how many blocks a bind mount of Docker Desktop prefers to write at a time.
const SharedFolderFactor = 256

// noFsyncOfDirectories starts a service on a file system like some shared folders of virtual machines. It must exit and
// name the cause, instead of running with a disk that "has failed".
func noFsyncOfDirectories(t *testing.T, s *Store) {
	s = s.Quiet(t)
	p := s.storageProcesses()[0]
	s.Put(t, NewName(), NewBody(100))
	require.NoError(t, p.Stop())

	objects := filepath.Join(p.Root, "objects")
	for _, errno := range []string{"EINVAL", "EOPNOTSUPP"} {
		s.useStrace(t, p, "-P", objects, "-e", "trace=fsync", "-e", "inject=fsync:error="+errno)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		output, err := p.Cmd(ctx).CombinedOutput()
		cancel()
		require.Error(t, err)
		require.Contains(t, string(output), "its file system cannot fsync a directory", errno)
	}
}

// sharedFolderHasTrueSize checks that a service counts the free space of a shared folder in blocks, as df does.
func sharedFolderHasTrueSize(t *testing.T, s *Store) {
	s = s.OnSmallDisks(t)
	p := s.storageProcesses()[0]
	require.NoError(t, p.Stop())
	s.UseSharedFolder(t, p)
	require.NoError(t, p.Start())
	AwaitHealthy(t, p)

	const kept = 2 << 20 // what a service leaves free, and what it may write meanwhile
	values := s.countsOf(t, []*cluster.Process{p})
	require.InDelta(t, FreeBytes(t, p.Root), values["gostore_disk_free_bytes"], kept)
}

// UseSharedFolder makes the disk of a stopped process look like a bind mount of Docker Desktop or Colima.
func (s *Store) UseSharedFolder(t *testing.T, p *cluster.Process) {
	t.Helper()
	const (
		fuseMagic = 0x65735546
		blockSize = 4096
	)

	// A struct statfs begins with f_type and f_bsize.
	start := binary.NativeEndian.AppendUint64(nil, fuseMagic)
	start = binary.NativeEndian.AppendUint64(start, SharedFolderFactor*blockSize)
	s.useStrace(t, p, "-e", "trace=statfs", "-e", fmt.Sprintf("inject=statfs:poke_exit=@arg2=%x", start))
}

// useStrace makes a stopped process run under strace from its next start on. It keeps its process ID.
func (s *Store) useStrace(t *testing.T, p *cluster.Process, options ...string) {
	t.Helper()
	if output, err := exec.Command("strace", "-o", os.DevNull, "true").CombinedOutput(); err != nil {
		s.Missing(t, fmt.Sprintf("strace must be installed, and allowed to ptrace: %v %s", err, output))
	}

	program := p.Cmd(t.Context()).Path
	words := []string{"exec strace --daemonize --follow-forks --seccomp-bpf -o", os.DevNull}
	for _, word := range append(options, program) {
		words = append(words, cluster.Quote(word))
	}
	script := "#!/bin/sh\n" + strings.Join(words, " ") + "\n"

	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, filepath.Base(program)), []byte(script), 0o700))
	p.UsePrograms(dir)
}
