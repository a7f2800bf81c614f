package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

const (
	chapter1, chapter5 = "../../v1", "../../v5"
	smallCells         = "1KiBx2,64KiBx1"
)

// optionsFor returns options for a short run.
func optionsFor(t *testing.T, args ...string) options {
	few := []string{"-rounds", "2", "-volume", "64KiB", "-dir", t.TempDir()}
	o, err := parse(append(few, args...))
	require.NoError(t, err)
	return o
}

// run is like the command, and discards the report.
func run(ctx context.Context, o options, w io.Writer) error { return newReport(nil).run(ctx, o, w) }

// measure returns what a run prints, and its report.
func measure(t *testing.T, o options) (string, *report) {
	var printed strings.Builder
	r := newReport(nil)
	require.NoError(t, r.run(t.Context(), o, &printed))
	requireEmpty(t, o.dir)

	for _, target := range r.Targets {
		for _, result := range target.Results {
			require.Zero(t, result.total().Errors, "%s %s", target.Name, result.title())
		}
	}
	return printed.String(), r
}

func requireEmpty(t *testing.T, dir string) {
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left, "nothing is left behind")
}

func TestChapterIsMeasured(t *testing.T) {
	ci.Only(t)
	printed, r := measure(t, optionsFor(t, "-cells", smallCells, chapter1))
	require.Contains(t, printed, "| put 1KiBx2 ")
	require.NotContains(t, printed, "degraded 1KiBx2", "it has one server")
	require.Len(t, r.Targets, 1)
	v1 := r.Targets[0]
	require.Equal(t, chapter1, v1.Name)
	require.Positive(t, v1.Peak)
	require.Len(t, v1.Results, 4*2, "loads and cells")
	for _, result := range v1.Results {
		require.Len(t, result.Rounds, 2)
		for _, round := range result.Rounds {
			require.Equal(t, result.ops(64<<10), round.Ops)
			require.Equal(t, int64(round.Ops)*result.Size, round.Bytes)
			require.Zero(t, round.Errors)
			require.Positive(t, round.Seconds)
		}
		require.Positive(t, result.Millis.P50)
		require.GreaterOrEqual(t, result.Millis.P99, result.Millis.P50)
	}
	require.Len(t, v1.Limits, 2)
	for _, limit := range v1.Limits {
		for _, load := range []load{loadPut, loadGet, loadMixed} {
			require.Positive(t, limit.Bounds[load])
		}
	}
}

func TestServicesAreProfiledAndServersCounted(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	dir := t.TempDir()
	o := optionsFor(t, "-loads", "get", "-cells", "1KiBx1", "-rounds", "1", "-profile", dir, chapter5)
	printed, r := measure(t, o)
	require.NotContains(t, printed, "put 1KiBx1", "it was not requested")
	require.Contains(t, r.Targets[0].Peaks, "rabbitmq+elasticsearch")
	require.Len(t, r.Targets[0].Peaks, dataServices+2)
	profiles, err := filepath.Glob(filepath.Join(dir, "v5", "get-1KiBx1", "apiservice-1-1-*.pprof"))
	require.NoError(t, err)
	require.NotEmpty(t, profiles)
	content, err := os.ReadFile(profiles[0])
	require.NoError(t, err)
	require.True(t, bytes.HasPrefix(content, []byte{0x1f, 0x8b}), "a profile is gzip")
}

// TestGetIsCold stops the API service that has written an object. The load get must not need it.
func TestGetIsCold(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	const name = "s3:../../v12"
	o := optionsFor(t, name)
	store, err := openTarget(t.Context(), name, o.dir, o)
	require.NoError(t, err)
	defer func() { require.NoError(t, store.stop()) }()

	object := newBodies(false).make(1, 1000)[0]
	_, err = putOp(t.Context(), store.clientFor(loadPut), "key", object)
	require.NoError(t, err)
	require.NoError(t, store.api.Stop())

	_, err = getOp(t.Context(), store.clientFor(loadGet), "key", 1000, &object.digest, make([]byte, 1000))
	require.NoError(t, err)
}

func TestCompare(t *testing.T) {
	ci.Only(t)
	printed, r := measure(t, optionsFor(t, "-compare", "-cells", smallCells, chapter1, chapter1))
	require.Contains(t, printed, "**"+chapter1+" and "+chapter1+"**, in turns")
	require.Len(t, r.Targets, 2)
	require.Len(t, r.Ratios, 4*2)
	require.Regexp(t, `\| peak MiB +\| +\d`, printed)
	for _, ratio := range r.Ratios {
		require.Len(t, ratio.Rounds, 2)
		require.Positive(t, ratio.Median)
	}
}

func TestWrongBytesAreErrors(t *testing.T) {
	s3 := newFakeS3(t)
	c := targetAt(t, s3.Server)
	b := newBodies(false).make(1, 1000)[0]
	_, err := putOp(t.Context(), c.client, "key", b)
	require.NoError(t, err)
	buffer := make([]byte, 100)
	n, err := getOp(t.Context(), c.client, "key", 1000, &b.digest, buffer)
	require.NoError(t, err)
	require.Equal(t, int64(1000), n)
	_, err = getOp(t.Context(), c.client, "key", 1001, nil, buffer)
	require.ErrorContains(t, err, "1000 bytes instead of 1001")
	s3.broken = true
	_, err = getOp(t.Context(), c.client, "key", 1000, &b.digest, buffer)
	require.ErrorContains(t, err, "wrong SHA-256")
}

func TestFailedOperationsAreCounted(t *testing.T) {
	m := drive(t.Context(), 3, 10, func(_ context.Context, i int, _ []byte) (int64, error) {
		if i%2 == 1 {
			return 0, io.ErrClosedPipe
		}
		return 7, nil
	})
	require.Equal(t, 5, m.Ops)
	require.Equal(t, int64(35), m.Bytes)
	require.Equal(t, 5, m.Errors)
	require.ErrorIs(t, m.firstErr, io.ErrClosedPipe)
	require.Equal(t, int64(5), m.latencies.TotalCount())
}

func TestInterruptedRunLeavesNothing(t *testing.T) {
	ci.Only(t)
	o := optionsFor(t, "-rounds", "1000000", "-cells", smallCells, chapter1)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error)
	go func() { ended <- run(ctx, o, io.Discard) }()
	require.Eventually(t, func() bool { // there are objects
		found, err := filepath.Glob(filepath.Join(o.dir, "*", "v1-*", "1", "objects", "bench-*"))
		return err == nil && len(found) > 0
	}, time.Minute, 10*time.Millisecond)
	interrupt()
	require.ErrorIs(t, <-ended, context.Canceled)
	requireEmpty(t, o.dir)
}

func TestBodiesAreDistinct(t *testing.T) {
	for _, text := range []bool{false, true} {
		b := newBodies(text)
		seen := map[string]bool{}
		for range 3 {
			for _, made := range b.make(4, 100) {
				require.Len(t, made.bytes, 100)
				require.False(t, seen[made.hex()])
				seen[made.hex()] = true
			}
		}
	}
}

// TestContent requires that random bodies cannot be compressed, and that text shrinks to about a quarter.
func TestContent(t *testing.T) {
	for content, want := range map[string]float64{"random": 1, "text": 0.23} {
		b := newBodies(optionsFor(t, "-content", content, ".").text).make(1, 1<<20)[0]
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(b.bytes)
		require.NoError(t, err)
		require.NoError(t, w.Close())
		require.InDelta(t, want, float64(packed.Len())/(1<<20), 0.05, content)
	}
	_, err := parse([]string{"-content", "music", "."})
	require.ErrorContains(t, err, "neither random nor text")
}

func TestCells(t *testing.T) {
	for text, want := range map[string]cell{"1Bx1": {1, 1}, "4KiBx16": {4096, 16}, "64MiBx4": {64 << 20, 4},
		"3GiBx1": {3 << 30, 1}} {
		c, err := parseCell(text)
		require.NoError(t, err)
		require.Equal(t, want, c)
		require.Equal(t, text, c.String())
	}
	for _, text := range []string{"", "x", "4KiB", "4KiBx", "4KiBx0", "4KiBx-1", "x4", "0KiBx1", "-4KiBx1", "4kbx1",
		"4x4"} {
		_, err := parseCell(text)
		require.Error(t, err, text)
	}
	require.Equal(t, 4, cell{64 << 20, 1}.ops(256<<20))
	require.Equal(t, 8, cell{64 << 20, 4}.ops(256<<20), "no client idles")
	require.Equal(t, 200, cell{4 << 10, 1}.ops(256<<20))
	require.Equal(t, 6400, cell{1 << 10, 64}.ops(256<<20))
}

func TestInvalidOptions(t *testing.T) {
	t.Setenv("STACK", "embedded")
	for args, want := range map[string]string{
		"":                                "no target",
		"v1 v2":                           "one target, or two with -compare",
		"-compare v5":                     "one target, or two with -compare",
		"-compare v1 v2 v3":               "one target, or two with -compare",
		"servers":                         "needs -idle",
		"-idle=false servers":             "needs -idle",
		"-rounds 0 v5":                    "at least one",
		"-loads put,take v5":              "not a load",
		"-cells 4 v5":                     "not a size and a number",
		"-volume much v5":                 "not a size",
		"-jobs photos minio":              "not a job",
		"-jobs all -idle minio":           "one measurement at a time",
		"-nights dir -link 1gbit s3:v12":  "one measurement at a time",
		"-jobs all -content text minio":   "-jobs takes no -content",
		"-link 1gbit -profile dir s3:v12": "-link takes no -profile",
		"-congestion bbr v12":             "takes no -congestion",
		"-link 1 minio":                   "not a rate",
		"-link 0gbit minio":               "not a rate",
		"-link 1gbit v12":                 "chapters over S3",
		"-nights dir v12":                 "chapters over S3",
		"-restore 0 v12":                  "not a number of objects",
		"-recover 100 v12 v12":            "takes one target",
		"-versions 3000 v12":              "such as server:v12",
		"-versions 100 server:v12":        "at least 3000",
		"-scale 20000,10000 v12":          "more objects each time",
	} {
		_, err := parse(strings.Fields(args))
		require.ErrorContains(t, err, want, args)
	}
}

func TestUnknownTargets(t *testing.T) {
	for _, name := range []string{"nowhere", "../../docs"} {
		o := optionsFor(t, name)
		require.Error(t, run(t.Context(), o, io.Discard), name)
		requireEmpty(t, o.dir)
	}
	require.ErrorContains(t, run(t.Context(), optionsFor(t, "-minio", "no-such-program", "minio"), io.Discard), "-minio")
}

func TestMedian(t *testing.T) {
	require.InDelta(t, 2, median([]float64{9, 1, 2}), 0)
	require.InDelta(t, 3, median([]float64{9, 1, 2, 4}), 0)
}

func TestTable(t *testing.T) {
	var tab table
	tab.add("load", "ops/s")
	tab.add("put", "7")
	tab.add("degraded", "1234")
	var out strings.Builder
	tab.write(&out)
	require.Equal(t, "| load     | ops/s |\n| -------- | ----: |\n| put      |     7 |\n| degraded |  1234 |\n\n",
		out.String())
	for x, want := range map[float64]string{0.123: "0.12", 9.994: "9.99", 9.996: "10.0", 99.94: "99.9", 99.96: "100",
		1234.5: "1234"} {
		require.Equal(t, want, number(x))
	}
}

// TestRestore fails if the measurement no longer fits chapter 12, or ends before all shards are back.
func TestRestore(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")

	printed, _ := measure(t, optionsFor(t, "-restore", "50", "../../v12"))
	require.Regexp(t, `shards verified on the new disk +\| +50 `, printed)
}
