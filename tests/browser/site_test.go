package browser

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// site is the website in a directory, and a tab that shows it from file://.
type site struct {
	*tab
	dir string
	axe string // the source of axe-core
}

// TestSite tests the website on a phone and on a desktop.
func TestSite(t *testing.T) {
	ci.Only(t)
	setup, dir := newSetup(t), t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "build", "-o", dir, "gostore/tools/site")
	write := exec.CommandContext(t.Context(), filepath.Join(dir, "site"), "-o", dir)
	write.Dir = repository
	for _, cmd := range []*exec.Cmd{build, write} {
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	ci.Install(t, "npm", "install", "--silent", "--no-fund", "--no-audit", "--prefer-offline", "--prefix", dir,
		"axe-core@4.14.2")
	axe, err := os.ReadFile(filepath.Join(dir, "node_modules/axe-core/axe.min.js"))
	require.NoError(t, err)

	for _, test := range []struct {
		name string
		run  func(*site)
	}{
		{"Pages", (*site).pages}, {"Axe", (*site).accessible}, {"Keyboard", (*site).keyboard}, {"Names", (*site).names},
		{"Language", (*site).language}, {"Copy", (*site).copies}, {"Search", (*site).search},
		{"WithoutScripts", (*site).withoutScripts},
		{"Shards", (*site).shardsFigure}, {"Race", (*site).raceFigure}, {"Moves", (*site).movesFigure},
	} {
		for _, width := range []int64{390, 1400} {
			t.Run(fmt.Sprint(test.name, "/", width), func(t *testing.T) {
				s := &site{setup.newTab(t), dir, string(axe)}
				s.do(chromedp.EmulateViewport(width, 850))
				s.visit("index.html")
				s.run("localStorage.clear()")
				test.run(s)
			})
		}
	}
}

func (s *site) visit(address string) {
	s.t.Helper()
	s.do(chromedp.Navigate("about:blank"), chromedp.Navigate("file://"+s.dir+"/"+address))
	s.waits(`location.protocol === "file:" && document.readyState === "complete"`)
}

func (s *site) run(script string) {
	s.t.Helper()
	s.do(chromedp.Evaluate[chromedp.Void]("{" + script + "}; void 0"))
}

// waits waits for a condition in JavaScript. Unlike that of tab, it works while a page is replaced, and without scripts.
func (s *site) waits(condition string) {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		yes, err := chromedp.Run(s.ctx, chromedp.Evaluate[bool](condition))
		return err == nil && yes
	}, timeout, 20*time.Millisecond, condition)
}

func (s *site) sees(selector, text string) {
	s.t.Helper()
	s.waits(fmt.Sprintf("document.querySelector(%q).textContent.includes(%q)", selector, text))
}

// arrives waits until a page has loaded whose address ends like this.
func (s *site) arrives(address string) {
	s.t.Helper()
	s.waits(fmt.Sprintf(`location.href.endsWith(%q) && document.readyState === "complete"`, address))
}

// clicks clicks an element with the mouse.
func (s *site) clicks(selector string) {
	s.t.Helper()
	s.do(chromedp.MouseClickXY(s.reveal(selector)))
}

// inView returns a JavaScript condition: the top of an element is in the window, below the header.
func inView(element string) string {
	return fmt.Sprintf(`(({top, height}) => top >= 50 && top < innerHeight && height > 0)(%s.getBoundingClientRect())`, element)
}

func byID(id string) string { return fmt.Sprintf("document.getElementById(%q)", id) }

// kinds returns a page of each kind, in both languages.
func kinds() (addresses []string) {
	for _, name := range []string{
		"index.html", "lesson5.html", "lesson8.html", "lesson11.html", "step7.html", "step11.html", "step6-tests.html",
		"v5.html", "api.html", "search.html?q=shard", "code/v5/index.html", "code/v5/apiservice/erasure/read.go.html",
	} {
		addresses = append(addresses, name, "zh/"+name)
	}
	return addresses
}

// pages opens every page but most source files. Only code may scroll sideways, and links must lead somewhere.
func (s *site) pages() {
	addresses := append(kinds(), "code/CONTRIBUTING.md.html", "code/CHANGELOG.md.html", "code/tests/README.md.html")
	addresses = append(addresses, "code/SECURITY.md.html", "zh/code/SECURITY.zh.md.html")
	for _, pattern := range []string{"*.html", "zh/*.html"} {
		files, err := filepath.Glob(filepath.Join(s.dir, pattern))
		require.NoError(s.t, err)
		for _, file := range files {
			addresses = append(addresses, strings.TrimPrefix(file, s.dir+"/"))
		}
	}
	var links []string
	for _, address := range addresses {
		s.visit(address)
		s.run(`for (const fold of document.querySelectorAll("details")) fold.open = true`)
		assert.Empty(s.t, get(s.tab, chromedp.Evaluate[[]string](`[...document.querySelectorAll("html, :not(pre, pre *)")]
			.filter((e) => (e.matches("html") || getComputedStyle(e).overflowX !== "visible") && e.scrollWidth > e.clientWidth)
			.map((e) => e.tagName + " " + e.scrollWidth)`)), "%s scrolls sideways", address)
		assert.Empty(s.t, get(s.tab, chromedp.Evaluate[[]string](
			`[...document.images].filter((image) => !image.naturalWidth).map((image) => image.src)`)), address)
		links = append(links, get(s.tab, chromedp.Evaluate[[]string](`[...new Set([...document.links].map((a) => a.href))]`))...)
	}
	s.follow(links)
}

// follow checks that the files and IDs exist that links name. The browser has resolved them.
func (s *site) follow(links []string) {
	require.NotEmpty(s.t, links)
	files := map[string]string{}
	for _, link := range links {
		to, err := url.Parse(link)
		require.NoError(s.t, err)
		if to.Scheme != "file" {
			continue
		}
		if files[to.Path] == "" {
			content, err := os.ReadFile(to.Path)
			require.NoError(s.t, err)
			files[to.Path] = string(content)
		}
		require.True(s.t, to.Fragment == "" || strings.Contains(files[to.Path], ` id="`+to.Fragment+`"`), link)
	}
}

// accessible runs axe-core on each kind of page. The English ones are light, and the Chinese ones dark.
func (s *site) accessible() {
	for _, address := range kinds() {
		scheme := map[bool]string{false: "light", true: "dark"}[strings.HasPrefix(address, "zh/")]
		_, err := chromedp.Call(s.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
		require.NoError(s.t, err)
		s.visit(address)
		s.do(chromedp.Evaluate[chromedp.Void](s.axe + "; void 0"))
		ctx, cancel := context.WithTimeout(s.ctx, 5*timeout) // it computes the contrast of every word
		violations, err := chromedp.Run(ctx, chromedp.Evaluate[[]string](`axe.run({preload: false, resultTypes: ["violations"]})
			.then(({violations}) => violations.map((v) => v.id + ": " + v.nodes[0].html + v.nodes[0].failureSummary))`,
			chromedp.EvalAwaitPromise))
		cancel()
		require.NoError(s.t, err, address)
		assert.Empty(s.t, violations, address)
	}
}

// keyboard goes from lesson 5 to its step, and reads that from the first part to the last.
func (s *site) keyboard() {
	s.visit("lesson5.html")
	s.do(chromedp.KeyEvent("n"))
	s.arrives("step5.html")
	parts := get(s.tab, chromedp.Evaluate[[]string](`[...document.querySelectorAll(".part > h2")].map((h) => h.id)`))
	require.Equal(s.t, []string{"encode", "write", "read", "repair", "guards", "slow", "rest", "common"}, parts)
	at := func(part string) { s.waits("document.activeElement === " + byID(part) + " && " + inView(byID(part))) }

	// At the end of the page, n turns it. So the short parts on the last screen get no stop.
	const atEnd = "scrollY + innerHeight >= document.documentElement.scrollHeight - 1"
	stops := 0
	for stops < len(parts) && !get(s.tab, chromedp.Evaluate[bool](atEnd)) {
		s.do(chromedp.KeyEvent("n"))
		at(parts[stops])
		stops++
	}
	for _, part := range parts[stops:] {
		s.waits(inView(byID(part)))
	}

	isRead := func(part string) string { return fmt.Sprintf(`document.querySelector('[name$="#%s"]').checked`, part) }
	require.False(s.t, get(s.tab, chromedp.Evaluate[bool](isRead("encode"))), "a part that was skipped counts as read")
	for i := stops - 2; i >= 0; i-- {
		s.do(chromedp.KeyEvent("p"))
		at(parts[i])
	}
	s.do(chromedp.KeyEvent(kb.Tab))
	s.sees(":focus", "Decide, then look")

	// Page down to the end. Each part is marked as read on the way.
	s.run(`window.scrolls = 0; addEventListener("scrollend", () => requestAnimationFrame(() => scrolls++))`)
	for i := 1; !get(s.tab, chromedp.Evaluate[bool](atEnd)); i++ {
		s.do(chromedp.KeyEvent(kb.PageDown))
		s.waits(fmt.Sprintf("scrolls >= %d || %s", i, atEnd))
	}
	for _, part := range parts {
		s.waits(isRead(part))
	}
	s.do(chromedp.KeyEvent("n"))
	s.arrives("lesson6.html")

	s.visit("zh/index.html")
	s.sees(`.times [href="step5.html"]`, "✓")
	require.Equal(s.t, "lesson6.html", get(s.tab, chromedp.Evaluate[string](`document.querySelector(".button").href.split("/").pop()`)))
}

// tip returns a JavaScript expression: the tip that a link shows.
func tip(link string) string {
	return fmt.Sprintf(`getComputedStyle(document.querySelector(%q), "::after").content`, link)
}

// reveal scrolls to an element, and returns a point in it.
func (s *site) reveal(selector string) (x, y float64) {
	box := get(s.tab, chromedp.Evaluate[struct{ X, Y float64 }](fmt.Sprintf(`{
		const element = document.querySelector(%q);
		element.scrollIntoView({block: "center", inline: "center"});
		element.getClientRects()[0].toJSON();
	}`, selector)))
	return box.X + 5, box.Y + 5
}

// names follows a name with the keyboard, to a definition that is folded.
func (s *site) names() {
	const link = `[id="v5/apiservice/objects/get.go"] [href="#v5/apiservice/objects/get.go:handler.findVersion"]`
	const file = "step5.html#v5/apiservice/objects/get.go" // the link unfolds the diff of its part
	s.visit(file)
	require.Equal(s.t, "none", get(s.tab, chromedp.Evaluate[string](tip(link))))
	s.do(chromedp.KeyEvent(kb.Tab))
	s.run(fmt.Sprintf("document.querySelector(%q).focus()", link))
	s.waits(tip(link) + `.includes("findVersion returns")`)
	s.do(chromedp.KeyEvent(kb.Escape))
	s.waits(tip(link) + ` === "none"`)
	s.do(chromedp.KeyEvent(kb.Enter))
	s.waits(inView(byID("v5/apiservice/objects/get.go:handler.findVersion")) + " && " + byID("v5/apiservice/objects/get.go:handler.findVersion") + ".checkVisibility()")

	// A finger cannot hover, so the first tap shows the tip, and the second follows the link.
	s.visit(file)
	x, y := s.reveal(link)
	s.do(chromedp.TapXY(x, y))
	s.waits(tip(link) + `.includes("findVersion returns") && location.hash.endsWith("get.go")`)
	s.do(chromedp.TapXY(x, y))
	s.arrives(":handler.findVersion")

	s.visit("lesson5.html")
	s.clicks(`.code figcaption a`)
	s.arrives("step5.html#v5/rs/coder.go:Coder.Encode")
	s.waits(inView(`document.querySelector(":target")`))
}

// language switches the language in the middle of a page, and back.
func (s *site) language() {
	for address, heading := range map[string]string{"v5.html": "guarantees-and-limits", "step5.html": "repair"} {
		s.visit(address)
		s.run(byID(heading) + ".scrollIntoView()")
		s.waits(`document.querySelector(".twin").hash !== ""`)
		for _, next := range []string{"/zh/", filepath.Base(s.dir) + "/"} {
			s.run(`document.querySelector(".twin").click()`)
			s.arrives(next + address + "#" + heading)
			s.waits(inView(byID(heading)) + " && " + `document.querySelector(".twin").hash !== ""`)
		}
	}
}

func (s *site) copies() {
	_, err := chromedp.CallBrowser(s.ctx, browser.SetPermission, browser.SetPermissionParams{
		Permission: &browser.PermissionDescriptor{Name: "clipboard-read"}, Setting: browser.PermissionSettingGranted,
	})
	require.NoError(s.t, err)
	s.visit("lesson5.html")
	s.sees(".terminal", "Terminal 1")
	s.run("navigator.clipboard.writeText('')")
	s.clicks(".terminal button")
	s.waits(`navigator.clipboard.readText().then((text) => window.pasted = text),
		window.pasted === "./v5/script/startup.sh -d /tmp/gostore5"`)
}

func (s *site) search() {
	s.visit("lesson1.html")
	s.do(chromedp.KeyEvent("/"))
	s.run(`document.activeElement.select()`) // unlike a keyboard, chromedp types the slash although the page has used it
	s.do(chromedp.KeyEvent("reconstruct" + kb.Enter))
	s.arrives("search.html?q=reconstruct")
	s.do(chromedp.KeyEvent("data"))
	s.arrives("search.html?q=reconstructdata")
	s.sees("#names a", "rs.Coder.ReconstructData")
	s.clicks("#names a")
	s.arrives("code/v5/rs/coder.go.html#Coder.ReconstructData")

	s.visit("search.html?q=" + url.QueryEscape("four numbers"))
	s.sees("#sections a", "Four numbers and two sums")
	s.visit("zh/search.html?q=" + url.QueryEscape("即时修复"))
	s.sees("#sections a", "即时修复")
	s.visit("zh/search.html?q=" + url.QueryEscape("分片丢失")) // most pages have these two words apart
	s.waits(`document.querySelector("#sections a") !== null`)
	s.run(`document.querySelector("#sections button")?.click()`) // the first ten change with every edit of a page
	s.sees("#sections", "第 8 章：数据维护")
	s.visit("search.html?q=" + url.QueryEscape("<img src=x onerror=fail()> ("))
	s.sees("#none", "Nothing was found")

	for _, address := range []string{"search.html?q=e", "zh/search.html?q=e"} { // nearly everything
		s.visit(address)
		s.run(`for (const more of document.querySelectorAll(".results button")) more.click()`)
		s.follow(get(s.tab, chromedp.Evaluate[[]string](`[...document.links].map((a) => a.href)`)))
	}
}

// withoutScripts uses the mouse: only the search needs a script, and figures stay pictures.
func (s *site) withoutScripts() {
	_, err := chromedp.Call(s.ctx, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	require.NoError(s.t, err)
	for _, lesson := range []string{"lesson11.html", "zh/lesson8.html", "lesson5.html"} {
		s.visit(lesson)
		s.waits(`document.querySelector("#play img").naturalWidth > 0 && !document.querySelector("main button")`)
	}
	s.clicks("#repair a")
	s.arrives("zh/lesson5.html#repair")

	const link = `pre [href$="#Blob.blockChecksum"]`
	x, y := s.reveal(link)
	s.do(chromedp.MouseEvent("mouseMoved", x, y))
	s.waits(tip(link) + `.includes("blockChecksum returns")`)

	if get(s.tab, chromedp.Evaluate[bool](`document.querySelector("header button").checkVisibility()`)) {
		s.clicks("header button")
	}
	s.clicks(`.contents [href="step5.html"]`)
	s.arrives("zh/step5.html")
	s.clicks(".files summary")
	s.waits(`document.querySelector("details pre").checkVisibility()`)
}

// TestStepBesideTheStore checks that the page of startup.sh has the steps and figures, and that its policy lets them work.
func TestStepBesideTheStore(t *testing.T) {
	ci.Only(t)
	setup := newSetup(t)
	s := &site{tab: setup.open(t, setup.start(t, "../../v5"))}
	s.sees("#lesson figcaption", "v5/rs/coder.go")
	s.do(chromedp.Navigate(get(s.tab, chromedp.Evaluate[string](byID("step")+".href"))))
	s.arrives("course/step5.html")
	s.sees("h1", "Walkthrough 5")
	s.do(chromedp.KeyEvent("n"))
	s.run(`document.querySelector("pre a").focus()`)
	s.waits(`location.hash === "#encode" && ` + tip("pre a") + ` !== "none"`)

	s.run(`location = "lesson11.html#play"`)
	s.arrives("lesson11.html#play")
	s.clicks(`#play [name="G"]`)
	s.sees(status, "G has joined")
}
