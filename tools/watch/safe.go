package watch

import (
	"crypto/subtle"
	"net"
	"net/http"
	"path"
)

// guard refuses requests whose Host is not a loopback address. Otherwise another site could read this page by pointing
// a name in its own domain to 127.0.0.1 (DNS rebinding).
func (p *Page) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host, _, err := net.SplitHostPort(r.Host); err != nil || host != "localhost" && !net.ParseIP(host).IsLoopback() {
			http.Error(w, "this page is served on loopback only: open the address that startup.sh has printed",
				http.StatusForbidden)
			return
		}
		header := w.Header()
		header.Set("Content-Security-Policy",
			"default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("Referrer-Policy", "no-referrer")
		header.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// serveCourse serves the website. The policy of guard would forbid its search form, and the inline styles of its
// pictures, which Firefox would then show in black.
func (p *Page) serveCourse(w http.ResponseWriter, r *http.Request) {
	policy := "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
	if path.Ext(r.URL.Path) == ".svg" {
		policy = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"
	}
	w.Header().Set("Content-Security-Policy", policy)
	http.StripPrefix("/course", p.course).ServeHTTP(w, r)
}

// withToken refuses requests without the token. A page of another origin cannot send this header: the browser would ask
// for permission first (CORS), which this server never grants.
func (p *Page) withToken(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !p.hasToken(r) {
			http.Error(w, "actions need the token in the address that startup.sh has printed: open that address",
				http.StatusForbidden)
			return
		}
		r.Header.Del("X-Token") // the store does not need it
		next.ServeHTTP(w, r)
	})
}

func (p *Page) hasToken(r *http.Request) bool {
	return subtle.ConstantTimeCompare([]byte(r.Header.Get("X-Token")), []byte(p.token)) == 1
}
