package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/buckets"
	"gostore/chapter12/es"
)

// usage counts what clients can read, before compression, deduplication and parity. Its memory grows only with the
// number of buckets.
func (a *admin) usage(cmd *cobra.Command, _ []string) error {
	metadata, err := a.metadata()
	if err != nil {
		return err
	}
	store, read := buckets.Store{Metadata: metadata}, 0
	all, _, err := store.All(cmd.Context())
	if err = cmp.Or(err, metadata.RefreshVersions(cmd.Context())); err != nil {
		return err
	}
	type count struct {
		Objects     uint64 `json:"objects"`
		Bytes       uint64 `json:"bytes"`
		OldVersions uint64 `json:"oldVersions"`
		OldBytes    uint64 `json:"oldBytes"`
	}
	counts := map[string]*count{"": {}} // names of the native API need no bucket
	for name := range all {
		counts[name] = &count{}
	}
	for v, err := range store.Versions(cmd.Context(), "", &es.Position{Name: "\x01"}) { // after the multipart uploads
		if err != nil {
			return err
		}
		bucket := v.Name[:max(strings.Index(v.Name, "/"), 0)]
		if c := cmp.Or(counts[bucket], counts[""]); v.Hash != "" && v.IsLatest {
			c.Objects, c.Bytes = c.Objects+1, c.Bytes+uint64(v.Size)
		} else if v.Hash != "" {
			c.OldVersions, c.OldBytes = c.OldVersions+1, c.OldBytes+uint64(v.Size)
		}
		if read++; read%1000 == 0 {
			a.progress("%d versions read, now at %.40q", read, v.Name)
		}
	}
	lines := []string{"BUCKET\tOBJECTS\tSIZE\tOLD VERSIONS\tOLD SIZE"}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		c := counts[name]
		lines = append(lines, fmt.Sprintf("%s\t%d\t%s\t%d\t%s", cmp.Or(name, "(no bucket)"), c.Objects,
			humanize.IBytes(c.Bytes), c.OldVersions, humanize.IBytes(c.OldBytes)))
	}
	return a.print(counts, lines...)
}
