package browser

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"

	"gostore/tools/ci"
)

// credentialsPage sends a PUT, which needs a preflight request, and reads a header of a GET.
const credentialsPage = `<!doctype html><p id="result"></p>
<script>
	const headers = {"X-Object-Meta-Pet": "cat", "Digest": "SHA-256=LXEWQrcmsEQBYnyp+6wy9chTD7GQPMTbAiWHF5IaSIE="};
	async function send(url, credentials) {
		try {
			await fetch(url, {method: "PUT", body: "x", headers, credentials});
			const response = await fetch(url, {credentials});
			result.textContent = response.status + " " + response.headers.get("X-Object-Meta-Pet");
		} catch {
			result.textContent = "blocked";
		}
	}
</script>`

// TestCredentials checks that a page may send credentials only if ALLOWED_ORIGINS lists its origin by name.
func TestCredentials(t *testing.T) {
	ci.Only(t)
	app := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, credentialsPage) // the tab may be closed
	})
	named := httptest.NewServer(app)
	defer named.Close()
	other := httptest.NewServer(app)
	defer other.Close()

	t.Setenv("ALLOWED_ORIGINS", "*, "+named.URL+"/")
	s := newSetup(t)
	first := reserve(t)
	s.startAt(t, "../../v6", t.TempDir(), first)

	p := s.newTab(t)
	for _, test := range []struct{ origin, credentials, want string }{
		{named.URL, "include", "200 cat"},
		{other.URL, "include", "blocked"},
		{other.URL, "omit", "200 cat"},
	} {
		script := fmt.Sprintf(`void send("http://localhost:%d/objects/pet", %q)`, first+apiOffset, test.credentials)
		p.do(chromedp.Navigate(test.origin), chromedp.Evaluate[chromedp.Void](script))
		p.sees("#result", test.want)
	}
}
