package browser

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// uploads sends an object in two parts, like a tus client. The page must show the progress.
func uploads(p *tab) {
	const first = 100_000
	content := bytes.Repeat([]byte("film "), 60_000)
	p.waits(`!document.getElementById("uploads-none").hidden`)
	location := p.begin("film", content)
	p.patch(location, 0, content[:first])
	p.waits(fmt.Sprintf(`document.querySelector('#upload-list tr[data-offset="%d"]') !== null`, first))
	require.Contains(p.t, p.text("#upload-list"), "film")
	require.Contains(p.t, p.text("#upload-list"), "33 %")
	p.patch(location, first, content[first:])
	p.waits(`document.getElementById("uploads").hidden && document.querySelector('[data-key="get film"]') !== null`)
}

// begin starts an upload and returns its address.
func (p *tab) begin(name string, content []byte) (location string) {
	p.t.Helper()
	api := get(p, chromedp.Evaluate[string](
		`JSON.parse(document.getElementById("setup").textContent).urls["apiservice-1"]`))
	sum := sha256.Sum256(content)
	answer := p.tus(http.MethodPost, api+"/objects/"+name, nil, map[string]string{
		"Upload-Length": strconv.Itoa(len(content)), "Digest": "SHA-256=" + base64.StdEncoding.EncodeToString(sum[:]),
	})
	require.Equal(p.t, http.StatusCreated, answer.StatusCode)
	created, err := answer.Location()
	require.NoError(p.t, err)
	return created.String()
}

func (p *tab) patch(location string, offset int, content []byte) {
	p.t.Helper()
	answer := p.tus(http.MethodPatch, location, content, map[string]string{
		"Upload-Offset": strconv.Itoa(offset), "Content-Type": "application/offset+octet-stream",
	})
	require.Equal(p.t, http.StatusNoContent, answer.StatusCode)
}

func (p *tab) tus(method, url string, content []byte, header map[string]string) *http.Response {
	p.t.Helper()
	request, err := http.NewRequestWithContext(p.t.Context(), method, url, bytes.NewReader(content))
	require.NoError(p.t, err)
	request.Header.Set("Tus-Resumable", "1.0.0")
	for name, value := range header {
		request.Header.Set(name, value)
	}
	answer, err := http.DefaultClient.Do(request)
	require.NoError(p.t, err)
	said, err := io.ReadAll(answer.Body)
	require.NoError(p.t, err)
	require.NoError(p.t, answer.Body.Close())
	p.t.Logf("%s %s: %s %s", method, url, answer.Status, said)
	return answer
}

// saving puts a repetitive text. The page must show how much space compression saves.
func saving(p *tab) {
	p.putText("poem", strings.Repeat("a rose is ", 2_000))
	p.sees("#chosen", "poem")
	const share = `Number(document.getElementById("saved-chosen").dataset.share)`
	p.waits(share + " > 0.5")
	require.Contains(p.t, p.text("#saved-chosen"), "29.") // KiB, 1.5 times the object
	p.click(`[data-key="choose photo"]`)
	p.waits(share + " === 0") // random bytes cannot be compressed
}

// maintenance waits until the page shows a pass of the maintenance program.
func maintenance(p *tab) {
	p.waits(reported("passes") + " >= 1")
	p.waits(reported("lost") + " === 0")
}

// reported returns a JavaScript expression for a number in the panel "Maintenance".
func reported(term string) string {
	return fmt.Sprintf(`parseInt(document.querySelector('[data-term=%q] dd')?.textContent)`, term)
}

// redundancy checks that the page allows replacing a disk only while all data services and maintenance are running.
func redundancy(p *tab) {
	const yes = "You may replace a disk"
	p.sees("#replace", yes)
	p.waits(`!/undefined|NaN/.test(document.getElementById("upkeep-panel").textContent)`)
	p.act("dataservice-1", "kill")
	p.sees("#replace", "Full redundancy is not confirmed")
	p.follow("zh")
	p.sees("#replace", "尚未确认冗余完整")
	p.follow("en")
	p.act("dataservice-2", "kill")
	startTwo(p)
	p.sees("#replace", yes)

	p.act("maintenance", "freeze")
	p.sees("#replace", "There is no report")
	p.waits(`document.getElementById("switches").hidden`)
	p.act("maintenance", "thaw")
	p.sees("#replace", yes)
}

// mayFail checks that the page says how many data services may still fail, and which may be switched off.
func mayFail(p *tab) {
	const yes = "You may replace a disk"
	p.sees("#replace", yes)
	p.sees("#may-fail", "may still fail: 2")
	p.sees("#switch-list td:nth-child(3)", "yes")
	p.act("dataservice-1", "kill")
	p.waits(reported("five") + " > 0 && " + reported("estimate") + " > 0")
	p.sees("#replace", "Full redundancy is not confirmed")
	p.act("dataservice-2", "kill")
	// "five" may have any value: a tiny object has three copies, of which these two services may hold just one.
	p.waits(reported("four") + " > 0 && " + reported("fewer") + " === 0")
	p.sees("#may-fail", "may still fail: 0")
	p.sees("#switch-list", "up✕ no") // a data service that is up must stay up
	startTwo(p)
	p.sees("#replace", yes)
	p.waits(reported("four") + " === 0 && " + reported("estimate") + " === 0")
}
