package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestPictureIsLegible resizes the window, in both languages, with the lesson open and folded. Every text of the
// picture must have at least 11 pixels, every count must be whole, and nothing may overlap or leave its box.
func TestPictureIsLegible(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)

	t.Run("OneServer", func(t *testing.T) {
		p := s.open(t, s.start(t, "../../v1"))
		p.put("photo", 1_000_000)
		p.sweepLanguages(func() { p.waits(`document.querySelector("#picture .chip") !== null`) })
	})

	t.Run("Shards", func(t *testing.T) {
		dir := t.TempDir()
		p := s.open(t, s.startAt(t, "../../v5", dir, reserve(t)))
		p.put("photo", 1_000_000)
		p.waits(`document.querySelectorAll("#picture .chip").length === 6`)
		litter(t, dir)

		p.sweepLanguages(func() {
			p.waits(everyDataService(`/quarantine\/ 12 · temp\/ 12/.test(node.ariaLabel)`))
			heard := everyDataService(`/heartbeat|心跳/.test(node.ariaLabel)`)
			p.waits(heard)
			p.showLongestMark()
		})
		t.Run("StaysInPlace", func(t *testing.T) { staysInPlace(p.in(t), dir) })
		t.Run("Errors", func(t *testing.T) { errorsFit(p.in(t)) })
	})

	t.Run("WholeFiles", func(t *testing.T) {
		p := s.open(t, s.start(t, "../../v2"))
		p.put("photo", 1_000_000)
		p.sweepLanguages(func() { p.waits(`document.querySelector("#picture .chip") !== null`) })
	})

	t.Run("NineDataServices", func(t *testing.T) {
		p := s.open(t, s.start(t, "../../v12"))
		p.put("photo", 1_000_000)
		for n := 7; n <= 9; n++ {
			p.add(n)
		}
		p.sweepLanguages(func() { p.waits(`document.querySelector("#picture .chip") !== null`) })
	})
}

// everyDataService returns a JavaScript condition: the condition holds for the node of each data service.
func everyDataService(condition string) string {
	return fmt.Sprintf(`[...document.querySelectorAll('[data-name^="dataservice"]')].every((node) => %s)`, condition)
}

// litter puts twelve files into quarantine/ and temp/ of each data service.
func litter(t *testing.T, dir string) {
	t.Helper()
	for _, file := range litterFiles(dir) {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o700))
		require.NoError(t, os.WriteFile(file, nil, 0o600))
	}
}

func litterFiles(dir string) (files []string) {
	for n := 1; n <= dataServices; n++ {
		root := filepath.Join(dir, strconv.Itoa(n))
		for i := range 12 {
			name := strconv.Itoa(i)
			files = append(files, filepath.Join(root, "quarantine", name), filepath.Join(root, "temp", name))
		}
	}
	return files
}

// showLongestMark deletes a shard, gets the object, and stops the picture where it says "shard 4 read instead".
func (p *tab) showLongestMark() {
	p.t.Helper()
	p.click(`#piece-list tr[data-shard="1"] [data-key^="rm "]`)
	p.waits(`document.querySelector('#piece-list tr[data-shard="1"]').dataset.state === "missing"`)
	p.get("photo")
	p.tells(resultOf("photo"), "spare", "repair")

	p.showStep("repair")
	p.waits(`document.querySelectorAll("#picture .chip").length === 6`)
	p.waits(`document.querySelector('#picture .mark[data-kind="spare"]') !== null`)
}

// staysInPlace checks that the buttons below the picture do not move when counts and marks go away.
func staysInPlace(p *tab, dir string) {
	const height = `document.getElementById("picture").getBoundingClientRect().height`
	p.measure(390)
	before := eval[float64](p, height)

	for _, file := range litterFiles(dir) {
		require.NoError(p.t, os.Remove(file)) // without temp/ itself, the disk would count as failed
	}
	p.showStep("request")
	p.waits(everyDataService(`!node.ariaLabel.includes("temp/")`))
	require.InDelta(p.t, before, eval[float64](p, height), 1)
}

// errorsFit checks the picture with the longest word for a state. The page must show the whole reason for that state,
// for as long as it lasts.
func errorsFit(p *tab) {
	p.act("broker", "stop")
	p.waits(shows("apiservice-1", "unready"))
	p.waits(`/apiservice-1.*: the message broker cannot be reached/.test(document.getElementById("reasons").innerText)`)
	for _, width := range []int64{320, 390, 700, 1100, 1280} {
		p.measure(width)
	}

	p.act("broker", "start")
	p.waits(`document.getElementById("reasons").innerText === ""`)
}

// sweepLanguages sweeps the page in each language. prepare fills the picture.
func (p *tab) sweepLanguages(prepare func()) {
	p.t.Helper()
	for _, language := range []string{"zh", "en"} {
		p.follow(language)
		prepare()
		p.sweep()
	}
}

// sweep checks the picture at many widths, with the lesson open and folded.
func (p *tab) sweep() {
	p.t.Helper()
	script, err := os.ReadFile("testdata/picture.js")
	require.NoError(p.t, err)
	eval[chromedp.Void](p, "%s; undefined", script)

	const setOpen = `void (document.getElementById("lesson").open = %t)`
	eval[chromedp.Void](p, setOpen, false)
	p.measure(1280) // below 1100 pixels the lesson is above the picture, and takes none of its width

	eval[chromedp.Void](p, setOpen, true)
	last := p.measure(320)
	for _, width := range []int64{360, 390, 480, 560, 659, 660, 700, 800, 960, 1099, 1100, 1180, 1280, 1500, 1920} {
		next := p.measure(width)
		p.findBreakpoints(last, next)
		last = next
	}
}

// measurement is what testdata/picture.js has found in a window of some width.
type measurement struct {
	Layout string   `json:"layout"`
	Faults []string `json:"faults"`
	width  int64
}

// findBreakpoints bisects the widths between two layouts, so that both sides of each breakpoint are measured.
func (p *tab) findBreakpoints(low, high measurement) {
	p.t.Helper()
	if low.Layout == high.Layout || high.width-low.width == 1 {
		return
	}

	middle := p.measure((low.width + high.width) / 2)
	p.findBreakpoints(low, middle)
	p.findBreakpoints(middle, high)
}

// measure resizes the window. The test fails if the picture has a fault then.
func (p *tab) measure(width int64) measurement {
	p.t.Helper()
	p.do(chromedp.EmulateViewport(width, 200)) // a low window is painted faster
	p.waits(fmt.Sprintf("innerWidth === %d", width))
	eval[chromedp.Void](p, "void measure()")
	p.waits("measured !== null")

	found := eval[measurement](p, "measured")
	found.width = width
	page := eval[string](p, `document.documentElement.lang + ", lesson open: " + document.getElementById("lesson").open`)
	require.Empty(p.t, found.Faults, "at %d pixels (%s)", width, page)
	return found
}
