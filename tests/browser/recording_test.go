package browser

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/gif"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// forgotten is how long it takes until API services no longer wait for a dead data service.
const forgotten = 6 * time.Second

// TestRecording records docs/pictures/watch.gif, if requested: two data services are killed, and the object can still
// be read. Then a shard is corrupted, and the next read repairs it.
func TestRecording(t *testing.T) {
	if !updating() {
		t.Skip("go test ./tests/browser -run 'TestRecording$' -update records docs/pictures/watch.gif")
	}
	s := newSetup(t)
	p := s.open(t, s.start(t, "../../v5"))
	p.do(chromedp.Evaluate[chromedp.Void](`void document.getElementById("lesson")?.removeAttribute("open")`))
	shard := func(state string) string {
		return fmt.Sprintf(`document.querySelector('#piece-list tr[data-shard="1"]')?.dataset.state === %q`, state)
	}
	film := gif.GIF{}
	record := func() {
		const pause = 200 // hundredths of a second
		film.Image = append(film.Image, reduce(t, get(p, chromedp.CaptureScreenshot())))
		film.Delay = append(film.Delay, pause)
	}
	read := func(name string, steps ...string) {
		require.Contains(t, p.get(name), verified)
		p.tells(resultOf(name), steps...)
		for _, kind := range steps {
			p.showStep(kind)
			record()
		}
	}

	p.do(chromedp.EmulateViewport(1280, 1200))
	p.put("photo", 1_000_000)
	p.waits(shard("intact"))
	p.tells("#put-result", "commit")
	p.showStep("commit")
	record()
	p.act("dataservice-1", "kill")
	p.act("dataservice-2", "kill")
	p.waits(shows("dataservice-1", "dead") + " && " + shows("dataservice-2", "dead"))
	record()
	time.Sleep(forgotten)
	read("photo", "response")
	startTwo(p)
	p.put("note", 100_000)
	p.waits(shard("intact"))
	p.click(`#piece-list tr[data-shard="1"] [data-key^="dd "]`)
	p.waits(shard("corrupt"))
	record()
	read("note", "corrupt", "spare", "repair")

	save(t, &film, "watch.gif")
}

// TestRecordingOfGrowth records docs/pictures/grow.gif, if requested: a store grows from six data services to nine.
func TestRecordingOfGrowth(t *testing.T) {
	if !updating() {
		t.Skip("go test ./tests/browser -run TestRecordingOfGrowth -update records docs/pictures/grow.gif")
	}
	t.Setenv("ORPHAN_AGE", "8s")
	t.Setenv("MOVE_RATE", "1300000")
	s := newSetup(t)
	p := s.open(t, s.start(t, "../../v11"))
	p.do(chromedp.Evaluate[chromedp.Void](`void document.getElementById("lesson")?.removeAttribute("open")`))
	p.do(chromedp.EmulateViewport(1180, 1040))
	film := gif.GIF{}
	record := func(pause int) { // hundredths of a second
		film.Image = append(film.Image, reduce(t, get(p, chromedp.CaptureScreenshot())))
		film.Delay = append(film.Delay, pause)
	}
	p.putSixty()
	p.sees("#story-request", "sample-60")
	p.click(`[data-key="choose sample-1"]`) // takes that request off the picture
	time.Sleep(10 * time.Second)            // until the shards are older than ORPHAN_AGE
	record(200)
	for n := 7; n <= 9; n++ {
		p.click("#add")
	}
	p.waits(shows("dataservice-9", "alive"))
	for !strings.Contains(p.text("#moves"), "✓") || len(film.Image) < 4 {
		record(80)
		time.Sleep(2 * time.Second)
	}
	time.Sleep(3 * time.Second)
	record(400)
	save(t, &film, "grow.gif")
}

func save(t *testing.T, film *gif.GIF, name string) {
	t.Helper()
	file, err := os.Create(filepath.Join(repository, "docs/pictures", name))
	require.NoError(t, err)
	require.NoError(t, gif.EncodeAll(file, film))
	require.NoError(t, file.Close())
}

// reduce gives a screenshot a palette of its most frequent colours, rounded. Most of the others are on the edges of
// letters.
func reduce(t *testing.T, shot []byte) *image.Paletted {
	t.Helper()
	full, err := png.Decode(bytes.NewReader(shot))
	require.NoError(t, err)
	rounded, pixels := image.NewRGBA(full.Bounds()), map[color.Color]int{}
	for y := range full.Bounds().Dy() {
		for x := range full.Bounds().Dx() {
			r, g, b, _ := full.At(x, y).RGBA()
			round := func(c uint32) uint8 { return uint8(min((c>>8)/12*12+6, 255)) }
			at := color.RGBA{round(r), round(g), round(b), 255}
			rounded.Set(x, y, at)
			pixels[at]++
		}
	}
	palette := slices.SortedFunc(maps.Keys(pixels), func(a, b color.Color) int { return pixels[b] - pixels[a] })
	small := image.NewPaletted(full.Bounds(), palette[:min(len(palette), 256)])
	draw.Draw(small, small.Bounds(), rounded, image.Point{}, draw.Src)
	return small
}
