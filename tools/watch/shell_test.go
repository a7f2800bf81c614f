package watch

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// TestWorkdir checks that a cd is found wherever lessons have one, also if the store's directory needs quotes.
func TestWorkdir(t *testing.T) {
	odd := cluster.Quote("/my store; it's && here") + "/play"
	for line, want := range map[string]string{
		"cd /tmp/a": "/tmp/a",
		"mkdir -p /tmp/a && cd /tmp/a && touch b": "/tmp/a",
		`cd /tmp/a; set +C; cd "$OLDPWD"`:         "/root",
		"cd " + odd + " && ls":                    odd,
		"echo abcd /tmp/a":                        "/root",
	} {
		w := workdir{current: "/root"}
		w.follow(line)
		require.Equal(t, want, w.current, line)
	}
}

// TestLessonsChangeDirectoriesPlainly checks that workdir understands every cd of every lesson, and that each lesson
// returns to the root for its labs. Otherwise the page would run commands elsewhere than a terminal does.
func TestLessonsChangeDirectoriesPlainly(t *testing.T) {
	chapters, err := filepath.Glob("../../v[0-9]*")
	require.NoError(t, err)
	require.NotEmpty(t, chapters)
	for _, chapter := range chapters {
		p := withoutStore(t, chapter, &cluster.Process{})
		l, err := p.lesson("en", lessonOf(chapter))
		require.NoError(t, err)
		require.Equal(t, p.root, l.workdir.current, chapter)

		for _, c := range l.commands {
			w := workdir{previous: "/before"}
			w.follow(c.Command)
			if !strings.HasPrefix(w.current, "/") {
				require.NotRegexp(t, `\b(cd|pushd|popd)\b`, c.Command, chapter)
			}
		}
	}
}

// TestLacks checks what the page reports as missing from a store. A setting that startup.sh has added counts too.
func TestLacks(t *testing.T) {
	t.Setenv("KEEP_VERSIONS", "1")
	t.Setenv("ORPHAN_AGE", "10s")
	store := func(data, api int, env ...string) *cluster.Cluster {
		c := &cluster.Cluster{Data: make([]*cluster.Process, data), API: make([]*cluster.Process, api)}
		c.API[0] = &cluster.Process{Env: env}
		return c
	}
	const start = "KEEP_VERSIONS=1 ORPHAN_AGE=10s ./v8/script/startup.sh -d /tmp/a=b"

	require.Empty(t, lacks(store(6, 2), start))
	require.Empty(t, lacks(store(7, 2), start), "the store has grown")
	require.Empty(t, lacks(store(0, 1), start), "chapter 1")
	require.Equal(t, []mismatch{{"ORPHAN_AGE=10s", "ORPHAN_AGE=20s"}}, lacks(store(6, 2, "ORPHAN_AGE=20s"), start))
	require.Equal(t, []mismatch{{"KEEP=1", ""}}, lacks(store(6, 2), "KEEP=1 "+start))
	require.Equal(t, []mismatch{{"-n 6", "-n 4"}, {"-a 2", "-a 1"}}, lacks(store(4, 1), start))
}
