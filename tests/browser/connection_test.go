package browser

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// isLive is a JavaScript condition: the page claims to show the present.
const isLive = `/live|已连接/.test(document.getElementById("connection").textContent)`

// TestTabAcrossRuns keeps a tab open while startup is stopped and started again on the same port.
func TestTabAcrossRuns(t *testing.T) {
	ci.Only(t)
	s, first := newSetup(t), reserve(t)
	launch := func(t *testing.T, chapter string) launched { return s.launch(t, "../../"+chapter, t.TempDir(), first) }

	t.Run("SameChapter", func(t *testing.T) {
		old := launch(t, "v1")
		p := s.open(t, old.url)
		p.putText("old", "of the first run")

		var next launched
		p.followsRun(old, func() { next = launch(t, "v1") })
		p.isReadOnly()
		require.Empty(t, p.text("#object-list"))

		p.reloads(func() { p.enter(next.url) })
		p.works("new")
	})

	t.Run("OtherChapter", func(t *testing.T) {
		old := launch(t, "v1")
		p := s.open(t, strings.Replace(old.url, "#", "?lang=zh&page=lesson1.html#", 1))

		var next launched
		p.followsRun(old, func() { next = launch(t, "v2") })
		require.Equal(t, "go-store v2", p.text("header h1"))
		require.Equal(t, "?lang=zh", eval[string](p, `location.search`))
		require.Contains(t, p.text("#lesson article"), "v2/script/startup.sh")
		p.isReadOnly()

		p.reloads(func() { p.enter(next.url) })
		p.works("new")
	})

	// A tab that the browser has put to sleep notices nothing. It loads its address again when it wakes up.
	t.Run("SleepingTab", func(t *testing.T) {
		old := launch(t, "v1")
		p := s.open(t, old.url)
		p.follow("zh")
		address := eval[string](p, `location.href`)
		p.do(chromedp.Navigate("about:blank"))

		old.stop()
		launch(t, "v2")
		p.do(chromedp.Navigate(address))
		p.waits(isLive)
		require.Contains(t, p.text("#lesson article"), "v2/script/startup.sh")
		p.isReadOnly()
	})
}

// followsRun stops a run and calls start. The tab must load the page again, and must not say "live" before that.
func (p *tab) followsRun(old launched, start func()) {
	p.t.Helper()
	old.stop()
	p.sees("#connection", "does not respond", "没有响应")

	eval[chromedp.Void](p, `void new MutationObserver(() => { if (%s) sessionStorage.lied = true; })
		.observe(document.getElementById("connection"), {childList: true})`, isLive)
	p.reloads(start)
	require.False(p.t, eval[bool](p, `"lied" in sessionStorage`), "the old page has said that it is live")
}

// reloads calls cause, and waits until the tab has a new page that is live. A check during the page load fails, so it
// is repeated.
func (p *tab) reloads(cause func()) {
	p.t.Helper()
	eval[bool](p, `window.isOldPage = true`)
	cause()

	replaced := chromedp.Evaluate[bool](`!window.isOldPage && ` + isLive)
	require.Eventually(p.t, func() bool {
		yes, err := chromedp.Run(p.ctx, replaced)
		return err == nil && yes
	}, timeout, 20*time.Millisecond, "the tab still has the old page")
}

// enter goes to an address. As in the address bar, no page is loaded if only the part after the # differs.
func (p *tab) enter(address string) {
	p.t.Helper()
	eval[chromedp.Void](p, `void location.assign(%q)`, address)
}

// isReadOnly checks that the tab offers no action, and says why.
func (p *tab) isReadOnly() {
	p.t.Helper()
	require.True(p.t, p.isShown("#readonly"), "the tab does not say that it is read-only")
	require.Empty(p.t, p.usable("#put button, #load, [data-command]"))
}

// works checks that the tab can put an object, and that no token is left in its address.
func (p *tab) works(name string) {
	p.t.Helper()
	require.False(p.t, p.isShown("#readonly"), "the tab says that it is read-only")
	p.putText(name, "hello")
	require.NotRegexp(p.t, `[A-Z2-7]{26}`, eval[string](p, `location.href`))
}

// isShown reports whether the reader, or a screen reader, can find an element.
func (p *tab) isShown(selector string) bool {
	p.t.Helper()
	return eval[bool](p, `document.querySelector(%q).checkVisibility({visibilityProperty: true})`, selector)
}

// usable returns the texts of those buttons that the reader can press.
func (p *tab) usable(selector string) []string {
	p.t.Helper()
	return eval[[]string](p, `[...document.querySelectorAll(%q)]
		.filter((button) => !button.disabled && button.checkVisibility({visibilityProperty: true}))
		.map((button) => button.textContent)`, selector)
}

// TestTabsOfOneRun opens the page of one store with various addresses, and in many tabs.
func TestTabsOfOneRun(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)
	url := s.start(t, "../../v1")
	address, _, _ := strings.Cut(url, "#")

	t.Run("StaleToken", func(t *testing.T) {
		p := s.open(t, address+"#"+strings.Repeat("A", 26))
		p.isReadOnly()

		p.reloads(func() { p.do(chromedp.Reload()) }) // now the token comes from the tab's storage
		p.isReadOnly()

		p.reloads(func() { p.enter(url) })
		p.works("pasted")
	})

	t.Run("SameToken", func(t *testing.T) {
		p := s.open(t, url)
		p.putText("before", "hello")

		p.enter(url)
		p.works("after")
		require.Contains(t, p.text("#commands"), "/objects/before", "the page was loaded again")
	})

	t.Run("Anchors", func(t *testing.T) {
		p := s.open(t, url)
		for i, anchor := range []string{"#some-long-section", "#" + strings.Repeat("a", 26), "#" + strings.Repeat("A", 27)} {
			p.enter(anchor)
			p.waits(fmt.Sprintf(`location.hash === %q`, anchor))
			p.reloads(func() { p.do(chromedp.Reload()) })
			require.Equal(t, anchor, eval[string](p, `location.hash`))

			p.enter("#objects")
			p.works(fmt.Sprint("anchor-", i))
		}
	})

	// A browser opens at most six HTTP connections to one host.
	t.Run("EightTabs", func(t *testing.T) {
		var tabs []*tab
		for range 8 {
			tabs = append(tabs, s.open(t, url))
		}

		tabs[0].putText("shared", "hello")
		for _, p := range tabs {
			p.sees("#object-list", "shared")
		}
	})
}

// TestLostConnection freezes startup, as Ctrl-Z does, and then stops it. Chapter 12 has all the panels.
func TestLostConnection(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)
	run := s.launch(t, "../../v12", t.TempDir(), reserve(t))
	p := s.open(t, run.url)
	p.put("photo", 100_000)
	p.click(node("dataservice-1"))
	eval[chromedp.Void](p, `for (const panel of document.querySelectorAll("details")) panel.open = true`)

	t.Run("Frozen", func(t *testing.T) {
		p := p.in(t)
		require.NoError(t, run.process.Signal(syscall.SIGSTOP))
		t.Cleanup(func() { require.NoError(t, run.process.Signal(syscall.SIGCONT)) })
		p.knowsNothing()
	})

	t.Run("Thawed", func(t *testing.T) {
		p := p.in(t)
		p.waits(isLive)
		require.True(t, p.isShown("#picture"))
		require.False(t, p.isShown("#lost"))
		require.Contains(t, p.get("photo"), verified)
	})

	t.Run("Stopped", func(t *testing.T) {
		p := p.in(t)
		p.click("#load")
		p.sees("#load", "stop the load")

		run.stop()
		p.knowsNothing()
		p.sees("#load", "start a gentle load")
		require.Equal(t, "^C", p.text("#commands li:first-child"))
	})
}

// knowsNothing checks that the page says that it has lost the connection, and shows only what has happened before.
func (p *tab) knowsNothing() {
	p.t.Helper()
	p.sees("#connection", "does not respond")

	panels := eval[[]string](p, `[...document.querySelectorAll("main h2")]
		.filter((title) => title.checkVisibility()).map((title) => title.id)`)
	require.Equal(p.t, []string{"commands-title", "requests-title", "messages-title"}, panels)
	require.False(p.t, p.isShown("#said"), "screen readers still find the last change of a state")
	require.Empty(p.t, p.usable("button"))

	require.True(p.t, p.isShown("#lost"))
	require.Contains(p.t, p.text("#lost"), "does not know")
}
