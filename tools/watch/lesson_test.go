package watch

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/course"
	"gostore/tools/docpath"
	"gostore/tools/locale"
)

// withoutStore returns a page that can render lessons, although nothing runs.
func withoutStore(t *testing.T, chapter string, api ...*cluster.Process) *Page {
	cfg := Config{Chapter: chapter, Logs: "/var/x/log", Cluster: &cluster.Cluster{API: api}}
	return &Page{root: "../..", course: course.New(t.Context(), "../.."), cfg: cfg}
}

// TestLessons renders each lesson in both languages, for a store whose addresses differ from those in the lesson.
func TestLessons(t *testing.T) {
	ci.Only(t)
	chapters, err := filepath.Glob("../../v[0-9]*")
	require.NoError(t, err)
	require.NotEmpty(t, chapters)
	api := []*cluster.Process{
		{Address: "localhost:20001", S3: "localhost:20003"}, {Address: "localhost:20002", S3: "localhost:20004"},
	}
	for _, chapter := range chapters {
		p := withoutStore(t, chapter, api...)
		english, err := p.lesson("en", lessonOf(chapter))
		if os.IsNotExist(err) {
			continue // a chapter without a lesson
		}
		require.NoError(t, err)
		require.NotContains(t, english.HTML, "localhost:12351")
		require.NotContains(t, english.HTML, "localhost:8888")
		require.NotContains(t, english.HTML, "localhost:9000")
		require.NotContains(t, english.HTML, "/tmp/gostore")
		chinese, err := p.lesson("zh", lessonOf(chapter))
		require.NoError(t, err)
		require.Equal(t, english.commands, chinese.commands)
		for _, c := range english.commands {
			hasButton := strings.Contains(string(english.HTML), fmt.Sprintf(`data-command="%d"`, c.Number))
			require.Equal(t, c.Terminal == "", hasButton, c.Command)
		}
	}
}

// TestLinks checks that other pages of docs/ open in place of the lesson, without buttons, and that quoted code
// leads to its step.
func TestLinks(t *testing.T) {
	p := withoutStore(t, "v5", &cluster.Process{})
	l, err := p.lesson("zh", "lesson5.html")
	require.NoError(t, err)
	require.Contains(t, l.HTML, `<a href="course/zh/step5.html#v5/rs/coder.go:Coder.Encode">`)
	require.Contains(t, l.HTML, `<a href="?lang=en&amp;page=lesson5.html">English</a>`)
	require.Contains(t, l.HTML, `<a href="?lang=zh&amp;page=v5.html">`)
	l, err = p.lesson("en", "v5.html")
	require.NoError(t, err)
	require.NotContains(t, l.HTML, "data-command")
	_, err = p.lesson("en", "../README.html")
	require.NoError(t, err)
	_, err = p.lesson("en", "../../v5/go.mod")
	require.Error(t, err, "it is not in docs/")
}

// TestPictures checks that the page serves the pictures of lessons, and that browsers may apply their inline styles.
func TestPictures(t *testing.T) {
	p := withoutStore(t, "v5", &cluster.Process{})
	for _, language := range []string{"en", "zh"} {
		l, err := p.lesson(language, "lesson5.html")
		require.NoError(t, err)
		pictures := regexp.MustCompile(`<img src="([^"]+)"`).FindAllStringSubmatch(string(l.HTML), -1)
		require.NotEmpty(t, pictures)
		for _, picture := range pictures {
			address, err := url.Parse("http://localhost:12300/?lang=" + language)
			require.NoError(t, err)
			address, err = address.Parse(picture[1])
			require.NoError(t, err)
			answer := httptest.NewRecorder()
			p.guard(p.routes()).ServeHTTP(answer, httptest.NewRequest(http.MethodGet, address.String(), nil))
			require.Equal(t, http.StatusOK, answer.Code, address)
			require.Equal(t, "image/svg+xml", answer.Header().Get("Content-Type"))
			require.Contains(t, answer.Header().Get("Content-Security-Policy"), "style-src 'unsafe-inline'")
		}
	}
}

// TestRun checks that the page runs the commands of its lesson and refuses everything else.
func TestRun(t *testing.T) {
	page, _ := openPage(t, nil)
	l, err := page.lesson("en", "lesson1.html")
	require.NoError(t, err)
	find := func(text string) string {
		for _, c := range l.commands {
			if strings.Contains(c.Command, text) {
				return fmt.Sprintf("lesson/%s/%d", l.Hash, c.Number)
			}
		}
		t.Fatalf("the lesson has no command with %q", text)
		return ""
	}
	status, body := page.send(t, find("echo 'hello, world'"))
	require.Equal(t, http.StatusOK, status, body)
	var done result
	lines := strings.Split(strings.TrimSpace(body), "\n")
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &done))
	require.True(t, done.Same, done.Printed)
	require.FileExists(t, filepath.Join(page.cfg.Cluster.API[0].Root, "objects", "greeting"))

	for _, path := range []string{
		find("startup.sh"), find("^C"), "lesson/" + strings.Repeat("0", 64) + "/0",
		"lesson/" + l.Hash + "/99", "lesson/" + l.Hash + "/-1",
	} {
		status, body := page.send(t, path)
		require.Equal(t, http.StatusConflict, status, "%s: %s", path, body)
	}
	require.NoError(t, page.Close())
}

// TestOutputAppearsWhileCommandRuns receives the first line of output while the command still waits for input.
func TestOutputAppearsWhileCommandRuns(t *testing.T) {
	page, _ := openPage(t, nil)
	page.root = t.TempDir()
	pipe := filepath.Join(page.root, "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	require.NoError(t, os.MkdirAll(filepath.Join(page.root, "docs/lessons"), 0o755))
	lesson := "```console\n$ echo first; cat pipe\nfirst\nsecond\n```\n"
	require.NoError(t, os.WriteFile(filepath.Join(page.root, "docs/lessons/01-objects.md"), []byte(lesson), 0o600))
	l, err := page.lesson("en", "lesson1.html")
	require.NoError(t, err)
	answer := page.request(t, "lesson/"+l.Hash+"/0")
	defer answer.Body.Close() // ignore the error: the whole body is read
	lines := json.NewDecoder(answer.Body)
	var running progress
	require.NoError(t, lines.Decode(&running))
	require.Equal(t, "first\n", running.More)
	require.NoError(t, os.WriteFile(pipe, []byte("second"), 0o600))
	var done result
	require.NoError(t, lines.Decode(&done))
	require.Equal(t, result{Typed: "echo first; cat pipe", Printed: "first\nsecond", Same: true}, done)
	require.NoError(t, page.Close())
}

// setLesson replaces the lesson of chapter 1 with this text, in both languages.
func (p *Page) setLesson(t *testing.T, text string) {
	t.Helper()
	for _, language := range []string{"en", "zh"} {
		file := filepath.Join(p.root, docpath.In(language, docpath.Lesson("v1")))
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
}

// runFirst runs the first command of the lesson, as its button on the page in this language does.
func (p *Page) runFirst(t *testing.T, language string) result {
	t.Helper()
	l, err := p.lesson(language, "lesson1.html")
	require.NoError(t, err)

	status, body := p.send(t, "lesson/"+l.Hash+"/0")
	require.Equal(t, http.StatusOK, status, body)

	var done result
	lines := strings.Split(strings.TrimSpace(body), "\n")
	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &done))
	require.Empty(t, done.Error)
	return done
}

// TestFailedCommandGetsNoTick checks that the exit status decides if the lesson shows no output.
func TestFailedCommandGetsNoTick(t *testing.T) {
	page, _ := openPage(t, nil)
	page.root = t.TempDir()

	for name, c := range map[string]struct {
		block  string
		failed bool
	}{
		"any output, succeeds": {"sh\necho started", false},
		"any output, fails":    {"sh\necho no space; false", true},
		"no output, succeeds":  {"console\n$ true", false},
		"no output, fails":     {"console\n$ false", true},
		"fails on purpose":     {"console\n$ echo refused; false\nrefused", false},
	} {
		page.setLesson(t, "```"+c.block+"\n```\n")
		done := page.runFirst(t, "en")
		require.Equal(t, !c.failed, done.Same, name)
		require.Equal(t, c.failed, done.Failed, name)
	}
	require.NoError(t, page.Close())
}

// TestProgramsSpeakLanguageOfPage switches the page's language between commands in the same shell.
// Our programs must follow, whatever the locale is.
func TestProgramsSpeakLanguageOfPage(t *testing.T) {
	page, _ := openPage(t, nil)
	page.root = t.TempDir()
	page.setLesson(t, "```sh\nprintenv "+locale.Variable+"\n```\n")

	for _, language := range []string{"zh", "en", "zh"} {
		printed := page.runFirst(t, language).Printed

		t.Run(language, func(t *testing.T) {
			t.Setenv(locale.Variable, strings.TrimSpace(printed))
			for _, readersLocale := range []string{"C", "zh_CN.UTF-8"} {
				t.Setenv("LC_ALL", readersLocale)
				require.Equal(t, language, locale.Language())
			}
		})
	}
	require.NoError(t, page.Close())
}

// TestStop checks that a canceled command ends together with the processes that it started, and that the next command
// gets a new shell.
func TestStop(t *testing.T) {
	page, _ := openPage(t, nil)
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	ctx, stop := context.WithCancel(t.Context())
	ended, ignore := make(chan error, 1), func(string) {}
	go func() {
		hang := command{Step: console.Step{Command: "sleep 1000 >" + pipe + " & wait"}, Dir: "."}
		_, err := page.typeIn(ctx, hang, "en", ignore)
		ended <- err
	}()
	running, err := os.Open(pipe) // returns when sleep has it open too
	require.NoError(t, err)
	defer running.Close() // ignore the error: ReadAll reads everything
	stop()
	_, err = io.ReadAll(running) // returns when sleep has ended
	require.NoError(t, err)
	require.ErrorIs(t, <-ended, context.Canceled)
	again := command{Step: console.Step{Command: "echo again", Want: []string{"again"}}, Dir: "."}
	done, err := page.typeIn(t.Context(), again, "en", ignore)
	require.NoError(t, err)
	require.True(t, done.Same, done.Printed)
	require.NoError(t, page.Close())
}

// TestLabs checks that the reader's progress is sent once, and again after it has changed.
func TestLabs(t *testing.T) {
	p, sent := &Page{root: t.TempDir(), cfg: Config{Chapter: "v5"}}, labs(nil)
	require.Nil(t, sent.changed(p), "not started")
	file := filepath.Join(p.root, "mine/v5/.learn/state.json")
	require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
	for _, state := range []string{`{"Green":1}`, `{"Green":2}`} {
		require.NoError(t, os.WriteFile(file, []byte(state[:5]), 0o600))
		require.Nil(t, sent.changed(p), "it is being written")
		require.NoError(t, os.WriteFile(file, []byte(state), 0o600))
		require.JSONEq(t, state, string(sent.changed(p)))
		require.Nil(t, sent.changed(p))
	}
}
