package budget

import (
	"runtime/debug"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestDefaultLimit(t *testing.T) {
	type files map[string]string
	tests := []struct {
		name    string
		wantMiB int64
		files   files
	}{
		{"not Linux", 1024, nil},
		{"large machine", 1024, files{"proc/meminfo": "MemTotal:   16777216 kB\nMemFree: 1 kB\n"}},
		{"small machine", 512, files{"proc/meminfo": "MemTotal:    1048576 kB\nMemFree: 1 kB\n"}},
		{"container", 256, files{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n"}},
		{"tiny container", 64, files{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "100000000\n"}},
		{"slice of systemd", 256, files{
			"proc/self/cgroup":                           "0::/a.slice/b.service\n",
			"sys/fs/cgroup/a.slice/memory.high":          "536870912\n",
			"sys/fs/cgroup/a.slice/b.service/memory.max": "max\n",
		}},
		{"container with cgroup v1", 256, files{
			"proc/self/cgroup":                           "5:cpu,cpuacct:/\n4:memory:/docker/abc\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "536870912\n",
		}},
	}

	for _, test := range tests {
		root := fstest.MapFS{}
		for name, text := range test.files {
			root[name] = &fstest.MapFile{Data: []byte(text)}
		}
		require.Equal(t, test.wantMiB*mib, defaultLimit(root), test.name)
	}
}

func TestUnusableLimits(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)

	for setting, parsed := range map[string]int64{"off": unlimited, "56MiB": 56 * mib} {
		debug.SetMemoryLimit(parsed) // as Go does at the start
		_, err := ApplyLimit(setting)
		require.ErrorContains(t, err, "GOMEMLIMIT="+setting)
	}
}
