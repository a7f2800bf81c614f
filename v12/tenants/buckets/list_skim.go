package buckets

import (
	"context"
	"errors"
	"iter"
	"slices"

	"gostore/chapter12/es"
)

// A listing for a client may skip far more than it returns: old versions, deleted keys, and all but
// one key of each folder. So it reads a page in three steps. It skims the outlines of the versions,
// chooses those that it needs, and fetches only their documents.
//
// The documents may then show that the choice was wrong, for example because a key was overwritten
// and swept meanwhile. In that case the listing reads the same page again, with all its documents.

// The number of outlines in a page lies between these two.
const (
	minSkim = 2
	maxSkim = 2000
)

// searchCost is about how many outlines take as long as one more search.
const searchCost = 256

// Selection says which versions a listing needs.
type Selection struct {
	Prefix      string
	Count       int  // how many entries the caller expects to read; it may read more
	OnlyCurrent bool // it needs no old versions, and no deleted keys

	// OnlyOpen is for multipart uploads. It needs none that have ended, which are those with a later
	// version than the first.
	OnlyOpen bool

	// FolderOf returns the start of a name if that is a folder, and otherwise "". One entry is enough
	// for each folder, and it may have only its name, number and hash. If FolderOf is nil, there are
	// no folders.
	FolderOf func(name string) string
}

func (sel Selection) folderOf(name string) string {
	if sel.FolderOf == nil {
		return ""
	}
	return sel.FolderOf(name)
}

// skipsName reports whether an outline shows that neither it nor an older version is needed.
func (sel Selection) skipsName(outline es.Outline) bool {
	if !outline.IsDeletion() {
		return false
	}

	hasEnded := outline.Version > 1
	return sel.OnlyCurrent || (sel.OnlyOpen && hasEnded)
}

// Select is like Versions, but leaves out most of the versions that the selection does not need.
// The caller must still skip the others.
func (s *Store) Select(ctx context.Context, selection Selection, after *es.Position) iter.Seq2[Entry, error] {
	reader := &skimmer{
		metadata:  s.Metadata,
		selection: selection,
		missing:   selection.Count,
		skimSize:  min(max(selection.Count, minSkim), maxSkim),
	}

	versions := walk(ctx, selection.Prefix, after, reader.readPage)
	return s.visible(ctx, versions, after)
}

// skimmer reads the pages of one listing.
type skimmer struct {
	metadata  *es.Client
	selection Selection
	missing   int // how many more versions the caller expects
	skimSize  int // how many outlines the next page has
}

// readPage is a pageReader that leaves out what the selection does not need.
func (s *skimmer) readPage(ctx context.Context, after es.Position) ([]es.Listed, *es.Position, error) {
	outlines, skimEnd, err := s.metadata.Skim(ctx, s.selection.Prefix, after, s.skimSize)
	if err != nil {
		return nil, nil, err
	}

	chosen := s.selection.choose(outlines, after, s.fetchSize())

	page, err := s.metadata.Fetch(ctx, chosen.outlines)
	if errors.Is(err, es.ErrMismatch) || slices.ContainsFunc(page, s.isHiddenInFolder) {
		s.skimSize = PageSize // the next skim may be wasted too
		return s.metadata.Page(ctx, s.selection.Prefix, after, PageSize)
	}
	if err != nil {
		return nil, nil, err
	}

	s.missing -= len(page)
	s.skimSize = s.nextSkimSize(len(outlines), chosen)

	hasSkippedFurther := skimEnd != nil && chosen.end.Name > skimEnd.Name
	if chosen.isFull || hasSkippedFurther {
		return page, &chosen.end, nil
	}
	return page, skimEnd, nil
}

// fetchSize returns how many documents the next page may have.
func (s *skimmer) fetchSize() int {
	if s.missing > 0 {
		return s.missing
	}
	return PageSize // some versions were not visible, and many more may follow
}

// isHiddenInFolder reports whether a version that may stand for a folder is one that clients do not
// see. Its outline looks like that of a delete marker.
func (s *skimmer) isHiddenInFolder(version es.Listed) bool {
	return HidesObject(version.Metadata) && s.selection.folderOf(version.Name) != ""
}

// nextSkimSize returns the size of the next page. A listing of large folders looks only at the
// first outline of each page, so it gets small pages. They grow again, because the next folders may
// be small enough to share a page.
func (s *skimmer) nextSkimSize(skimmed int, chosen choice) int {
	switch {
	case chosen.examined > 1 && len(chosen.outlines) == skimmed: // nothing was skipped
		return min(s.fetchSize(), maxSkim)
	case skimmed >= searchCost*max(chosen.examined, 1): // a search for each entry is cheaper
		return minSkim
	case chosen.examined > 1:
		return maxSkim
	default:
		return min(2*s.skimSize, maxSkim)
	}
}

// choice is the part of a page that a listing needs.
type choice struct {
	outlines []es.Outline
	examined int         // how many outlines were not in a folder or a key that was already settled
	end      es.Position // everything up to here is chosen or skipped
	isFull   bool        // the limit was reached before the end of the page
}

// choose picks up to limit outlines from a page that begins after a position.
func (sel Selection) choose(outlines []es.Outline, after es.Position, limit int) choice {
	chosen := choice{end: after}
	for _, outline := range outlines {
		if outline.Name < chosen.end.Name {
			continue
		}
		if len(chosen.outlines) == limit {
			chosen.isFull = true
			break
		}

		isNewest := outline.Name != chosen.end.Name || chosen.end.Version == beforeNewest
		chosen.examined++
		chosen.end = outline.Position

		nextName := es.Position{Name: outline.Name + "\x00", Version: beforeNewest}
		if sel.skipsName(outline) {
			chosen.end = nextName
			continue
		}
		if sel.OnlyCurrent {
			chosen.end = nextName
		}

		// An older version cannot stand for its folder, because it may have been replaced.
		if folder := sel.folderOf(outline.Name); folder != "" && isNewest {
			chosen.end = es.Position{Name: es.Following(folder), Version: beforeNewest}
			if outline.HasContent() {
				outline = outline.Bare() // clients see it, and that is all that the folder needs
			}
		}
		chosen.outlines = append(chosen.outlines, outline)
	}
	return chosen
}
