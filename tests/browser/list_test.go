package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/ci"
)

// TestListOfObjects checks that the list shows what the store has, or says what it does not show.
func TestListOfObjects(t *testing.T) {
	ci.Only(t)
	s := newSetup(t)
	url := s.start(t, "../../v4")

	t.Run("WithoutElasticsearch", func(t *testing.T) {
		withoutElasticsearch(s.open(t, url), func() *tab { return s.open(t, url) })
	})
	t.Run("SameContent", func(t *testing.T) { sameContentOfVersion(s.open(t, url)) })
	t.Run("PutAfterDelete", func(t *testing.T) { putAfterDelete(s.open(t, url)) })
	t.Run("ManyVersions", func(t *testing.T) { manyVersions(s.open(t, url)) })
	t.Run("ManyNames", func(t *testing.T) { manyNames(s.open(t, url)) })
}

func rowOf(name string) string { return fmt.Sprintf(`[data-row="object %s"]`, name) }

// curlPut puts a text past the page.
func (p *tab) curlPut(name, text string) {
	p.t.Helper()
	api := eval[string](p, `Object.values(JSON.parse(document.getElementById("setup").textContent).urls)[0]`)
	header := map[string]string{"Digest": "SHA-256=" + hash.Of([]byte(text)).String()}

	response := p.tus(http.MethodPut, api+"/objects/"+name, []byte(text), header)
	require.Equal(p.t, http.StatusOK, response.StatusCode)
}

// showsVersion waits until the row of an object shows a version.
func (p *tab) showsVersion(name string, version int) {
	p.t.Helper()
	p.waits(fmt.Sprintf(`document.querySelector(%q)?.value === "%d"`, rowOf(name)+" select", version))
}

func (p *tab) selectVersion(name string, version int) {
	p.t.Helper()
	eval[chromedp.Void](p, `{
		const select = document.querySelector(%q);
		select.value = %d;
		void select.dispatchEvent(new Event("change"));
	}`, rowOf(name)+" select", version)
}

// withoutElasticsearch stops Elasticsearch. A tab that has the list must say that it may be outdated, and a new tab
// that it does not know the list.
func withoutElasticsearch(p *tab, open func() *tab) {
	p.sees("#objects-note", "No objects yet")
	p.putText("kept", "kept")

	p.act("elasticsearch", "stop")
	p.waits(shows("elasticsearch", "dead"))
	late := open()
	defer func() {
		late.act("elasticsearch", "start")
		for _, each := range []*tab{p, late} {
			each.showsVersion("kept", 1)
			each.waits(`document.getElementById("objects-note").hidden`)
		}
	}()

	require.NotContains(p.t, late.text("#objects-note"), "No objects yet")
	late.sees("#objects-note", "cannot be read")
	p.sees("#objects-note", "may be outdated")
	require.Contains(p.t, p.text("#object-list"), "kept")
}

// sameContentOfVersion selects a version that has the content of another object, and one that has not.
func sameContentOfVersion(p *tab) {
	p.curlPut("first", "one")
	p.curlPut("second", "two")
	p.curlPut("third", "one")
	p.curlPut("third", "its own")
	p.curlPut("third", "two")
	p.showsVersion("third", 3)
	row := chromedp.CSS(rowOf("third"))
	require.Contains(p.t, p.text(row), "same content as second")

	p.selectVersion("third", 2)
	require.NotContains(p.t, p.text(row), "same content")

	p.selectVersion("third", 1)
	require.Contains(p.t, p.text(row), "same content as first")
}

// putAfterDelete checks that "is deleted" stays as long as it is true, and no longer.
func putAfterDelete(p *tab) {
	p.putText("again", "before")
	p.click(`[data-key="delete again"]`)
	p.showsVersion("again", 2)
	p.sees(resultOf("again"), "again is deleted")

	p.curlPut("again", "after")
	p.showsVersion("again", 3)
	require.NotContains(p.t, p.text("#object-list"), "deleted")
}

func manyVersions(p *tab) {
	for range 20 {
		p.curlPut("draft", "text")
	}
	p.showsVersion("draft", 20)
	row := chromedp.CSS(rowOf("draft"))
	require.NotContains(p.t, p.text(row), "versions")

	for range 3 {
		p.curlPut("draft", "text")
	}
	p.showsVersion("draft", 23)
	require.Contains(p.t, p.text(row), "the newest 20 of 23 versions")
}

// manyNames puts more objects than the list shows. The reader must see that without scrolling through the list.
func manyNames(p *tab) {
	for i := range 101 {
		p.curlPut(fmt.Sprint("many-", i), strings.Repeat("x", i))
	}
	p.waits(`document.querySelectorAll("#object-list [data-row]").length === 100`)
	p.waits(`!document.getElementById("objects-note").hidden`)

	eval[chromedp.Void](p, `void document.getElementById("objects").scrollIntoView({block: "center"})`)
	require.True(p.t, p.isInView("#objects-note"), "the note is hidden")
	require.Contains(p.t, p.text("#objects-note"), "100 names")
}
