package browser

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// files returns a JavaScript expression: the number of files that the picture shows for a data service.
func files(service string) string {
	return fmt.Sprintf(`Number(document.querySelector('[data-name=%q]')?.ariaLabel.match(/files: (\d+)/)?.[1])`, service)
}

// putSixty uses the button that stores 60 objects, and waits until the picture shows their shards.
func (p *tab) putSixty() {
	p.t.Helper()
	p.click("#many")
	for n := 1; n <= 60; n++ { // wait for progress: the time for all of them depends on the machine
		p.waits(fmt.Sprint(files("dataservice-1"), " >= ", n))
	}
	p.sees("#grow-result", "60 objects are stored")
}

// add adds data service n with the button.
func (p *tab) add(n int) {
	p.t.Helper()
	p.click("#add")
	p.waits(shows(fmt.Sprint("dataservice-", n), "alive"))
}

// TestGrowth adds a data service. The page must show it, the shards that arrive, and the old copies that go. Before
// that, with a long list of objects, the result of a GET must still be visible.
func TestGrowth(t *testing.T) {
	ci.Only(t)
	t.Setenv("ORPHAN_AGE", "8s")
	s := newSetup(t)
	p := s.open(t, s.start(t, "../../v11"))
	p.putSixty()
	p.waits(`document.querySelectorAll("#object-list .name").length === 60`)
	require.Less(t, eval[int](p, `document.getElementById("objects").offsetHeight`), 500, "the list must scroll")
	for _, service := range killThree(p, "sample-9") { // the last in the list
		p.act(service, "start")
		p.waits(shows(service, "alive"))
	}
	p.add(7)
	p.sees("#grow-result", "A new data service has started")
	require.Contains(t, p.text("#commands"), "/7 ", "the page does not show the command")
	p.waits(files("dataservice-7") + " > 30 && " + files("dataservice-1") + " < 60")
	p.sees("#requests", "dataservice-7")
	p.sees("#moves", "Every shard is at home")
	p.act("dataservice-7", "kill")
	p.sees("#moves", "is down")
	require.Contains(t, p.get("sample-1"), verified)
}
