package browser

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/docpath"
)

// TestLessonStart checks that the page marks a lesson's start command as done only if the store has its settings.
// Otherwise the reader must be warned before each command, because some would wait for ever.
func TestLessonStart(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)
	t.Setenv("ORPHAN_AGE", "10s") // as in the lesson. KEEP_VERSIONS differs, and SCAN_INTERVAL is not set.
	p := s.open(t, s.start(t, filepath.Join(repository, "v8")))

	start := commandWith("startup.sh")
	require.False(t, eval[bool](p, `%s.querySelector(".ok") !== null`, start), "it is marked as done")
	require.Equal(t, []string{"KEEP_VERSIONS=1", "KEEP_VERSIONS=20", "SCAN_INTERVAL=10s"},
		eval[[]string](p, `[...%s.querySelectorAll(".notice code")].map((code) => code.textContent)`, start))
	require.Contains(t, eval[string](p, `%s.textContent`, start), "Press Ctrl-C")

	warning := commandWith("shards dogs) = 0") + ".previousElementSibling.previousElementSibling"
	require.Contains(t, eval[string](p, `%s.textContent`, warning), "never end")
	require.Equal(t, eval[string](p, `"#" + %s.id`, start), eval[string](p, `%s.querySelector("a").hash`, warning))

	p.follow("zh")
	require.Contains(t, eval[string](p, `%s.textContent`, start), "现在没有设置")
}

// strayLesson has the commands with which lessons leave the checkout and return, and one that never ends.
const strayLesson = "# Lesson\n\n```console\n" + `$ mkdir -p /tmp/gostore1/play && cd /tmp/gostore1/play
$ echo bytes > photo
$ color=red
$ echo ${color:-none}
red
$ echo waiting; sleep 1000
$ cd "$OLDPWD"
` + "```\n\n```sh\nls tools/learn/main.go\n```\n"

// TestLessonShell clicks commands twice, out of order and after a stop. No file may land in the checkout, and the last
// command, which stands for that of the labs, must run in the checkout's root.
func TestLessonShell(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)
	root := checkout(t)
	require.NoError(t, os.WriteFile(filepath.Join(root, docpath.Lesson("v1")), []byte(strayLesson), 0o600))
	dir := t.TempDir()
	url := s.startAt(t, filepath.Join(root, "v1"), dir, reserve(t))

	const enter, write, set, show, hang, leave, labs = "0", "1", "2", "3", "4", "5", "6"
	play := filepath.Join(dir, "play")
	before := filesIn(t, root)
	requirePhotoInPlay := func(t *testing.T) {
		require.Equal(t, before, filesIn(t, root))
		require.NoError(t, os.Remove(filepath.Join(play, "photo")))
	}

	t.Run("skipped cd", func(t *testing.T) {
		p := s.open(t, url)
		require.Contains(t, p.ends(write, "failed"), "its directory does not exist")
		require.Equal(t, before, filesIn(t, root))
	})

	t.Run("second click", func(t *testing.T) {
		p := s.open(t, url)
		for _, number := range []string{enter, enter, leave, labs, leave, labs, write} {
			p.ends(number, "same")
		}
		requirePhotoInPlay(t)
	})

	t.Run("stop", func(t *testing.T) {
		p := s.open(t, url)
		p.ends(enter, "same")
		p.click(runButton(hang))
		p.sees(commandAt(hang)+`[data-result="running"] pre`, "waiting")
		require.Contains(t, p.ends(hang, "failed"), "Stopped")

		p.ends(write, "same")
		requirePhotoInPlay(t)
		p.ends(labs, "same")
	})

	t.Run("directories are shown", func(t *testing.T) {
		p := s.open(t, url)
		shown := eval[[]string](p, `[...document.querySelectorAll(".directory")].map((line) =>
			line.nextElementSibling.querySelector("button").dataset.command + line.querySelector("code").textContent)`)
		require.Equal(t, []string{enter + root, write + play, labs + root}, shown)
	})

	t.Run("start over", func(t *testing.T) {
		other := s.open(t, url)
		p := s.open(t, url)
		for _, number := range []string{enter, set, show} {
			p.ends(number, "same")
		}
		other.click(runButton(hang))
		other.sees(commandAt(hang)+`[data-result="running"] pre`, "waiting")

		p.click("#start-over")
		p.sees("#start-over-result", "new shell")
		require.Zero(t, eval[int](p, `document.querySelectorAll(".command[data-result]").length`))
		other.sees(commandAt(hang)+" pre", "Stopped")
		require.Contains(t, p.ends(show, "differs"), "none")
	})
}

// TestLessonAnchors checks that links lead to their sections, and that the page keeps its token.
func TestLessonAnchors(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)
	url := s.start(t, filepath.Join(repository, "v1"))

	// follow opens a page of the course in a new tab, and clicks an element there.
	follow := func(t *testing.T, query string, link chromedp.CSS) *tab {
		p := s.open(t, url)
		p.do(chromedp.Navigate(eval[string](p, `location.origin + "/?" + %q`, query)))
		p.click(link)
		return p
	}

	t.Run("other page", func(t *testing.T) {
		p := follow(t, "lang=en&page=lesson3.html", `#lesson a[href*="page=operations.html"]`)
		p.landsOn("Growing the metadata")
	})

	t.Run("other page in Chinese", func(t *testing.T) {
		p := follow(t, "lang=zh&page=lesson1.html", `#lesson a[href*="page=README.html"]`)
		p.landsOn("在哪里输入什么")
	})

	t.Run("same page", func(t *testing.T) {
		p := follow(t, "lang=en&page=operations.html", `#lesson a[href="#section-alerts"]`)
		p.landsOn("Alerts")
	})

	t.Run("other language", func(t *testing.T) {
		p := s.open(t, url)
		eval[bool](p, `!%s.scrollIntoView()`, headingWith("Run it"))
		p.follow("zh")
		p.landsOn("跑起来")
	})
}

// landsOn waits until the address names a heading of the lesson, and checks that the reader sees it.
func (p *tab) landsOn(heading string) {
	p.t.Helper()
	target := fmt.Sprintf(`document.readyState === "complete" &&
		document.querySelector(":target")?.closest("h2, h3")?.textContent === %q`, heading)
	require.Eventually(p.t, func() bool { // a check during the page load fails
		yes, err := chromedp.Run(p.ctx, chromedp.Evaluate[bool](target))
		return err == nil && yes
	}, timeout, 20*time.Millisecond, heading)

	require.True(p.t, p.isInView("#"+eval[string](p, `%s.id`, headingWith(heading))))
	require.True(p.t, eval[bool](p, `document.getElementById("readonly").hidden`), "the token is lost")
}

// ends clicks the button of a command, checks how the command ends, and returns the text below it.
func (p *tab) ends(number, result string) string {
	p.t.Helper()
	p.click(runButton(number))
	command := fmt.Sprintf(`document.querySelector(%q)`, commandAt(number))
	p.waits(fmt.Sprintf(`%s.dataset.result !== "running"`, command))

	text := eval[string](p, `%s.querySelector("pre").textContent`, command)
	require.Equal(p.t, result, eval[string](p, `%s.dataset.result`, command), "command %s: %s", number, text)
	return text
}

func runButton(number string) chromedp.CSS {
	return chromedp.CSS(fmt.Sprintf(`[data-command=%q]`, number))
}

// commandAt returns the selector of the command with a number.
func commandAt(number string) string { return fmt.Sprintf(`.command:has(%s)`, runButton(number)) }

// commandWith returns JavaScript for the first command that contains a text.
func commandWith(text string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(".command")].find((command) =>
		command.querySelector("code").textContent.includes(%q))`, text)
}

// headingWith returns JavaScript for a heading of the lesson.
func headingWith(text string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("#lesson :is(h2, h3)")].find((h) => h.textContent === %q)`, text)
}

// filesIn returns the paths of everything below dir.
func filesIn(t *testing.T, dir string) []string {
	t.Helper()
	var paths []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	})
	require.NoError(t, err)
	return paths
}
