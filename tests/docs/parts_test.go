package docs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/console"
)

const sample = "# Title 标题：一\n\nSee [there](other.md#a) and `code`, 1,000 of 20.\n\n" +
	"```console 1\n$ start\nready\n```\n\n## Two *words*\n\n| a | test |\n|---|---|\n| x | `One`, `Two` |\n\n" +
	"```console\n$ cat <file>\none\n\ntwo\n$ true\n```\n\n```console 1\nmore\n^C\n```\n\n```go f.go F\n```\n"

func TestParse(t *testing.T) {
	p := parse("docs/x.md", []byte(sample))
	require.Len(t, p.Sections, 3)
	require.Equal(t, map[string]bool{"title-标题一": true, "two-words": true}, p.Anchors())
	require.Equal(t, []Link{{"other.md#a", 3}}, p.Sections[1].Links)
	require.Equal(t, []string{"code"}, p.Sections[1].Spans)
	require.Equal(t, []string{"1,000", "20"}, p.Sections[1].Figures())
	table := p.Sections[2].Tables[0]
	require.Equal(t, []string{"a", "test"}, table.Head)
	require.Equal(t, []string{"One", "Two"}, table.Rows[1][1])
	require.Equal(t, []Block{{Language: "go", Of: "f.go F", Line: 30}}, p.Blocks("go"))
}

func TestSteps(t *testing.T) {
	require.Equal(t, []console.Step{
		{Terminal: "1", Line: 6, Command: "start", Want: []string{"ready"}},
		{Line: 17, Command: "cat <file>", Want: []string{"one", "", "two"}},
		{Line: 21, Command: "true"},
		{Terminal: "1", Line: 25, Want: []string{"more"}},
		{Terminal: "1", Line: 26, Command: console.Interrupt},
	}, Steps(parse("docs/x.md", []byte(sample))))
	late := strings.Replace(sample, "console 1\n$ start", "console\n$ start", 1) + "```console 1\n$ late\n```\n"
	require.Equal(t, "1", Steps(parse("docs/x.md", []byte(late)))[0].Terminal, "the store is started first")
}

func TestRewriteAndRestore(t *testing.T) {
	s := &Session{page: "docs/reference/02-scaling.md", temp: "/var/x", port: 20040}
	require.Equal(t, "./v2/script/startup.sh -watch-port 20051 -maintenance-port 20052 -s3-port 20053 -data-port 20040 "+
		"-api-port 20046 -d /var/x/gostore2",
		s.rewrite("./v2/script/startup.sh -d /tmp/gostore2"))
	require.Equal(t, "curl http://localhost:20047/objects/1234567",
		s.rewrite("curl http://localhost:12352/objects/1234567"))
	require.Equal(t, "data service localhost:12346, /tmp/gostore2/1",
		s.restore("data service localhost:20041, /var/x/gostore2/1"))
	require.Equal(t, "curl http://localhost:20054/photos", s.rewrite("curl http://localhost:9001/photos"))
	require.Equal(t, "maintenance localhost:12301, S3 on localhost:9001",
		s.restore("maintenance localhost:20052, S3 on localhost:20054"))
	require.Equal(t, "127.0.0.1:33333", s.restore("127.0.0.1:33333"), "not a port of the session")
	s.page = "docs/reference/01-objects.md"
	require.Equal(t, "./v1/script/startup.sh -watch-port 20051 -api-port 20040", s.rewrite("./v1/script/startup.sh"))
	require.Equal(t, "localhost:8888", s.restore("localhost:"+strings.TrimPrefix(s.rewrite("localhost:8888"),
		"localhost:")))
}

// TestProcessIDsAreNotPorts gives a service process IDs that are also ports in the pages.
func TestProcessIDsAreNotPorts(t *testing.T) {
	s := &Session{temp: "/var/x", port: 20040, names: console.Names{"holder": "localhost:12346"}}
	for _, pid := range []string{"8888", "9000", "12301", "12351"} {
		s.names.LearnServices("  dataservice-2  localhost:12346  pid " + pid + "  /tmp/gostore2/2\n")

		for _, service := range []string{"dataservice-2", "localhost:12346", "holder", "<holder>"} {
			command, err := s.prepare("kill <pid of " + service + ">; curl <holder> localhost:12351")
			require.NoError(t, err)
			require.Equal(t, "kill "+pid+"; curl localhost:20041 localhost:20046", command)
		}
	}
}

func TestDeclarationsAreFound(t *testing.T) {
	for name, first := range map[string]string{
		"Dir.Save": "// Save stores", "Temp": "// Temp is", "Dir.createWithoutSpaceCheck": "func (d *Dir) create",
		"errNotFile": "// errNotFile",
	} {
		lines, err := declaration("common/files/files.go", name)
		require.NoError(t, err)
		require.Contains(t, lines[0], first)
	}
	_, err := declaration("common/files/files.go", "Nothing")
	require.Error(t, err)
	require.NoError(t, contains("v5/rs/doc.go", []string{"     0      4  \"gors\""}))
	require.Error(t, contains("v5/rs/doc.go", []string{"     0      4"}), "not a whole line")
}

func TestBlocksAreReplaced(t *testing.T) {
	p := parse("docs/x.md", []byte("a\n```go x\nold\n```\nb\n```go y\n```\nc\n"))
	now := Replaced(p, p.Blocks("go"), [][]string{{"1", "2"}, {"3"}})
	require.Equal(t, "a\n```go x\n1\n2\n```\nb\n```go y\n3\n```\nc\n", string(now))
}
