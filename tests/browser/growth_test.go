package browser

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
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
	p.sees("#commands", "sample-$i")
}

// add adds data service n with the button.
func (p *tab) add(n int) {
	p.t.Helper()
	p.click("#add")
	p.waits(shows(fmt.Sprint("dataservice-", n), "alive"))
}

// TestGrowth adds a data service. The page must show it, the shards that arrive, and the old copies that go.
func TestGrowth(t *testing.T) {
	onlyFor(t, "v11")
	t.Setenv("ORPHAN_AGE", "8s")
	s := newSetup(t)
	p := s.open(t, s.start(t, "../../v11"))
	p.putSixty()
	p.add(7)
	require.Contains(t, p.text("#commands"), "/7 ", "the page does not show the command")
	p.waits(files("dataservice-7") + " > 30 && " + files("dataservice-1") + " < 60")
	p.sees("#requests", "dataservice-7")
	p.sees("#moves", "Every shard is at home")
	p.act("dataservice-7", "kill")
	p.sees("#moves", "is down")
	p.click(`[data-key="get sample-1"]`)
	p.sees("#commands", "its SHA-256, made here, is right")
}
