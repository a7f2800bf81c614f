package suite

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"gostore/tools/cluster"
)

// delivery is a request that stores a file on a data service.
type delivery struct {
	route    string
	replaces bool // it replaces a corrupt file
}

// deliveries returns all ways in which a file reaches a data service, from chapter 4 on.
func (s *Store) deliveries() []delivery {
	all := []delivery{{route: "temp", replaces: true}}
	if s.chapter >= 9 {
		all = append(all, delivery{route: "objects", replaces: true})
	}
	if growing().has(s.chapter) {
		all = append(all, delivery{route: "maintenance", replaces: false})
	}
	return all
}

// deliver sends a file to a data service. It returns the first response that is not a 200, or else
// the last one.
func (s *Store) deliver(t *testing.T, p *cluster.Process, by delivery, name string, file []byte) Answer {
	t.Helper()
	route := p.URL() + "/" + by.route + "/"
	if by.route != "temp" {
		return s.Send(t, http.MethodPut, route+name, file)
	}

	header := http.Header{"Size": {strconv.Itoa(len(file))}}
	got := s.SendWith(t, http.MethodPost, route+name, header, nil)
	if got.Status != http.StatusOK {
		return got
	}

	upload := route + strings.TrimSpace(string(got.Body))
	got = s.Send(t, http.MethodPatch, upload, file)
	if got.Status != http.StatusOK {
		return got
	}

	return s.SendWith(t, http.MethodPut, upload, nil, nil)
}
