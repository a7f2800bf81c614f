package watch

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// step is one thing that happened during a request. assets/story.js has a caption for each kind.
type step struct {
	Kind   string  `json:"kind"`
	Places []place `json:"places,omitempty"`
	Detail string  `json:"detail,omitempty"` // an error from a log
}

// place is a shard on a data service.
type place struct {
	Service string `json:"service"` // empty if no data service has the shard
	Shard   int    `json:"shard"`   // −1 for a whole object
}

// trace is all that the page knows about a request. If the request touches several blobs, the steps are about the
// first.
type trace struct {
	has     features
	request line   // of the API service
	lines   []line // all with its ID. A repair has the ID of the request that found the damage.
	files   []storedFile
	size    int64 // of the blob; −1 if no shard says it
}

// storedFile is a file of the blob, as it is now.
type storedFile struct {
	place
	modified time.Time
	corrupt  bool
}

// steps returns what happened, in order. A data service logs each request that it serves, so those steps are
// certain. Elasticsearch has no log here: its steps follow from the result.
func (t trace) steps() []step {
	steps := []step{{Kind: "request"}}
	reads := t.request.Method == http.MethodGet || t.request.Method == http.MethodHead
	succeeded := t.request.Status < http.StatusMultipleChoices
	named := strings.HasPrefix(t.request.Path, "/objects/") || strings.HasPrefix(t.request.Path, "/versions/")
	switch {
	case !t.has.Broker:
		if succeeded && named {
			steps = append(steps, step{Kind: choose(reads, "load", "save")})
		}
	case strings.HasPrefix(t.request.Path, "/locate/"):
		steps = append(steps, t.asking()...)
	case reads:
		if t.has.Versions && (t.blob() != "" || named && (succeeded || t.request.Status == http.StatusNotFound)) {
			steps = append(steps, step{Kind: "lookup"})
		}
		steps = append(steps, t.reading()...)
	default:
		steps = append(steps, t.writing()...)
		if t.has.Versions && succeeded && (named || t.blob() != "") {
			steps = append(steps, step{Kind: "record"})
		}
	}
	end := choose(t.failed(), choose(succeeded, "cut", "failure"), "response")
	steps = append(steps, step{Kind: end, Detail: t.request.problem})
	if reads {
		steps = append(steps, t.repairing()...)
	}
	return steps
}

// failed reports whether the response was an error, or broke off.
func (t trace) failed() bool {
	return t.request.Status >= http.StatusBadRequest || t.request.problem != ""
}

// asking returns how the API service looked for the blob.
func (t trace) asking() []step {
	steps := stepAt("homes", placesOf(filter(t.sent(http.MethodGet, "/locate/"), t.isBeforeRepair)))
	if slices.ContainsFunc(t.lines, func(l line) bool { return l.Service == broker }) {
		steps = append(steps, step{Kind: "broadcast"})
	}
	return steps
}

// reading returns the steps of a GET. It names each shard once, however often the API service has tried it.
func (t trace) reading() []step {
	all := filter(t.sent(http.MethodGet, "/objects/"), t.isBeforeRepair)
	tables := filter(all, t.isTable)
	blocks := filter(all, func(l line) bool { return isSuccess(l) && !t.isTable(l) })
	read := placesOf(blocks)
	data, parity := filter(read, isData), filter(read, isParity)
	damaged := filter(read, t.wasCorrupt)
	answered := placesOf(filter(all, isSuccess))

	faults := slices.Concat(stepAt("corrupt", filter(damaged, isData)), t.unread(all, len(parity) > 0))
	steps := slices.Concat(t.asking(), stepAt("read", data), faults)
	// From chapter 9 on, a small blob is read from its homes. The API service asks only if that fails.
	if t.has.Copies && len(blocks) > 0 && (len(tables) == 0 || blocks[0].start().Before(tables[0].start())) {
		steps = slices.Concat(stepAt("direct", data), faults, t.asking())
	}
	steps = slices.Concat(steps, stepAt(choose(len(faults) > 0, "spare", "extra"), parity),
		stepAt("corrupt", filter(damaged, isParity)))
	switch left := without(answered, damaged); {
	case t.has.Shards && t.failed() && len(left) < len(t.needed()):
		return append(steps, stepAt("few", left)...)
	case !t.has.Shards || t.failed() || len(faults) == 0:
		return steps
	case len(parity) == 0:
		return append(steps, step{Kind: "harmless"})
	}
	return append(steps, stepAt("decode", without(read, damaged))...)
}

// unread returns why the shards that a GET needs did not arrive. reads are its requests to data services.
func (t trace) unread(reads []line, replaced bool) []step {
	if t.blob() == "" || !replaced && !t.failed() {
		return nil
	}
	var silent, gone []place
	for _, shard := range t.needed() {
		asked := filter(reads, func(l line) bool { return l.shard == shard })
		held := filter(t.files, func(f storedFile) bool {
			return f.Shard == shard && !slices.Contains(t.committed(http.StatusOK), f.place)
		})
		switch {
		case slices.ContainsFunc(asked, isSuccess):
		case len(held) > 0:
			silent = append(silent, held[0].place)
		case len(asked) > 0:
			gone = append(gone, place{asked[0].Service, shard})
		default:
			gone = append(gone, place{Shard: shard})
		}
	}
	return slices.Concat(stepAt("silent", silent), stepAt("gone", gone))
}

// needed returns the shards that a GET reads if all is well.
func (t trace) needed() []int {
	if !t.has.Shards {
		return []int{-1}
	}
	return filter([]int{0, 1, 2, 3}, func(shard int) bool { return t.size < 0 || !t.has.isPadding(shard, t.size) })
}

// wasCorrupt reports whether a file that the request has read was corrupt: the repair has replaced it, the
// check of chapter 4 has refused it, or it still is.
func (t trace) wasCorrupt(p place) bool {
	refused := filter(t.sent(http.MethodPost, "/objects/"), func(l line) bool { return l.Status == http.StatusNotFound })
	found := slices.Concat(t.committed(http.StatusOK), placesOf(refused))
	return slices.Contains(found, p) || slices.ContainsFunc(t.files, func(f storedFile) bool {
		return f.place == p && f.corrupt && f.modified.Before(t.request.Time)
	})
}

// isTable reports whether a GET has read only the table at the end of a shard. rs.Layout.TableSize has the rule.
func (t trace) isTable(l line) bool {
	const stripe, checksum = 512 << 10, 4
	entry := choose[int64](t.has.Copies, 12, 8) // the format changes in chapter 9
	return t.has.Compression && isSuccess(l) && l.bytes == (t.size+stripe-1)/stripe*entry+checksum
}

// isBeforeRepair reports whether a line belongs to a GET itself. A repair begins its uploads before it reads. A frozen
// data service may serve a request long after the API service has given up.
func (t trace) isBeforeRepair(l line) bool {
	const precision = 2 * time.Millisecond // of the times in two lines
	end := t.request.Time.Add(time.Second)
	if uploads := t.sent(http.MethodPost, "/temp/"); len(uploads) > 0 && uploads[0].start().Before(end) {
		end = uploads[0].start().Add(precision)
	}
	return l.start().Before(end)
}

// repairing returns what the repair after a GET has done so far.
func (t trace) repairing() []step {
	if rebuilt := t.committed(http.StatusOK); len(rebuilt) > 0 {
		return stepAt("repair", rebuilt)
	}
	for _, l := range t.lines {
		if strings.HasPrefix(l.Note, `"repair failed"`) {
			return []step{{Kind: "unrepaired", Detail: l.problem}}
		}
	}
	return nil
}

// writing returns the steps of a PUT.
func (t trace) writing() []step {
	whole, begun := t.sent(http.MethodPut, "/objects/"), t.sent(http.MethodPost, "/temp/")
	checks := t.sent(http.MethodPost, "/objects/")
	stored := stepAt("store", placesOf(filter(whole, isSuccess)))
	steps := slices.Concat(t.asking(), stored)
	if t.has.Copies { // a small blob goes to its homes first
		steps = slices.Concat(stored, t.asking())
	}
	for _, l := range slices.Concat(checks, whole, begun) {
		if !isSuccess(l) {
			steps = append(steps, step{"refuse", placesOf([]line{l}), l.problem})
		}
	}
	uploads := placesOf(filter(begun, isSuccess))
	added, same := t.committed(http.StatusOK), t.committed(http.StatusNoContent)
	same = append(without(same, added), placesOf(filter(checks, isSuccess))...)
	steps = slices.Concat(steps, stepAt("upload", uploads), stepAt("commit", added), stepAt("same", same))
	if t.failed() {
		steps = append(steps, stepAt("drop", without(uploads, slices.Concat(added, same)))...)
	}
	return steps
}

// committed returns the uploads whose commit had this status: 200 for a new file, 204 if the data service had the same
// bytes. The path of a commit does not name the shard. If a data service got several, the files show which are new.
func (t trace) committed(status int) []place {
	const tick = 10 * time.Millisecond // of the clock for modification times
	uploads := filter(t.sent(http.MethodPost, "/temp/"), isSuccess)
	return placesOf(filter(uploads, func(upload line) bool {
		here := func(l line) bool { return l.Service == upload.Service }
		commits := filter(t.lines, func(l line) bool {
			return here(l) && l.Method == http.MethodPut && strings.HasPrefix(l.Path, "/temp/")
		})
		commits = commits[:min(len(commits), len(filter(uploads, here)))] // later ones are for other blobs
		if n := len(filter(commits, func(l line) bool { return l.Status == status })); n == 0 || n == len(commits) {
			return n > 0
		}
		return (status == http.StatusOK) == slices.ContainsFunc(t.files, func(f storedFile) bool {
			return f.place == place{upload.Service, upload.shard} && f.modified.After(upload.start().Add(-tick))
		})
	}))
}

// blob returns the name that data services have for the blob, without the number of a shard. It is empty if the request
// did not get that far.
func (t trace) blob() string {
	for _, l := range t.lines {
		if blob, _ := t.fileOf(l); blob != "" {
			return blob
		}
	}
	return ""
}

// fileOf returns what a request to a data service, or a question on the broker, is about.
func (t trace) fileOf(l line) (blob string, shard int) {
	dir, file, _ := strings.Cut(strings.TrimPrefix(l.Path, "/"), "/")
	namesFile := dir == "objects" || dir == "locate" || dir == "temp" && l.Method == http.MethodPost
	if l.Service == t.request.Service || !namesFile {
		return "", -1
	}
	blob, number, _ := strings.Cut(file, ".")
	if shard, err := strconv.Atoi(number); err == nil && t.has.Shards {
		return blob, shard
	}
	return file, -1
}

// sent returns the requests about the blob that data services have served, in the order in which they began.
func (t trace) sent(method, prefix string) (found []line) {
	first := t.blob()
	for _, l := range t.lines {
		blob, shard := t.fileOf(l)
		if blob != "" && blob == first && l.Method == method && strings.HasPrefix(l.Path, prefix) {
			l.shard = shard
			found = append(found, l)
		}
	}
	slices.SortStableFunc(found, func(a, b line) int { return a.start().Compare(b.start()) })
	return found
}

// placesOf returns the distinct places of lines that sent has returned, by shard.
func placesOf(lines []line) (places []place) {
	for _, l := range lines {
		places = append(places, place{l.Service, l.shard})
	}
	slices.SortFunc(places, func(a, b place) int { return cmp.Or(a.Shard-b.Shard, cmp.Compare(a.Service, b.Service)) })
	return slices.Compact(places)
}

// stepAt returns one step, or none if there are no places.
func stepAt(kind string, places []place) []step {
	if len(places) == 0 {
		return nil
	}
	return []step{{Kind: kind, Places: places}}
}

func isSuccess(l line) bool { return l.Status < http.StatusMultipleChoices }
func isData(p place) bool   { return p.Shard < dataShards }
func isParity(p place) bool { return p.Shard >= dataShards }

func without(places, others []place) []place {
	return filter(places, func(p place) bool { return !slices.Contains(others, p) })
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !keep(v) })
}

func choose[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}
