package browser

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/cluster"
)

// TestPage opens the page of every chapter, and puts and gets an object. It tries each feature in the chapter that
// introduces it and in the newest one.
func TestPage(t *testing.T) {
	chapters, err := step.Chapters(repository)
	require.NoError(t, err)
	require.NotEmpty(t, chapters)
	ci.Only(t)
	s := newSetup(t)
	for _, dir := range append(chapters, "common", "tools") {
		look := func(_ string, _ fs.DirEntry, err error) error { return err } // see repository
		require.NoError(t, filepath.WalkDir(filepath.Join(repository, dir), look))
	}
	for i, chapter := range chapters {
		due := func(needs string) bool {
			return has(chapter, needs) && (i == 0 || i == len(chapters)-1 || !has(chapters[i-1], needs))
		}
		t.Run(chapter, func(t *testing.T) {
			visit(t, s, chapter, due)
		})
	}
}

// visits lists the tests of the page. A chapter has the feature if it has the file or directory in needs.
func visits() []visitOf {
	return []visitOf{
		{"Follow", ".", follow},
		{"Replay", ".", replay},
		{"Curl", ".", curlIsShown},
		{"Heartbeats", "apiservice", heartbeats},
		{"Services", "apiservice", services},
		{"Broker", "apiservice", restartBroker},
		{"FrozenAPIService", "apiservice/versions", frozenAPIService},
		{"SameContent", "dataservice/temp", sameContent},
		{"KillTwo", "rs", killTwo},
		{"CorruptShard", "rs", corruptShard},
		{"Uploads", "apiservice/uploads", uploads},
		{"Saving", "rs/table.go", saving},
		{"Maintenance", "maintenance", maintenance},
		{"Redundancy", "maintenance", redundancy},
		{"MayFail", "maintenance/plan", mayFail},
		{"Languages", ".", languages},
		{"Drop", ".", drop},
	}
}

type visitOf struct {
	name, needs string
	do          func(p *tab)
}

func visit(t *testing.T, s *setup, chapter string, due func(needs string) bool) {
	t.Helper()
	url := s.start(t, filepath.Join("../..", chapter))
	p := s.open(t, url)
	p.waits(`[...document.querySelectorAll("#picture .node")].every((n) => n.dataset.state === "alive")`)
	panels(p, chapter)
	p.put("photo", 1_000_000)
	p.sees("#put-result", "photo is stored")
	p.tells("#put-result", stepsOfPut(chapter)...)
	got := p.get("photo")
	require.Contains(t, got, "photo: 977 KiB in")
	state := "unverified"
	if has(chapter, "apiservice/versions") {
		require.Contains(t, got, verified)
		state = "intact"
	}
	p.waits(fmt.Sprintf(`[...document.querySelectorAll("#piece-list tr")].every((row) => row.dataset.state === %q)`,
		state))
	plainGet(p, chapter)
	for _, v := range visits() {
		if due(v.needs) {
			t.Run(v.name, func(t *testing.T) { v.do(p.in(t)) })
		}
	}
	var sent int
	if due(".") {
		t.Run("Load", func(t *testing.T) { sent = load(p.in(t)) })
		t.Run("WithoutToken", func(t *testing.T) { withoutToken(s.open(t, strings.Split(url, "#")[0])) })
	}
	if sent > 0 { // -run may leave out Load
		require.LessOrEqual(t, requests(p.in(t)), sent, "the load has stopped")
	}
	// These leave services dead.
	if due("rs") {
		t.Run("KillThree", func(t *testing.T) { killThree(p.in(t), "photo") })
	}
	if !has(chapter, "apiservice") {
		t.Run("KillServer", func(t *testing.T) { killServer(p.in(t)) })
	}
}

// in returns the tab for a subtest.
func (p *tab) in(t *testing.T) *tab { return &tab{t, p.ctx} }

// follow finds the log lines of the last request.
func follow(p *tab) {
	p.sees("#requests", "GET /objects/photo") // a service responds first, and then writes its line
	p.click("#commands li:first-child button")
	p.sees("#commands li:first-child .result", "$ grep -h request_id=")
	p.sees("#commands li:first-child .result", "method=GET path=/objects/photo status=200")
}

// drop drops a file on the page.
func drop(p *tab) {
	p.do(chromedp.Evaluate[chromedp.Void](`{
		const dataTransfer = new DataTransfer();
		dataTransfer.items.add(new File(["dropped"], "a note.txt"));
		document.dispatchEvent(new DragEvent("drop", {dataTransfer, bubbles: true, cancelable: true}));
	}`))
	p.waits(`document.querySelector('[data-key="get a note.txt"]') !== null`)
	p.sees("#commands", "--data-binary '@a note.txt'")
	require.Contains(p.t, p.get("a note.txt"), "a note.txt: 7 B in")
}

// load starts the gentle load, sees the counters move, and stops it. It returns the maximum number of requests
// sent.
func load(p *tab) (sent int) {
	before := fmt.Sprintf(`Number(document.getElementById("gets").textContent) > %s`, p.text("#gets"))
	p.click("#load")
	p.sees("#load", "stop the load")
	p.sees("#commands li:first-child", "$ i=0; while sleep 0.33; do ")
	p.waits(`parseInt(document.getElementById("load-count").textContent) >= 4`)
	p.waits(before + ` && Number(document.getElementById("puts").textContent) > 0 && Number(document.getElementById("p99").textContent) > 0`)
	require.Contains(p.t, p.text("#load-count"), ", 0 failed")
	p.click("#load")
	p.sees("#load", "start a gentle load")
	p.sees("#commands li:first-child", "^C")
	return requests(p) + 1 // one may be in flight
}

// requests returns how many requests the load has sent.
func requests(p *tab) int {
	return get(p, chromedp.Evaluate[int](`parseInt(document.getElementById("load-count").textContent)`))
}

// heartbeats waits until the page shows heartbeats of all data services.
func heartbeats(p *tab) {
	const heard = `[data-name^="dataservice"][aria-label*="heartbeat"]:not([aria-label*=">"])`
	p.waits(fmt.Sprintf("document.querySelectorAll(%q).length === %d", heard, dataServices))
}

// services freezes, thaws, stops and starts a service with the keyboard.
func services(p *tab) {
	p.do(chromedp.Focus(node("dataservice-6")), chromedp.KeyEvent(kb.Enter))
	for _, step := range []struct{ action, state, command string }{
		{"freeze", "frozen", "$ kill -STOP "}, {"thaw", "alive", "$ kill -CONT "}, {"stop", "dead", "$ kill "},
		{"start", "alive", "STORE_ROOT="},
	} {
		p.do(chromedp.WaitEnabled(button(step.action)), chromedp.Focus(button(step.action)), chromedp.KeyEvent(" "))
		p.waits(shows("dataservice-6", step.state))
		p.sees("#commands li:first-child", step.command)
		p.sees("#tools-result", "dataservice-6: "+step.action+" is done")
	}
}

// frozenAPIService puts an object through the other API service, which must also list it.
func frozenAPIService(p *tab) {
	p.act("apiservice-1", "freeze")
	p.waits(shows("apiservice-1", "frozen"))
	p.putText("greeting", "while one is frozen")
	p.act("apiservice-1", "thaw")
	p.waits(shows("apiservice-1", "alive"))
}

// sameContent puts a text twice. The page must mark the second one as already stored.
func sameContent(p *tab) {
	p.putText("greeting", "hello, world")
	p.putText("hello", "hello, world")
	p.sees("#object-list", "same content as greeting")
}

func restartBroker(p *tab) {
	p.act("broker", "stop")
	p.waits(shows("broker", "dead"))
	p.waits(shows("apiservice-1", "unready"))
	p.click(button("start"))
	p.waits(shows("broker", "alive"))
	p.waits(shows("apiservice-1", "alive"))
	p.waits(shows("apiservice-2", "alive"))
}

// killTwo kills two data services. The page must show that within two seconds, and the object must stay readable.
// killTwo tries several times, because the machine may be busy.
func killTwo(p *tab) {
	const limit, attempts = 2 * time.Second, 5
	both := shows("dataservice-1", "dead") + " && " + shows("dataservice-2", "dead")
	for attempt := range attempts {
		p.act("dataservice-1", "kill")
		p.waits(shows("dataservice-1", "dead"))
		p.click(node("dataservice-2"))
		p.do(chromedp.WaitEnabled(button("kill")))
		killed := time.Now()
		p.click(button("kill"))
		p.waits(both)
		if took := time.Since(killed); took <= limit {
			break
		} else if attempt == attempts-1 {
			require.LessOrEqual(p.t, took, limit, "until both are shown dead")
		}
		startTwo(p)
	}
	colour := chromedp.Evaluate[string](
		`getComputedStyle(document.querySelector('[data-name="dataservice-1"] .word')).color`)
	require.Equal(p.t, "rgb(176, 42, 37)", get(p, colour), "dead is red")
	require.Contains(p.t, p.text(`[data-name="dataservice-1"] .word`), "dead", "and says so")
	require.Contains(p.t, p.get("photo"), verified)
	startTwo(p)
}

func startTwo(p *tab) {
	for _, service := range []string{"dataservice-1", "dataservice-2"} {
		p.act(service, "start")
		p.waits(shows(service, "alive"))
	}
}

func corruptShard(p *tab) {
	state := func(is string) string {
		return fmt.Sprintf(`document.querySelector('#piece-list tr[data-shard="1"]')?.dataset.state === %q`, is)
	}
	p.put("note", 100_000)
	p.waits(state("intact"))
	p.click(`#piece-list tr[data-shard="1"] [data-key^="dd "]`)
	p.sees("#commands", "conv=notrunc")
	p.waits(state("corrupt"))
	p.sees(`#piece-list tr[data-shard="1"] + .below`, "A byte of the file")
	require.Contains(p.t, p.get("note"), verified)
	p.waits(state("intact"))
	corruptShardSteps(p)
	p.click(`#piece-list tr[data-shard="2"] [data-key^="rm "]`)
	p.sees("#commands", "$ rm ")
	require.Contains(p.t, p.get("note"), verified)
	p.waits(strings.Replace(state("intact"), `"1"`, `"2"`, 1))
	p.tells(resultOf("note"), "gone", "spare", "response", "repair")
	p.waits(`Number(document.getElementById("repairs").textContent) >= 2`)
}

func languages(p *tab) {
	require.Equal(p.t, "Objects", p.text("#objects-title"))
	p.follow("zh")
	p.sees("#objects-title", "对象")
	p.sees("#connection", "已连接")
	p.do(chromedp.WaitEnabled(chromedp.CSS(`[data-key="get photo"]`))) // the token is not lost
	p.follow("en")
	p.sees("#objects-title", "Objects")
}

func withoutToken(p *tab) {
	p.do(chromedp.WaitVisible(chromedp.CSS("#readonly")))
	p.waits(`document.querySelector("#put button").disabled && document.querySelector('[data-key="get photo"]').disabled`)
}

func has(chapter, path string) bool { return cluster.Has(filepath.Join(repository, chapter), path) }
