package server

import (
	"bufio"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gostore/tools/ci"
)

func (s *store) requireNoSecretIn(text string) {
	s.t.Helper()
	require.NotContains(s.t, text, s.secret())
	require.NotContains(s.t, text, strings.TrimSpace(readFile(s.t, s.path("key"))))
}

// TestSecretOnTerminal requires the lines for a client there, and the secret in no other file than credentials.
func TestSecretOnTerminal(t *testing.T) {
	slow(t)
	screen, terminal := openTerminal(t)
	s := newStore(t)
	s.launch(terminal)

	require.NoError(t, screen.SetReadDeadline(time.Now().Add(timeout)))
	lines := bufio.NewReader(screen)
	var exports string
	for !strings.Contains(exports, "AWS_ENDPOINT_URL") {
		line, err := lines.ReadString('\n')
		require.NoError(t, err)
		if strings.HasPrefix(line, "export ") {
			exports += strings.ReplaceAll(line, "\r", "")
		}
	}
	require.Equal(t, readFile(t, s.path("credentials")), exports)

	s.client().fill()
	s.stop()
	s.requireNoSecretIn(s.log())

	secret := s.secret()
	s.walk(func(path string, info fs.FileInfo) {
		if info.Mode().IsRegular() && path != s.path("credentials") {
			require.False(t, strings.Contains(readFile(t, path), secret), "%s has the secret", path)
		}
	})
}

// openTerminal returns both ends of a pseudoterminal.
func openTerminal(t *testing.T) (screen, terminal *os.File) {
	descriptor, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	require.NoError(t, err)
	screen = os.NewFile(uintptr(descriptor), "screen")
	t.Cleanup(func() { require.NoError(t, screen.Close()) })

	require.NoError(t, unix.IoctlSetPointerInt(descriptor, unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(descriptor, unix.TIOCGPTN)
	require.NoError(t, err)

	terminal, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, terminal.Close()) })
	return screen, terminal
}

// walk visits the directory of a stopped store, and all that is in it.
func (s *store) walk(visit func(path string, info fs.FileInfo)) {
	err := filepath.Walk(s.dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			visit(path, info)
		}
		return err
	})
	require.NoError(s.t, err)
}

func owner() *syscall.Credential    { return &syscall.Credential{Uid: 60001, Gid: 60001} }
func stranger() *syscall.Credential { return &syscall.Credential{Uid: 60002, Gid: 60001} } // in his group

// newOwnedStore returns a store in an empty directory of another user, which everybody can enter.
func newOwnedStore(t *testing.T) *store {
	if os.Geteuid() != 0 {
		ci.Missing(t, "not tested: only root can run programs as other users")
	}
	s := newStore(t)
	s.user = owner()

	require.NoError(t, os.Mkdir(s.dir, 0o777))
	require.NoError(t, os.Chown(s.dir, int(s.user.Uid), int(s.user.Gid)))
	parent := filepath.Dir(s.dir)
	for _, dir := range []string{s.dir, parent, filepath.Dir(parent)} {
		require.NoError(t, os.Chmod(dir, 0o777))
	}
	return s
}

// TestOnlyTheOwner fails if another user can read the directory, or may connect to a socket.
func TestOnlyTheOwner(t *testing.T) {
	slow(t)
	s := newOwnedStore(t)
	s.startFilled()

	may := func(user *syscall.Credential, access, path string) bool {
		cmd := exec.Command("test", access, path)
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
		return cmd.Run() == nil
	}

	for _, name := range []string{".", "key", "credentials", "index/index.db", "disks/1/objects"} {
		require.True(t, may(owner(), "-r", s.path(name)), name)
		require.False(t, may(stranger(), "-r", s.path(name)), name)
	}

	sockets, err := filepath.Glob(s.path("run/*"))
	require.NoError(t, err)
	require.Len(t, sockets, 10)
	for _, path := range sockets { // connecting needs the right to write
		require.True(t, may(owner(), "-w", path), path)
		require.False(t, may(stranger(), "-w", path), path)
	}

	s.admin("account")
	s.user = stranger()
	output, code := s.tryAdmin("account")
	require.Equal(t, 1, code)
	require.Contains(t, output, "only its owner and root")
	require.Contains(t, s.refusal(), "only its owner and root")
}

// TestRootLeavesNoFiles fails if the owner could not start his store after root has worked on it.
func TestRootLeavesNoFiles(t *testing.T) {
	slow(t)
	s := newOwnedStore(t)
	s.user = nil
	c := s.startFilled()
	s.admin("account", "set", "alice", bucket)
	s.stop()

	require.NoError(t, os.RemoveAll(s.path("index")))
	s.admin("recover")
	s.admin("account", "set", "bob", bucket)
	s.walk(func(path string, info fs.FileInfo) {
		require.Equal(t, owner().Uid, info.Sys().(*syscall.Stat_t).Uid, path)
	})

	s.user = owner()
	s.start()
	c.requireFilled()
}

// TestLostKey damages the key in several ways. At last it takes the manual's way out.
func TestLostKey(t *testing.T) {
	slow(t)
	s := newStore(t)
	c := s.startFilled()
	s.stop()
	key := readFile(t, s.path("key"))

	otherDigit := "0"
	if key[0] == '0' {
		otherDigit = "1"
	}
	for _, damaged := range []string{"", key[:40], "x" + key[1:], otherDigit + key[1:]} {
		writeFile(t, s.path("key"), damaged)
		refusal := s.refusal()
		require.Contains(t, refusal, "key is missing or damaged")
		require.Contains(t, refusal, s.path("key"))
		require.NotContains(t, refusal, key[1:40])
		require.Equal(t, damaged, readFile(t, s.path("key")))
	}

	writeFile(t, s.path("key"), key)
	s.start()
	c.requireFilled()
	s.stop()

	require.NoError(t, os.Remove(s.path("key")))
	require.Contains(t, s.refusal(), "key is missing or damaged")
	_, code := s.tryAdmin("account", "reset")
	require.Equal(t, 1, code)
	require.NoFileExists(t, s.path("key"))

	writeFile(t, s.path("key"), otherKey+"\n")
	s.admin("account", "reset")
	output, code := s.run(s.secret(), nil, "admin", s.dir, "account", "set", "--secret-stdin", "admin", "*:admin")
	require.Zero(t, code, output)
	s.start()
	c.requireFilled()
}
