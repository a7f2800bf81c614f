package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"
)

// verified is a part of the result of a GET that has returned the right bytes.
const verified = "its SHA-256, made here, is right"

// resultOf returns the selector of the result below an object.
func resultOf(name string) string {
	return fmt.Sprintf(`[data-row="object %s"] + .below .result`, name)
}

// get presses the button that gets an object, and returns the result.
func (p *tab) get(name string) string {
	p.t.Helper()
	p.click(chromedp.CSS(fmt.Sprintf(`[data-key="get %s"]`, name)))
	p.waits(fmt.Sprintf(`document.querySelector(%q).dataset.result !== "running"`, resultOf(name)))
	return p.text(chromedp.CSS(resultOf(name)))
}

// eval returns the value of an expression in JavaScript.
func eval[T any](p *tab, format string, args ...any) T {
	p.t.Helper()
	return get(p, chromedp.Evaluate[T](fmt.Sprintf(format, args...)))
}

// isInView reports whether the reader sees an element from its top to its bottom.
func (p *tab) isInView(selector string) bool {
	p.t.Helper()
	return eval[bool](p, `{
		const element = document.querySelector(%q), box = element.getBoundingClientRect();
		[[box.left + 5, box.top + 3], [box.right - 5, box.bottom - 3]].every(([x, y]) =>
			element.contains(document.elementFromPoint(x, y)));
	}`, selector)
}

// tells waits until the picture shows the request of a result, with these steps among others.
func (p *tab) tells(result string, kinds ...string) {
	p.t.Helper()
	p.waits(fmt.Sprintf(`document.querySelector(%q)?.disabled === false &&
		new RegExp(%q).test([...document.querySelectorAll("#steps button")].map((b) => b.dataset.kind).join(" "))`,
		result+" .watch", strings.Join(kinds, ".*")))
}

// showStep presses the button of a step, and returns the caption.
func (p *tab) showStep(kind string) string {
	p.t.Helper()
	p.click(chromedp.CSS(fmt.Sprintf(`#steps [data-kind=%q]`, kind)))
	return p.text("#caption")
}

// holders returns the data services that have the shards of the chosen object, by shard.
func (p *tab) holders() []string {
	p.t.Helper()
	return eval[[]string](p,
		`[...document.querySelectorAll("#piece-list [data-shard]")].map((row) => row.cells[1].textContent)`)
}

func stepsOfPut(chapter string) []string {
	switch {
	case !has(chapter, "apiservice"):
		return []string{"request", "save", "response"}
	case !has(chapter, "apiservice/versions"):
		return []string{"request", "store", "response"}
	case has(chapter, "dataservice/temp") && !has(chapter, "apiservice/placement/homes.go"):
		return []string{"request", "upload", "commit", "record", "response"}
	}
	return []string{"request", "store", "record", "response"}
}

func stepsOfGet(chapter string) []string {
	switch {
	case !has(chapter, "apiservice"):
		return []string{"request", "load", "response"}
	case !has(chapter, "apiservice/versions"):
		return []string{"request", "broadcast", "read", "response"}
	case !has(chapter, "apiservice/placement/homes.go"):
		return []string{"request", "lookup", "broadcast", "read", "response"}
	}
	return []string{"request", "lookup", "direct", "response"}
}

// plainGet checks that the picture shows a GET of an intact object with no step too many. On a busy machine an API
// service may really read further shards, so plainGet tries again.
func plainGet(p *tab, chapter string) {
	want := stepsOfGet(chapter)
	for deadline := time.Now().Add(timeout); ; p.get("photo") {
		p.tells(resultOf("photo"), "response")
		got := eval[[]string](p, `[...document.querySelectorAll("#steps button")].map((b) => b.dataset.kind)`)
		if slices.Equal(want, got) || time.Now().After(deadline) {
			require.Equal(p.t, want, got)
			return
		}
	}
}

// panels checks that only the panels that a chapter is about are open, and that the reader can open the others.
func panels(p *tab, chapter string) {
	const open = `[...document.querySelectorAll("main details[open]")].map((panel) => panel.id).join(" ")`
	want := map[string]string{
		"v1": "pieces-panel commands-panel", "v2": "requests-panel messages-panel", "v3": "pieces-panel",
		"v4": "pieces-panel", "v5": "pieces-panel", "v6": "uploads-panel", "v7": "saved-panel", "v8": "upkeep-panel", "v9": "requests-panel",
		"v10": "s3-panel", "v12": "journal-panel",
	}[chapter]
	require.Equal(p.t, want, eval[string](p, open))
	p.do(chromedp.Focus(chromedp.CSS("main details:not([open]) summary")), chromedp.KeyEvent(kb.Enter))
	require.Len(p.t, strings.Fields(eval[string](p, open)), len(strings.Fields(want))+1)
}

// replay plays the last request again with the keyboard. A reader who prefers less motion gets only the last step.
func replay(p *tab) {
	const record = `{
		window.captions = [];
		window.observer?.disconnect();
		window.observer = new MutationObserver(() => captions.push(caption.dataset.kind));
		observer.observe(caption, {childList: true});
	}`
	p.showStep("response")
	p.do(chromedp.Evaluate[chromedp.Void](record), chromedp.Focus(chromedp.CSS("#replay")), chromedp.KeyEvent(kb.Enter))
	p.waits(`captions.length >= 2 && captions[0] === "request"`)

	prefer := func(motion string) {
		_, err := chromedp.Call(p.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: motion}},
		})
		require.NoError(p.t, err)
	}
	prefer("reduce")
	defer prefer("")
	p.showStep("request")
	p.do(chromedp.Evaluate[chromedp.Void](record))
	p.get("photo")
	p.tells(resultOf("photo"), "response")
	require.Equal(p.t, "response", eval[string](p, `captions[0]`))
	require.Zero(p.t, eval[int](p, `document.querySelectorAll("#picture.moving").length`))
}

// curlIsShown sends a request past the page. The picture must show it, and that it has failed.
func curlIsShown(p *tab) {
	api := eval[string](p, `Object.values(JSON.parse(document.getElementById("setup").textContent).urls)[0]`)
	p.tus(http.MethodGet, api+"/objects/nothing", nil, nil)
	p.sees("#story-request", "GET /objects/nothing")
	require.Contains(p.t, p.showStep("failure"), "404")
}

// corruptShardSteps goes through the GET that has found shard 1 corrupt, and has repaired it.
func corruptShardSteps(p *tab) {
	p.tells(resultOf("note"), "request", "(read|direct)", "corrupt", "spare", "decode", "response", "repair")
	holders := p.holders()
	label := func(shard int) string { return p.text(node(holders[shard]) + " .mark") }
	require.Contains(p.t, p.showStep("corrupt"), "shard 1 on "+holders[1])
	require.Equal(p.t, "shard 0 read", label(0))
	require.Equal(p.t, "shard 1 corrupt", label(1))
	require.Regexp(p.t, `In place of shard 1, .* reads parity shards? 4.* from `+holders[4], p.showStep("spare"))
	require.Equal(p.t, "shard 4 read instead", label(4))
	require.Contains(p.t, p.showStep("decode"), "shards 0, 2, 3, 4")
	require.Contains(p.t, p.showStep("repair"), "rebuilds shard 1 from the others, and "+holders[1])
	require.Equal(p.t, "shard 1 repaired", label(1))
	p.click(`[data-key="choose note"]`)
	require.Zero(p.t, eval[int](p, `document.querySelectorAll(".mark").length`), "labels outlive the next action")
}

// killThree kills the data services of three shards, and gets the object on a phone and on a desktop. The reader must
// see the 503 together with the button, even if the button is at the lower edge of the window.
func killThree(p *tab, name string) (killed []string) {
	p.click(chromedp.CSS(fmt.Sprintf(`[data-key="choose %s"]`, name)))
	p.sees("#chosen", name)
	killed = p.holders()[:3]
	for _, service := range killed {
		p.act(service, "kill")
		p.waits(shows(service, "dead"))
		p.sees("#tools-result", service+": kill")
	}
	button := fmt.Sprintf(`[data-key="get %s"]`, name)
	for _, window := range [][2]int64{{390, 844}, {1400, 900}} {
		p.do(chromedp.EmulateViewport(window[0], window[1]))
		p.waits(fmt.Sprintf(`document.getElementById("picture").classList.contains("narrow") === %t`, window[0] < 600))
		eval[chromedp.Void](p, `void document.querySelector(%q).scrollIntoView(false)`, button)
		require.Contains(p.t, p.get(name), "503")
		require.True(p.t, p.isInView(button), "the button at %d pixels", window[0])
		require.True(p.t, p.isInView(resultOf(name)), "the result at %d pixels", window[0])
		require.Contains(p.t, p.text(`#told[role="status"]`), "503", "screen readers")
		require.True(p.t, eval[bool](p, `document.documentElement.scrollWidth <= innerWidth`), "the page is too wide")

		p.tells(resultOf(name), "request", "silent", "few", "failure")
		p.click(chromedp.CSS(resultOf(name) + " .watch"))
		require.True(p.t, p.isInView("#caption") && p.isInView("#client .box"), "the picture at %d pixels", window[0])
	}
	return killed
}

// killServer gets an object from a server that is dead, so that no log has the request.
func killServer(p *tab) {
	p.act("server", "kill")
	p.waits(shows("server", "dead"))
	require.Contains(p.t, p.get("photo"), "502")
	require.Contains(p.t, p.showStep("unreached"), "no response from server")
}
