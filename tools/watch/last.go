package watch

import (
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"gostore/common/hash"
	"gostore/common/names"
	"gostore/tools/cluster"
	"gostore/tools/watch/shardfile"
)

const (
	// buttonID is the prefix of the X-Request-Id of a request that the reader has sent with a button.
	buttonID = "button-"
	// quiet is how long any other request must stay the newest to be shown. Nobody could follow a burst.
	quiet = time.Second
	// maxRecent is how many lines are remembered. The line of a client's request comes after those that it has caused.
	maxRecent = 5000
)

// lastRequest chooses the request that the picture shows, and collects what the services have said about it.
type lastRequest struct {
	opened        time.Time // of earlier requests, the stream has only some lines
	recent        []line    // of all services, and the questions on the broker
	newest, shown line      // requests of clients
}

// add adds new lines. It returns all lines of the request to show, or nil if there is nothing new about it.
func (r *lastRequest) add(lines []line, isAPI func(service string) bool, now time.Time) (own []line) {
	before := r.shown
	for _, l := range lines {
		if l.Method != "" && isAPI(l.Service) && l.Time.After(r.opened) {
			r.newest = l
			if strings.HasPrefix(l.ID, buttonID) {
				r.shown = l
			}
		}
	}
	if now.Sub(r.newest.Time) >= quiet {
		r.shown = r.newest
	}
	r.recent = append(r.recent[max(0, len(r.recent)-maxRecent):], lines...)
	isOwn := func(l line) bool { return l.ID != "" && l.ID == r.shown.ID }
	if r.shown == before && !slices.ContainsFunc(lines, isOwn) {
		return nil
	}
	return filter(r.recent, isOwn)
}

// story is the event about the last request. It is sent again when more is known, for example after a repair.
type story struct {
	Request line   `json:"request"`
	Steps   []step `json:"steps"`
}

// sendStory sends the story of the last request, if new lines have changed it.
func (s *stream) sendStory(lines []line) error {
	isAPI := func(name string) bool {
		return slices.ContainsFunc(s.page.cfg.Cluster.API, func(api *cluster.Process) bool { return api.Name == name })
	}
	own := s.request.add(lines, isAPI, time.Now())
	if own == nil {
		return nil
	}
	t := trace{has: s.page.has, request: s.request.shown, lines: own}
	s.page.inspect(&t)
	return s.event("story", story{t.request, t.steps()})
}

// inspect adds to a trace what the disks say about its blob.
func (p *Page) inspect(t *trace) {
	t.size = -1
	for i, file := range p.filesNamed(t.blob()) {
		for _, process := range p.cfg.Cluster.All() {
			path := pathOf(process.Root, file)
			info, err := os.Stat(path)
			if process.Root == "" || err != nil {
				continue
			}
			found := storedFile{place: place{process.Name, -1}, modified: info.ModTime()}
			// A file that the page has never shown may be too large to verify now.
			if _, shown := p.verdicts.get(path); shown {
				state, _ := p.stateOf(path)
				found.corrupt = state == corrupt
			}
			if p.has.Shards {
				found.Shard, t.size = i, max(t.size, p.blobSize(path, info.Size()))
			}
			t.files = append(t.files, found)
		}
	}
}

// filesNamed returns the files of a blob, as a path names it. There are none if the name is invalid.
func (p *Page) filesNamed(blob string) (files []string) {
	var err error
	if !p.has.Versions {
		name, _ := names.FromPath("/objects/" + blob) // filesOf refuses an empty name
		files, err = p.filesOf(name, "")
	} else if content, invalid := hash.ParseHex(blob); invalid == nil {
		files, err = p.filesOf("", content.String())
	}
	if err != nil {
		return nil
	}
	return files
}

// blobSize returns the size of the blob from the header of a shard file, or −1 if the header is not intact.
func (p *Page) blobSize(path string, fileSize int64) int64 {
	f, err := os.Open(path)
	if err != nil {
		return -1
	}
	defer f.Close() // ignore the error: the file was only read

	size, err := shardfile.BlobSize(io.NewSectionReader(f, 0, fileSize), p.has.shardFormat())
	if err != nil {
		return -1
	}
	return size
}
