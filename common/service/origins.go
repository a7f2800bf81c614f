package service

import (
	"regexp"
	"strings"
)

// validOrigin matches SCHEME://HOST and SCHEME://HOST:PORT. Apps and browser extensions have
// schemes of their own. It does not match the origin "null", which any page can take on.
var validOrigin = regexp.MustCompile(`^[a-z][a-z0-9+.-]*://(\w[\w.-]*|\[[0-9a-f:]+\])(:[1-9][0-9]{0,4})?$`)

// Origins returns an optional list of web origins, written as browsers send them. An item may also
// be "*".
func (e *Env) Origins(name, usage string) []string {
	var origins []string
	for i, item := range e.List(name, usage) {
		origin := normalizeOrigin(item)
		if item != "*" && !validOrigin.MatchString(origin) {
			e.Invalidf("%s: item %d is neither * nor an origin such as https://app.example:8443, "+
				"in ASCII and without a path or a wildcard", name, i+1)
		}
		origins = append(origins, origin)
	}
	return origins
}

// normalizeOrigin returns origin in lower case, without a final slash or a default port.
func normalizeOrigin(origin string) string {
	origin = strings.ToLower(origin)
	origin = strings.TrimSuffix(origin, "/")

	switch {
	case strings.HasPrefix(origin, "http://"):
		return strings.TrimSuffix(origin, ":80")
	case strings.HasPrefix(origin, "https://"):
		return strings.TrimSuffix(origin, ":443")
	}
	return origin
}
