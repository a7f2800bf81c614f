package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"time"
)

const (
	maxRead     = 5000 // versions to read
	maxNames    = 100  // to show
	maxVersions = 20   // to show of each name: the newest
	// lag is how long the list may be outdated after a request: Elasticsearch finds a document only after the next
	// refresh.
	lag = 2500 * time.Millisecond
	// listInterval is the time between two reads if no request has changed the list. Maintenance changes it without a
	// request, and a server may fail at any time.
	listInterval = 5 * time.Second
)

var errNoMetadata = errors.New("the metadata cannot be reached")

// object is a name with its versions.
type object struct {
	Name     string    `json:"name"`
	Versions []version `json:"versions"` // oldest first; chapters 1 and 2 have one without number and hash
	Older    int       `json:"older"`    // how many versions are left out
}

// version is one version of an object, as GET /versions/ returns it.
type version struct {
	Name    string `json:"-"`
	Version int64  `json:"version"`
	Size    int64  `json:"size"`
	Hash    string `json:"hash"` // base64; empty for a delete marker
	Pieces  int64  `json:"pieces,omitempty"`
}

// listing is the event sent to the page.
type listing struct {
	Objects []object `json:"objects"`
	More    bool     `json:"more"`           // there are objects that are not shown
	Lost    bool     `json:"lost,omitempty"` // the list is empty because the metadata is lost
	// Failed means that the list cannot be read now. The other fields are from the last successful read, if any.
	Failed bool `json:"failed,omitempty"`
}

// objects is the list that a stream shows. It is read again soon after requests that may have changed it.
type objects struct {
	now, sent *listing
	until     time.Time // the list may be outdated until then
	at        time.Time // when it was last read
}

// due reports whether to read the list again. lines are the new lines of the logs.
func (o *objects) due(lines []line) bool {
	for _, l := range lines {
		if l.Method != "" && l.Method != http.MethodGet && l.Method != http.MethodHead {
			o.until = time.Now().Add(lag)
		}
	}

	if time.Now().Before(o.until) {
		return time.Since(o.at) > lag/4
	}
	return time.Since(o.at) > listInterval
}

// list reads the list. If that fails, the old objects stay, so that the reader can still try their buttons.
func (o *objects) list(ctx context.Context, s *stream) {
	read := s.page.listFiles
	if s.page.has.Versions {
		read = s.listVersions
	}

	found, err := read(ctx)
	o.at = time.Now()
	if err == nil {
		o.now = found
		return
	}

	old := cmp.Or(o.now, &listing{Objects: []object{}})
	o.now = &listing{Objects: old.Objects, More: old.More, Failed: true}
	o.until = time.Now().Add(lag) // try again soon
}

// lose empties the list. It is read again after the recovery, which does not appear in the logs of API services.
func (o *objects) lose() {
	o.now, o.until = &listing{Objects: []object{}, Lost: true}, time.Now().Add(lag)
}

// changed returns the list if it differs from the one that was sent last.
func (o *objects) changed() *listing {
	if o.now == nil || reflect.DeepEqual(o.now, o.sent) {
		return nil
	}
	o.sent = o.now
	return o.now
}

func (s *stream) listVersions(ctx context.Context) (found *listing, err error) {
	if slices.Contains(s.last.Servers, server{elasticsearch, dead}) {
		return nil, errNoMetadata // the stream would wait for each API service in vain
	}

	err = s.ask(ctx, "/versions/", func(body io.Reader) (err error) {
		found, err = versionsIn(body)
		return err
	})
	return found, err
}

// versionsIn reads a response to GET /versions/, up to maxNames and maxRead. It fails if the response breaks off.
func versionsIn(body io.Reader) (*listing, error) {
	found, decoder := &listing{Objects: []object{}}, json.NewDecoder(body)
	for read := 0; !found.More; read++ {
		var next struct {
			Name string
			version
		}
		err := decoder.Decode(&next)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}

		if read < maxRead {
			found.add(next.Name, next.version)
		} else {
			found.endBefore(next.Name)
		}
	}
	return found, nil
}

// add adds a version. The caller must add all versions of a name one after the other.
func (l *listing) add(name string, v version) {
	if last := len(l.Objects) - 1; last >= 0 && l.Objects[last].Name == name {
		l.Objects[last].add(v)
		return
	}
	if len(l.Objects) == maxNames {
		l.More = true
		return
	}
	l.Objects = append(l.Objects, object{Name: name, Versions: []version{v}})
}

// endBefore ends the list before a name whose newest version is unknown. Its row would show an old one as the newest.
func (l *listing) endBefore(name string) {
	l.Objects = slices.DeleteFunc(l.Objects, func(o object) bool { return o.Name == name })
	l.More = true
}

// add adds a newer version, and drops the oldest if there are too many.
func (o *object) add(v version) {
	o.Versions = append(o.Versions, v)
	if len(o.Versions) > maxVersions {
		o.Versions = o.Versions[1:]
		o.Older++
	}
}

// listFiles lists the objects of chapters 1 and 2, whose files are named after objects.
func (p *Page) listFiles(context.Context) (*listing, error) {
	sizes := map[string]int64{}
	found := &listing{Objects: []object{}}
	for _, process := range p.cfg.Cluster.All() {
		if process.Root == "" {
			continue
		}
		files, more := list(filepath.Join(process.Root, "objects"))
		found.More = found.More || more
		for _, file := range files {
			name, err := url.PathUnescape(file.Name())
			if info, failed := file.Info(); err == nil && failed == nil {
				sizes[name] = info.Size()
			}
		}
	}
	for name, size := range sizes {
		found.Objects = append(found.Objects, object{Name: name, Versions: []version{{Size: size}}})
	}
	slices.SortFunc(found.Objects, func(a, b object) int { return cmp.Compare(a.Name, b.Name) })
	if len(found.Objects) > maxNames {
		found.Objects, found.More = found.Objects[:maxNames], true
	}
	return found, nil
}
