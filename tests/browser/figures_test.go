package browser

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"strings"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/require"

	"gostore/chapter11/apiservice/placement"
	"gostore/chapter5/rs"
	"gostore/common/hash"
)

// status is where a figure says what has happened.
const status = `#play [role="status"]`

// play follows a shared link to a figure. All of the figure must fit on the screen, and Tab must lead into it.
func (s *site) play(lesson string) {
	s.t.Helper()
	s.visit(lesson + "#play")
	s.waits(inView(byID("play")) + ` && !document.querySelector("#play img")`)
	s.waits(byID("play") + ".getBoundingClientRect().bottom <= innerHeight")
	s.waits(byID("play") + `.previousElementSibling.querySelector("img").naturalWidth > 0`) // the picture stays
	s.run(`document.querySelector("#play a").focus()`)
}

// tabs presses Tab until an element has the focus.
func (s *site) tabs(selector string) {
	s.t.Helper()
	for !get(s.tab, chromedp.Evaluate[bool](fmt.Sprintf("document.activeElement.matches(%q)", selector))) {
		s.do(chromedp.KeyEvent(kb.Tab))
		require.True(s.t, get(s.tab, chromedp.Evaluate[bool](`document.activeElement.matches("#play *")`)), "Tab skips %s", selector)
	}
}

// shardsFigure plays with the figure of lesson 5, and compares every set of destroyed shards with package rs.
func (s *site) shardsFigure() {
	s.play("lesson5.html")
	s.tabs("input")
	s.do(chromedp.KeyEvent("pan/")) // elsewhere these keys turn the page
	s.tabs(".shard")
	s.do(chromedp.KeyEvent(" " + kb.Tab + kb.Enter))
	s.sees(status, "From shards 2, 3, 4 and 5: pan/")
	s.clicks(".parity")
	s.sees(status, "The word is lost")
	s.clicks(".shard")
	s.sees(status, "From shards 0, 2, 3 and 5: pan/")

	s.play("zh/lesson5.html")
	for _, word := range []string{"", "a", "hippopotamus", "<b>1 2</b>", "纠删码 😀", strings.Repeat("片", 16)} {
		want := encode(s, word)
		for destroyed, got := range get(s.tab, chromedp.Evaluate[[]shardsShown](fmt.Sprintf(destroyEverySet, word))) {
			lost := bits.OnesCount(uint(destroyed)) > rs.ParityShards
			require.Equal(s.t, lost, got.Word == nil, "%q without %06b", word, destroyed)
			require.True(s.t, lost || *got.Word == word, "%q without %06b", word, destroyed)
			for shard, block := range want {
				if lost && destroyed>>shard&1 == 1 {
					block = strings.Repeat("?", len(block))
				}
				require.Equal(s.t, block, got.Shards[shard], "shard %d of %q without %06b", shard, word, destroyed)
			}
		}
		s.waits("document.documentElement.scrollWidth <= innerWidth")
	}
}

type shardsShown struct {
	Shards [rs.Shards]string // in hex
	Word   *string
}

// destroyEverySet returns 64 shardsShown for a word. Bit i of the index says whether shard i is destroyed.
const destroyEverySet = `{
	const input = document.querySelector("#play input"), shards = [...document.querySelectorAll(".shard")];
	input.value = %q;
	input.dispatchEvent(new Event("input"));
	Array.from({length: 64}, (_, set) => {
		shards.forEach((shard, i) => (shard.ariaPressed === "true") !== Boolean(set >> i & 1) && shard.click());
		return {
			Shards: shards.map((shard) => [...shard.querySelectorAll("samp")].map((byte) => byte.textContent).join("")),
			Word: document.querySelector("#play strong")?.textContent,
		};
	});
}`

// encode returns the blocks of a word in hex.
func encode(s *site, word string) (blocks [rs.Shards]string) {
	if word == "" {
		return blocks // it has no stripe
	}
	coder, err := rs.NewCoder()
	require.NoError(s.t, err)
	stripe := rs.NewStripe(rs.NewBlob(int64(len(word)), hash.Of([]byte(word))))
	stripe.Reset(0)
	copy(stripe.Data(), word)
	require.NoError(s.t, coder.Encode(stripe))
	for i := range blocks {
		block, _ := stripe.Buffers(i)
		blocks[i] = fmt.Sprintf("%x", block)
	}
	return blocks
}

// raceFigure plays with the figure of lesson 8, and tries every order. In an order, p is a step of the PUT, c one of
// the collector, and w the two hours.
func (s *site) raceFigure() {
	s.play("lesson8.html")
	s.tabs(`[name="put"]`)
	s.do(chromedp.KeyEvent("  " + kb.Tab + "  "))
	s.clicks(`[name="put"]`)
	s.sees(status, "Lost!")
	without := get(s.tab, chromedp.Evaluate[map[string]string](tryEveryOrder))
	require.Len(s.t, without, 10*6, "two steps among five, and the wait before one of the five or never")
	for order, outcome := range without {
		search, remove := strings.Index(order, "c"), strings.LastIndex(order, "c")
		find, name := strings.Index(order, "p"), strings.LastIndex(order, "p")
		require.Equal(s.t, map[bool]string{true: "lost", false: "safe"}[search < name && find < remove], outcome, order)
	}

	s.play("zh/lesson8.html")
	s.tabs("input")
	s.do(chromedp.KeyEvent(" "))
	s.tabs(`[name="put"]`)
	s.do(chromedp.KeyEvent(" " + kb.Tab + "   "))
	s.sees(status, "被拒绝")
	with := get(s.tab, chromedp.Evaluate[map[string]string](tryEveryOrder))
	require.Len(s.t, with, 20*7)
	for order, outcome := range with {
		// The lease begins in the PUT's first step, or in the second if X was removed before the first.
		leased, wait := strings.Index(order, "p"), strings.Index(order, "w")
		clock, remove := strings.Index(order, "c"), strings.LastIndex(order, "c")
		if stale := clock < wait && wait < remove; remove < leased && !stale {
			leased += 1 + strings.Index(order[leased+1:], "p")
		}
		expired := leased < wait && wait < strings.LastIndex(order, "p")
		require.Equal(s.t, map[bool]string{true: "retry", false: "safe"}[expired], outcome, order)
	}
}

// tryEveryOrder presses the buttons in every order that the figure allows, and returns the outcomes by order.
const tryEveryOrder = `{
	const named = (name) => document.querySelector("#play [name=" + name + "]"), outcomes = {};
	const buttons = {p: named("put"), c: named("collector"), w: named("wait")};
	const explore = (order) => {
		named("restart").click();
		for (const key of order) buttons[key].click();
		const next = Object.keys(buttons).filter((key) => buttons[key].ariaDisabled === "false");
		if (next.length === 0) outcomes[order] = document.querySelector("#play [role=status]").dataset.outcome;
		for (const key of next) explore(order + key);
	};
	explore("");
	outcomes;
}`

// movesFigure plays with the figure of lesson 11, and compares it with package placement after each of many changes.
func (s *site) movesFigure() {
	_, err := chromedp.Call(s.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: "reduce"}}, // shards arrive immediately
	})
	require.NoError(s.t, err)
	s.play("zh/lesson11.html")
	s.clicks(`#play [name="A"]`)
	s.sees(status, "六个分片需要六个数据服务")
	s.play("lesson11.html")
	s.tabs(`[name="G"]`)
	s.do(chromedp.KeyEvent(" "))
	s.sees(status, "G has joined, and needs 14 % of the shards")

	s.play("lesson11.html")
	var history []placement.Change
	for _, id := range strings.Split("ABCDEF", "") {
		history = append(history, placement.Change{ID: id, Address: id, Domain: id, Weight: 1})
	}
	random := rand.New(rand.NewPCG(1, 1))
	for len(history) < 46 {
		before, id := placement.NewMap(history), string(rune('A'+random.IntN(10)))
		change := placement.Change{ID: id, Address: id, Domain: id, Weight: 1 - before.Member(id).Weight}
		if change.Weight == 0 && len(before.Members()) == rs.Shards {
			continue
		}
		history = append(history, change)
		s.run(fmt.Sprintf(`document.querySelector("#play [name=%s]").click()`, id))
		for _, way := range []string{"modulo", "rank", "slots"} {
			s.requireHomes(way, before, placement.NewMap(history))
		}
	}
}

// requireHomes checks in which column a panel shows each shard, and that it marks and counts those that have moved.
func (s *site) requireHomes(way string, before, after *placement.Map) {
	objects := get(s.tab, chromedp.Evaluate[map[uint64][rs.Shards]struct{ Home, Mark string }](fmt.Sprintf(shownHomes, way)))
	require.Len(s.t, objects, 6)
	changed, moved := after.Changes[len(after.Changes)-1].ID, 0
	for first, shards := range objects {
		var blob hash.Hash
		binary.BigEndian.PutUint64(blob[:], first)
		for shard, got := range shards {
			from, to, mark := homes(way, before, blob)[shard], homes(way, after, blob)[shard], ""
			if from != to {
				moved, mark = moved+1, map[bool]string{true: "needed", false: "wasted"}[from == changed || to == changed]
			}
			require.Equal(s.t, to+" "+mark, got.Home+" "+got.Mark, "%s, shard %d of %x after %v", way, shard, first, after.Changes)
		}
	}
	s.sees("."+way, fmt.Sprint(moved, " of 36 moved"))
}

// shownHomes returns the shards of a panel, by the first 8 bytes of the blob's hash.
const shownHomes = `{
	const all = (selector) => [...document.querySelectorAll(".%s " + selector)];
	const covers = (outer, inner) => outer.left <= inner.left && inner.right <= outer.right;
	Object.fromEntries(all(".object").map((object) => [object.dataset.hash, [...object.children].map((shard) => ({
		Home: all(".member").find((disk) => covers(disk.getBoundingClientRect(), shard.getBoundingClientRect()))?.textContent,
		Mark: shard.className,
	}))]));
}`

// homes returns the data services of a blob in one of the three ways of TestSimulation in package placement.
func homes(way string, m *placement.Map, blob hash.Hash) (ids []string) {
	members := m.Members()
	if way == "rank" {
		return placement.NewOrder(blob, placement.Locations{}, members).Addresses
	}
	for shard, home := range m.Homes(blob) {
		if way == "modulo" {
			home = members[(int(binary.BigEndian.Uint32(blob[:])>>1)+shard)%len(members)]
		}
		ids = append(ids, home.ID)
	}
	return ids
}
