package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// journaled waits until the journal has everything that was stored so far.
func (p *tab) journaled() {
	p.t.Helper()
	p.waits(fmt.Sprintf(`Date.parse(document.querySelector("#journal").dataset.complete) > %d`, time.Now().UnixMilli()))
}

// reads gets an object with its button.
func (p *tab) reads(name string) {
	p.t.Helper()
	p.waits(shows("apiservice-1", "alive") + " && " + shows("apiservice-2", "alive"))
	require.Contains(p.t, p.get(name), verified)
}

// TestRecovery loses the metadata of one store in every way that a reader can. Each subtest is a run of startup.sh,
// and needs the ones before it.
func TestRecovery(t *testing.T) {
	ci.Only(t)
	s, dir := newSetup(t), t.TempDir()
	open := func(t *testing.T) *tab { return s.open(t, s.startAt(t, "../../v12", dir, reserve(t))) }
	script := func(t *testing.T, name string, args ...string) string {
		out, err := exec.CommandContext(t.Context(), filepath.Join(dir, name), args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	require.True(t, t.Run("Buttons", func(t *testing.T) { recoverWithButtons(open(t)) }))
	require.True(t, t.Run("Scripts", func(t *testing.T) {
		p := open(t) // ES_INDEX is an alias now
		p.put("second", 1000)
		p.journaled()
		require.Equal(t, "{\"acknowledged\":true}\n{\"acknowledged\":true}\n", script(t, "delete-metadata"))
		p.sees("#journal-state", "The metadata is lost")
		script(t, "gostore-admin", "recover")
		p.reads("second")
	}))
	require.NoFileExists(t, filepath.Join(dir, "delete-metadata"), "it could hit another store")
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "stack")))
	t.Run("LostWhileStopped", func(t *testing.T) {
		p := open(t)
		p.sees("#journal-state", "The metadata is lost")
		script(t, "gostore-admin", "recover")
		p.reads("photo")
		p.journaled()
	})
}

func recoverWithButtons(p *tab) {
	p.put("photo", 100_000)
	p.journaled()
	p.click("#accident")
	p.sees("#journal-result", "-X DELETE")
	p.sees("#journal-state", "The metadata is lost")
	p.sees("#objects-note", "no name")
	require.Empty(p.t, p.text("#object-list"))
	p.fill("late", "text", "refused")
	p.sees("#put-result", "503")
	p.follow("zh") // the page loads without metadata
	p.sees("#journal-state", "元数据已丢失")
	p.follow("en")
	p.click("#recover")
	p.sees("#journal-result", "admin recover")
	require.True(p.t, get(p, chromedp.Evaluate[bool](`document.querySelector("#journal-result").dataset.result === "done"`)),
		p.text("#journal-result"))
	p.reads("photo")
	p.journaled()
	p.sees("#journal-state", "can be rebuilt")
}
