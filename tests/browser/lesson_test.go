package browser

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
)

// TestLesson runs the lesson of chapter 5 by clicking on its commands, from the first to the last. Each prints what
// the page promises, and the picture shows what it did. Repairs that the reader has caused with buttons, and a second
// click on a cd, must change nothing.
func TestLesson(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)
	root := checkout(t) // the last command makes the reader's own copy of the chapter there
	p := s.open(t, s.start(t, filepath.Join(root, "v5")))
	commands := get(p, chromedp.Evaluate[[]string](
		`[...document.querySelectorAll("[data-command]")].map((button) => button.dataset.command)`))
	require.NotEmpty(t, commands)
	p.sees(".command .ok", "done")
	require.Equal(t, "^C", eval[string](p, `[...document.querySelectorAll(".command > code")].at(-1).textContent`),
		"the labs need the page, so Ctrl-C must come after them")
	for _, number := range commands {
		p.runs(number)
		switch typed := p.text(chromedp.CSS(fmt.Sprintf(`.command:has([data-command=%q]) code`, number))); {
		case strings.HasPrefix(typed, "curl -fsS -T photo"):
			p.sees("#object-list", "photo")
			p.sees("#story-request", "PUT /objects/photo")
		case strings.HasPrefix(typed, "cd /"):
			p.runs(number)
		case strings.HasPrefix(typed, "hash="):
			p.click(`[data-key="choose photo"]`)
			p.corruptAndRepair("photo", 1)
			p.corruptAndRepair("photo", 2)
		case strings.HasPrefix(typed, "kill -9 "):
			p.waits(shows("dataservice-1", "dead") + " && " + shows("dataservice-2", "dead"))
		}
	}
	p.sees("#labs", "0 of 7")
}

// corruptAndRepair corrupts a shard of an object with its button, clicks "get", and waits for the repair.
func (p *tab) corruptAndRepair(name string, shard int) {
	p.t.Helper()
	const repairs = `Number(document.getElementById("repairs").textContent)`
	before := eval[int](p, repairs)

	row := fmt.Sprintf(`#piece-list tr[data-shard="%d"]`, shard)
	p.click(chromedp.CSS(row + ` [data-key^="dd "]`))
	p.sees(row+" + .below", "✓")
	require.Contains(p.t, p.get(name), verified)
	p.waits(fmt.Sprintf("%s > %d", repairs, before))
}

// runs clicks the button of a command, and waits until it has printed what the page promises.
func (p *tab) runs(number string) {
	p.t.Helper()
	p.click(chromedp.CSS(fmt.Sprintf(`[data-command=%q]`, number)))
	command := fmt.Sprintf(`document.querySelector('.command:has([data-command=%q])')`, number)
	p.waits(fmt.Sprintf(`!["running", undefined].includes(%s.dataset.result)`, command))
	require.Equal(p.t, "same", get(p, chromedp.Evaluate[string](command+`.dataset.result`)), "%s",
		get(p, chromedp.Evaluate[string](command+`.textContent`)))
	printed := eval[string](p, `%s.querySelector("pre").textContent`, command)
	require.Contains(p.t, p.text("#told"), printed, "screen readers must get the output")
}

// checkout returns a copy of the repository.
func checkout(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	files, err := step.List(t.Context(), repository)
	require.NoError(t, err)
	for _, file := range files {
		content, err := os.ReadFile(filepath.Join(repository, file))
		if errors.Is(err, syscall.EISDIR) {
			continue // a symbolic link
		}
		require.NoError(t, err)
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(root, file)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, file), content, 0o755))
	}
	return root
}
