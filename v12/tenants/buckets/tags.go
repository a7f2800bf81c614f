package buckets

import (
	"context"
	"encoding/json"
	"fmt"

	"gostore/chapter12/es"
	"gostore/common/hash"
)

// The tags of a PUT are in the headers of its version, and never change. Tags that are set later
// have a document of their own. Both are encoded like a query: a=1&b=2.

// Tag is a tag of a bucket or an object.
type Tag struct{ Key, Value string }

// TagsHeader has the tags that a version was added with.
const TagsHeader = "X-Amz-Tagging"

// TagsPrefix is how the ID of a TagDocument begins.
const TagsPrefix = "tags:"

// laterTags is the content of a TagDocument.
type laterTags struct {
	Tags string `json:"tags"`

	// Fingerprint is that of the version, or "" if an earlier chapter has stored the tags.
	Fingerprint string `json:"fingerprint"`
}

// TagDocument returns the document for the tags that a version gets after its PUT.
func (s *Store) TagDocument(version es.Metadata) *es.Document {
	return s.Metadata.Document(tagsID(version))
}

func tagsID(version es.Metadata) string {
	nameHash := hash.Of([]byte(version.Name))
	return fmt.Sprintf("%s%s:%d", TagsPrefix, nameHash.Hex(), version.Version)
}

// SetTags replaces the tags of a version.
func (s *Store) SetTags(ctx context.Context, version es.Metadata, tags string) error {
	later := laterTags{Tags: tags, Fingerprint: Fingerprint(version)}
	return s.TagDocument(version).Overwrite(ctx, later)
}

// Tags returns the current tags of a version.
func (s *Store) Tags(ctx context.Context, version es.Metadata) (string, error) {
	var source json.RawMessage
	if err := s.TagDocument(version).Load(ctx, &source); err != nil {
		return "", err
	}
	return currentTags(version, source)
}

// Tagged is the result of TagsOf for one version.
type Tagged struct {
	Tags string
	Err  error // its document is damaged
}

// TagsOf is like Tags, with many versions per request. The result has the order of versions.
func (s *Store) TagsOf(ctx context.Context, versions []es.Metadata) ([]Tagged, error) {
	ids := make([]string, len(versions))
	for i, version := range versions {
		ids[i] = tagsID(version)
	}

	sources, err := s.Metadata.LoadDocuments(ctx, ids)
	if err != nil {
		return nil, err
	}

	all := make([]Tagged, len(versions))
	for i, version := range versions {
		all[i].Tags, all[i].Err = currentTags(version, sources[ids[i]])
	}
	return all, nil
}

// currentTags returns the tags of a version whose TagDocument has this source, which is nil if
// there is no such document.
func currentTags(version es.Metadata, source json.RawMessage) (string, error) {
	original := version.Headers[TagsHeader]
	if source == nil {
		return original, nil
	}

	later := laterTags{Tags: original}
	if err := json.Unmarshal(source, &later); err != nil {
		return "", fmt.Errorf("document %q is damaged: %w", tagsID(version), err)
	}

	// A recovery may have kept the tags of a lost version, whose number this one has got.
	if later.Fingerprint != "" && later.Fingerprint != Fingerprint(version) {
		return original, nil
	}
	return later.Tags, nil
}
