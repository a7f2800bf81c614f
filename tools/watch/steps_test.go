package watch

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// traceOf returns the trace of a log. Each of its lines is "SERVICE METHOD PATH STATUS BYTES", "broker" or
// "unrepaired". They are 10 ms apart. The blob is b, and has 1,000,000 bytes. files are "SERVICE SHARD STATE".
func traceOf(has features, log, files string) trace {
	t, at := trace{has: has, size: 1_000_000}, time.Unix(1, 0)
	for text := range strings.SplitSeq(log, ",") {
		at = at.Add(10 * time.Millisecond)
		l, words := line{Time: at}, strings.Fields(text)
		switch words[0] {
		case broker:
			l = questions([]message{{Exchange: "dataServers", Body: "b"}})[0]
		case "unrepaired":
			l = parse(`msg="repair failed" error="not all data services replied"`)
		default:
			l.Service, l.Method, l.Path = words[0], words[1], words[2]
			_, _ = fmt.Sscan(strings.Join(words[3:], " "), &l.Status, &l.bytes) // the bytes are optional
		}
		if l.Service == "api" {
			t.request = l
		}
		t.lines = append(t.lines, l)
	}
	for text := range strings.SplitSeq(files, ",") {
		if words := strings.Fields(text); len(words) > 0 {
			shard, _ := strconv.Atoi(words[1]) // a mistake fails the test
			f := storedFile{place: place{words[0], shard}, corrupt: strings.HasSuffix(words[2], "corrupt")}
			if strings.HasPrefix(words[2], "new") {
				f.modified = at
			}
			t.files = append(t.files, f)
		}
	}
	return t
}

// TestSteps checks that the picture tells what the logs say, and no more.
func TestSteps(t *testing.T) {
	v2 := features{Broker: true}
	v4 := features{Broker: true, Versions: true}
	v5 := features{Broker: true, Versions: true, Shards: true}
	v9 := features{Broker: true, Versions: true, Shards: true, Compression: true, Copies: true}
	const (
		three = "d0 GET /objects/b.0 200 900, d2 GET /objects/b.2 200 900, d3 GET /objects/b.3 200 900,"
		one   = "d1 GET /objects/b.1 200 900,"
		spare = "d4 GET /objects/b.4 200 900, api GET /objects/a 200"
		begun = ", d1 POST /temp/b.1 200, d5 POST /temp/b.5 200, d5 GET /objects/b.5 200 900,"
		fixed = "d1 PUT /temp/x 200, d5 PUT /temp/y 204"
		found = "request, lookup, broadcast, "
		four  = found + "read d0:0 d1:1 d2:2 d3:3, "
	)
	for name, test := range map[string]struct {
		has              features
		log, files, want string
	}{
		"one server": {features{}, "api PUT /objects/a 200", "", "request, save, response"},
		"its holder is down": {v2, "broker, api GET /objects/b 503", "d1 -1 old",
			"request, broadcast, silent d1:-1, failure"},
		"no such name": {v5, "api GET /objects/a 404", "", "request, lookup, failure"},
		"no metadata":  {v5, "api GET /objects/a 503", "", "request, failure"},
		"corrupt, and repaired": {v5, "broker," + three + one + spare + begun + fixed, "",
			four + "corrupt d1:1, spare d4:4, decode d0:0 d2:2 d3:3 d4:4, response, repair d1:1"},
		"corrupt, not repaired": {v5, "broker," + three + one + spare + ", unrepaired", "d1 1 corrupt",
			four + "corrupt d1:1, spare d4:4, decode d0:0 d2:2 d3:3 d4:4, response, unrepaired"},
		"corrupted after the request": {v5, "broker," + three + one + spare, "d1 1 new-corrupt",
			four + "extra d4:4, response"},
		"corrupt header": {v5, "broker," + three + one + "api GET /objects/a 200", "d1 1 corrupt",
			four + "corrupt d1:1, harmless, response"},
		"corrupt in chapter 4": {v4, "broker, d1 GET /objects/b 200, d1 POST /objects/b 404, api GET /objects/a 503", "",
			found + "read d1:-1, corrupt d1:-1, failure"},
		"missing": {v5, "broker," + three + spare + begun + fixed, "d1 1 new",
			found + "read d0:0 d2:2 d3:3, gone :1, spare d4:4, decode d0:0 d2:2 d3:3 d4:4, response, repair d1:1"},
		"tables are not blocks": {v9, "d0 GET /objects/b.0 200 900, broker, d0 GET /objects/b.0 200 28," +
			"d4 GET /objects/b.4 200 28, api GET /objects/a 503", "d1 1 old, d2 2 old",
			"request, lookup, direct d0:0, silent d1:1 d2:2, gone :3, broadcast, few d0:0 d4:4, failure"},
		"two shards on a data service": {v5, "d1 POST /temp/b.1 200, d1 POST /temp/b.2 200, d1 PUT /temp/x 204," +
			"d1 PUT /temp/y 200, api PUT /objects/a 200", "d1 1 old, d1 2 new",
			"request, upload d1:1 d1:2, commit d1:2, same d1:1, record, response"},
		"failed PUT": {v5, "broker, d1 POST /temp/b.1 200, d2 POST /temp/b.2 507, api PUT /objects/a 503", "",
			"request, broadcast, refuse d2:2, upload d1:1, drop d1:1, failure"},
	} {
		var got []string
		for _, s := range traceOf(test.has, test.log, test.files).steps() {
			for _, p := range s.Places {
				s.Kind += fmt.Sprintf(" %s:%d", p.Service, p.Shard)
			}
			got = append(got, s.Kind)
		}
		require.Equal(t, test.want, strings.Join(got, ", "), name)
	}
}

// TestLastRequest checks that a load does not take the picture from the request of a button.
func TestLastRequest(t *testing.T) {
	now := time.Unix(100, 0)
	r := lastRequest{opened: now}
	add := func(after time.Duration, service, id string) []line {
		now = now.Add(after)
		l := line{Time: now, Service: service, Method: "GET", ID: id}
		return r.add([]line{l}, func(service string) bool { return service == "api" }, now)
	}
	require.Nil(t, add(0, "api", "before the page was opened"))
	require.Nil(t, add(quiet, "data", buttonID))
	require.Len(t, add(quiet/2, "api", buttonID), 2)
	for range 5 {
		require.Nil(t, add(quiet/2, "api", "load"))
	}
	require.Len(t, add(quiet/2, "data", buttonID), 3, "a repair")
	require.Nil(t, add(quiet/2, "api", "curl"))
	require.Equal(t, "curl", add(quiet, "data", "other")[0].ID)
}
