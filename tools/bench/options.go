package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"gostore/tools/stack"
)

const (
	defaultCells  = "4KiBx1,4KiBx16,1KiBx64,1MiBx1,1MiBx8,64MiBx1,64MiBx4"
	defaultVolume = 256 * mib
)

type options struct {
	measurement string // a key of measurements
	targets     []string

	dir     string
	minio   string // the program
	rounds  int
	volume  int64  // bytes per round of a cell or a job
	profile string // directory, or empty

	compare bool
	loads   []load
	cells   []cell
	text    bool // objects contain text, not random bytes

	link       bitRate
	congestion string // of TCP on the links

	jobs       []string
	nights     string // directory to copy
	operations []operationCase

	idle   bool
	settle time.Duration // between the last PUT and the first window
	window time.Duration

	scale  []int // numbers of blobs
	shapes []shape
	limit  time.Duration // for one pass

	versions []int // numbers of objects
	recover  int   // number of documents
	restore  int   // number of objects

	// A measurement sets these before it starts its targets.
	maintain bool   // a chapter runs its maintenance program
	links    *links // nil on loopback
}

// measurements has the flag that selects each measurement, and the flags that it takes besides
// commonFlags. The default is "loads".
func measurements() map[string][]string {
	return map[string][]string{
		"loads":      {"compare", "cells", "content", "profile"},
		"link":       {"congestion"},
		"jobs":       {"profile"},
		"nights":     nil,
		"idle":       {"settle", "window"},
		"versions":   nil,
		"scale":      {"shapes", "limit"},
		"recover":    nil,
		"restore":    nil,
		"operations": {"profile"},
	}
}

func commonFlags() []string { return []string{"dir", "minio", "rounds", "volume"} }

func parse(args []string) (options, error) {
	o := options{loads: allLoads(), volume: defaultVolume, shapes: []shape{shapeSmall, shapePieces, shapeSkipped}}
	if err := listOf(&o.cells, parseCell)(defaultCells); err != nil {
		return o, err
	}

	flags := o.newFlags()
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	o.targets = flags.Args()

	var given []string
	flags.Visit(func(f *flag.Flag) {
		if f.Name != "idle" || o.idle { // -idle=false selects nothing
			given = append(given, f.Name)
		}
	})

	var err error
	o.measurement, err = selectMeasurement(given)
	if err != nil {
		return o, err
	}
	return o, errors.Join(o.checkTargets(), o.checkNumbers())
}

// newFlags returns flags that set the fields of o.
func (o *options) newFlags() *flag.FlagSet {
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.Usage = func() {
		printTo(flags.Output(), "usage: bench [flags] TARGET…, each a chapter's directory, "+
			"perhaps after s3: or server:, or minio, minio-6, minio-1 or servers\n")
		flags.PrintDefaults()
	}

	flags.StringVar(&o.dir, "dir", os.TempDir(), "`directory` on the disk to measure; a temporary one is created in it")
	flags.StringVar(&o.minio, "minio", "minio", "`program` to run for the target minio")
	flags.IntVar(&o.rounds, "rounds", 5, "measured rounds; a warm-up round precedes them")
	flags.Func("volume", "approximate `size` of all objects of a cell or a job in one round (default 256MiB)",
		valueOf(&o.volume, parseSize))
	flags.StringVar(&o.profile, "profile", "", "`directory` for CPU profiles of a chapter's services")

	flags.BoolVar(&o.compare, "compare", false, "run the loads on two targets in turns, and print ratios")
	flags.Func("loads", "`list` of put, get, repeat, mixed, degraded (default all)", listOf(&o.loads, parseLoad))
	flags.Func("cells", "`list` of sizes and clients (default "+defaultCells+")", listOf(&o.cells, parseCell))
	flags.Func("content", "`kind` of objects: random or text (default random)", valueOf(&o.text, parseIsText))

	flags.Func("link", "time single requests instead, on three machines linked at this `rate`, like 1gbit",
		valueOf(&o.link, parseBitRate))
	flags.StringVar(&o.congestion, "congestion", "cubic", "for -link: TCP's congestion control `algorithm`")

	flags.Func("jobs", "run real programs instead: all, or a `list` of "+strings.Join(allJobs(), ", "),
		valueOf(&o.jobs, parseJobs))
	flags.StringVar(&o.nights, "nights", "", "copy this `directory` twice instead, and report the space on the drives")
	flags.Func("operations", "time single operations instead: all, or a `list` of prefixes like GetObject,List,tus",
		valueOf(&o.operations, parseOperations))

	flags.BoolVar(&o.idle, "idle", false, "measure the CPU time and written bytes of a store without clients instead")
	flags.DurationVar(&o.settle, "settle", 6*time.Minute,
		"for -idle: `time` to wait first; Elasticsearch flushes an index 5m after its last write")
	flags.DurationVar(&o.window, "window", 4*time.Minute,
		"for -idle: `time` to measure; use a multiple of 2m, the interval of maintenance's counts")

	flags.Func("scale", "measure the CPU time of listings and passes instead, for a `list` of numbers of blobs",
		listOf(&o.scale, parseCount))
	flags.Func("shapes", "for -scale: `list` of small, pieces, deleted, skipped (default all but deleted)",
		listOf(&o.shapes, parseShape))
	flags.DurationVar(&o.limit, "limit", 30*time.Minute, "for -scale: `time` for a pass, or a quarter of a checkpoint")

	flags.Func("versions", "measure a store in one process instead, for a `list` of numbers of objects",
		listOf(&o.versions, parseCount))
	flags.Func("recover", "journal and recover this `number` of documents instead", valueOf(&o.recover, parseCount))
	flags.Func("restore", "replace a disk in a store with this `number` of objects instead",
		valueOf(&o.restore, parseCount))
	return flags
}

// selectMeasurement returns the measurement that the given flags select. It refuses flags that
// belong to another one.
func selectMeasurement(given []string) (string, error) {
	var selected, others []string
	for _, name := range given {
		if _, selects := measurements()[name]; selects {
			selected = append(selected, name)
		} else if !slices.Contains(commonFlags(), name) {
			others = append(others, name)
		}
	}

	if len(selected) > 1 {
		return "", fmt.Errorf("-%s and -%s: one measurement at a time", selected[0], selected[1])
	}
	measurement := "loads"
	if len(selected) == 1 {
		measurement = selected[0]
	}

	for _, name := range others {
		if !slices.Contains(measurements()[measurement], name) {
			return "", fmt.Errorf("-%s takes no -%s", measurement, name)
		}
	}
	return measurement, nil
}

// checkTargets returns an error unless the measurement can use the targets.
func (o options) checkTargets() error {
	if len(o.targets) == 0 {
		return errors.New("no target: see -h")
	}
	if !o.idle && slices.Contains(o.targets, "servers") {
		return errors.New("the target servers needs -idle")
	}
	if o.link > 0 && stack.Forced() != "" && stack.Forced() != stack.Embedded {
		return errors.New("-link runs the embedded servers on its own machines: unset STACK")
	}

	switch o.measurement {
	case "loads":
		if o.compare && len(o.targets) != 2 || !o.compare && len(o.targets) != 1 {
			return errors.New("the loads take one target, or two with -compare")
		}
	case "link", "nights", "operations":
		for _, name := range o.targets {
			if name != "minio" && !strings.HasPrefix(name, s3Prefix) {
				return fmt.Errorf("-%s takes only minio, and chapters over S3, as in s3:v12", o.measurement)
			}
		}
	case "versions":
		if len(o.targets) != 1 || !isServer(o.targets[0]) {
			return errors.New("-versions takes one target, such as server:v12")
		}
	case "scale", "recover", "restore":
		if len(o.targets) != 1 {
			return fmt.Errorf("-%s takes one target, such as v12", o.measurement)
		}
	}
	return nil
}

func (o options) checkNumbers() error {
	switch {
	case o.rounds < 1:
		return errors.New("-rounds: at least one")
	case o.window <= 0:
		return errors.New("-window: more than 0s")
	case !ascending(o.versions) || !ascending(o.scale):
		return fmt.Errorf("-%s: more objects each time", o.measurement)
	case len(o.versions) > 0 && o.versions[0] < 3*pageKeys:
		return fmt.Errorf("-versions: at least %d objects", 3*pageKeys)
	case slices.ContainsFunc(o.scale, func(n int) bool { return n%piecesPerObject != 0 }):
		return fmt.Errorf("-scale: multiples of %d", piecesPerObject)
	case len(o.scale) > 1 && o.scale[0] < pageFolders*keysPerFolder:
		return fmt.Errorf("-scale: a ratio needs full pages, so at least %d", pageFolders*keysPerFolder)
	}
	return nil
}

func ascending(list []int) bool {
	return slices.IsSorted(list) && len(slices.Compact(slices.Clone(list))) == len(list)
}

func parseCount(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%q is not a number of objects", s)
	}
	return n, nil
}

func parseIsText(kind string) (bool, error) {
	if kind != "text" && kind != "random" {
		return false, errors.New("neither random nor text")
	}
	return kind == "text", nil
}

// valueOf returns a flag function for one value.
func valueOf[T any](value *T, parse func(string) (T, error)) func(string) error {
	return func(s string) (err error) {
		*value, err = parse(s)
		return err
	}
}

// listOf returns a flag function for a comma-separated list.
func listOf[T any](list *[]T, parse func(string) (T, error)) func(string) error {
	return func(s string) error {
		*list = nil
		for part := range strings.SplitSeq(s, ",") {
			item, err := parse(strings.TrimSpace(part))
			if err != nil {
				return err
			}
			*list = append(*list, item)
		}
		return nil
	}
}
