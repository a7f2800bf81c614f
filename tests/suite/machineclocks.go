package suite

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
	"gostore/tools/programs"
)

// Go reads the time without the C library, so faketime has no effect on it. Instead, the programs are built with a
// changed package time. It adds the seconds in the file TEST_CLOCK to the wall clock, and leaves the monotonic clock
// alone, as "date --set" does.
const (
	readsClocks = "sec, nsec, mono := runtimeNow()\n"
	addsOffset  = readsClocks + "\tif testOffset != nil {\n\t\tsec += *testOffset\n\t}\n"
	mapsOffset  = `package time

import (
	"syscall"
	"unsafe"
)

var testOffset = mapTestOffset()

func mapTestOffset() *int64 {
	path, ok := syscall.Getenv("TEST_CLOCK")
	if !ok {
		return nil
	}
	fd, err := syscall.Open(path, syscall.O_RDONLY, 0)
	if err != nil {
		panic(err)
	}
	shared, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return (*int64)(unsafe.Pointer(&shared[0]))
}
`
)

// MachineClock is the wall clock of the processes that have its Setting.
type MachineClock struct {
	Setting string // NAME=VALUE
	file    *os.File
}

// NewMachineClock returns a clock that is right. It works in a store from WithMachineClocks.
func NewMachineClock(t *testing.T) *MachineClock {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "clock"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })

	c := &MachineClock{Setting: "TEST_CLOCK=" + file.Name(), file: file}
	c.Set(t, 0)
	return c
}

// Set makes the clock jump, so that it is ahead of the real time by offset.
func (c *MachineClock) Set(t *testing.T, offset time.Duration) {
	t.Helper()
	seconds := binary.NativeEndian.AppendUint64(nil, uint64(offset/time.Second))
	_, err := c.file.WriteAt(seconds, 0)
	require.NoError(t, err)
}

// WithMachineClocks is like Another, with programs that obey a MachineClock. With an empty build cache, it takes a
// minute or two to compile them.
func (s *Store) WithMachineClocks(t *testing.T, change func(cfg *cluster.Config)) *Store {
	t.Helper()
	dir := t.TempDir()
	chapter := workingDir(t)
	name := filepath.Base(chapter) + "-clocks"
	overlay := "-overlay=" + writeTimeOverlay(t)
	require.NoError(t, programs.Build(t.Context(), chapter, name, dir, programs.NoDebugInfo, overlay, "./..."))

	return s.Another(t, func(cfg *cluster.Config) {
		cfg.Programs = dir
		cfg.TLS = nil // the certificates would expire
		change(cfg)
	})
}

// writeTimeOverlay returns the file for "go build -overlay" that changes package time.
func writeTimeOverlay(t *testing.T) string {
	goroot, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	require.NoError(t, err)
	if strings.Contains(string(goroot), "golang.org/toolchain@") {
		t.Skip("go build -overlay cannot change a toolchain that go has downloaded itself")
	}
	packageDir := filepath.Join(strings.TrimSpace(string(goroot)), "src", "time")

	original, err := os.ReadFile(filepath.Join(packageDir, "time.go"))
	require.NoError(t, err)
	require.Contains(t, string(original), readsClocks, "time.Now has changed in this release of Go")

	sources := map[string]string{
		"time.go":       strings.Replace(string(original), readsClocks, addsOffset, 1),
		"testoffset.go": mapsOffset,
	}

	dir := t.TempDir()
	replacements := map[string]string{}
	for name, source := range sources {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(source), 0o644))
		replacements[filepath.Join(packageDir, name)] = path
	}

	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	require.NoError(t, err)
	path := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(path, overlay, 0o644))
	return path
}
