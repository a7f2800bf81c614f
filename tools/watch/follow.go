package watch

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// follow serves GET /requests/ID: the log lines of a request from all services, sorted by time. It searches only
// the end of long logs.
func (p *Page) follow(w http.ResponseWriter, r *http.Request) {
	var found []string
	for _, log := range p.openLogs(nil) {
		log.offset = 0
		for text := range strings.Lines(log.read()) {
			if attrs, _ := fields(strings.TrimSuffix(text, "\n")); attrs["request_id"] == r.PathValue("id") {
				found = append(found, text)
			}
		}
	}
	slices.Sort(found) // a line begins with its time
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprint(w, strings.Join(found, "")) //nolint:errcheck // an error means that the page was closed
}
