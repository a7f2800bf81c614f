package main

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// pageFolders is the size of a page of folders. It is small, because each needs a search of its own.
const pageFolders = 10

// pageRequest asks for as many keys or folders as it expects.
type pageRequest struct {
	bucket    string
	prefix    string
	after     string
	delimiter string
	want      []string
}

func smallPage() pageRequest {
	return pageRequest{bucket: smallBucket, want: keysIn("", 0, smallKeys)}
}

func keysIn(folder string, first, n int) (keys []string) {
	for i := range n {
		keys = append(keys, folder+keyOf(first+i))
	}
	return keys
}

// listSmallStore measures a listing before anything is loaded.
func (r *costRun) listSmallStore(ctx context.Context) {
	const warmUps = 3
	for range warmUps {
		r.list(ctx, "", smallPage())
	}

	r.sampleIdle(ctx, func() {})
	r.record(r.list(ctx, "small store", smallPage()))
}

// listBuckets measures listings of the small bucket, and at three places in the large one.
func (r *costRun) listBuckets(ctx context.Context) {
	r.record(r.list(ctx, "small bucket", smallPage()))
	if r.shape == shapePieces || r.shape == shapeDeleted {
		return // the large bucket has too few keys to fill pages
	}

	var folders []string
	firstKeys := map[string]int{}
	for i := 0; i < r.size; i += keysPerFolder {
		folders = append(folders, folderOf(i))
		firstKeys[folderOf(i)] = i
	}
	slices.Sort(folders)

	perPage := min(pageFolders, len(folders))
	for half, place := range []string{"start", "middle", "end"} {
		first := (len(folders) - perPage) * half / 2
		folder := folders[first]
		before := folder[:len(folder)-1] // without the slash, it sorts directly before the folder

		keys := keysIn(folder, firstKeys[folder], keysPerFolder)
		ofKeys := pageRequest{bucket: largeBucket, after: before, want: keys}
		r.record(r.list(ctx, "keys, "+place, ofKeys))

		ofFolders := pageRequest{bucket: largeBucket, after: before, delimiter: "/", want: folders[first:][:perPage]}
		r.record(r.list(ctx, "folders, "+place, ofFolders))

		if place == "middle" {
			inFolder := pageRequest{bucket: largeBucket, prefix: folder, delimiter: "/", want: keys}
			r.record(r.list(ctx, "in a folder", inFolder))
		}
	}
}

// list requests a page again and again: for each round at least once, and for half a second.
func (r *costRun) list(ctx context.Context, name string, request pageRequest) finding {
	end := time.Now().Add(time.Duration(r.options.rounds) * time.Second / 2)
	before := r.meter.read()

	var err error
	pages := 0
	for err == nil && (pages < r.options.rounds || time.Now().Before(end)) {
		err = r.checkPage(ctx, request)
		pages++
	}

	f := r.newFinding(name, before, r.meter.read())
	f.pages = pages
	f.err = err
	return f
}

// checkPage requests a page, and returns an error unless it has exactly the expected entries.
func (r *costRun) checkPage(ctx context.Context, p pageRequest) error {
	if err := r.forgetQueries(ctx); err != nil {
		return err
	}

	page, err := r.s3.core.ListObjectsV2(p.bucket, p.prefix, p.after, "", p.delimiter, len(p.want))
	if err != nil {
		return err
	}

	var got []string
	for _, object := range page.Contents {
		got = append(got, object.Key)
	}
	for _, folder := range page.CommonPrefixes {
		got = append(got, folder.Prefix)
	}
	if !slices.Equal(got, p.want) {
		return fmt.Errorf("the page's %d entries are not the %d from %s on", len(got), len(p.want), p.want[0])
	}
	return ctx.Err()
}
