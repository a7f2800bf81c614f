// Command bench measures the speed of a store, and what the machine itself can do:
//
//	go run ./tools/bench v5                       a chapter, which it starts
//	go run ./tools/bench v1 v2 v3 v4 v5           several, one after the other
//	go run ./tools/bench -minio PATH -compare v5 minio
//	go run ./tools/bench -compare s3:v10 v10      a chapter's S3 API, and its own
//	go run ./tools/bench -jobs all s3:v12 minio   rclone, restic and the AWS CLI, in turns
//	go run ./tools/bench -link 1gbit s3:v12 minio   one PUT or GET over links of that speed, as root; also with -jobs
//	go run ./tools/bench -nights DIR s3:v12 minio   the space for two backups of a directory
//	go run ./tools/bench -ranges s3:v12 s3:../before/v12   random ranges in 128 MiB and in 100 GiB, in turns
//	go run ./tools/bench -operations all s3:v12 minio   every operation that users call, in turns
//	go run ./tools/bench -seaweedfs PATH -compare v5 seaweedfs
//	go run ./tools/bench -compare "SCAN_INTERVAL=1s v8" v8   settings of services, as in a shell
//	go run ./tools/bench -grow 1000,100000 -plot growth.svg v9   with 1,000 and with 100,000 objects stored in advance
//	go run ./tools/bench -list 100000 s3:v10 minio    a page of 1,000 keys in a bucket of 100,000
//	go run ./tools/bench -restore 100000 v11      replace a disk in a store with 100,000 objects
//	go run ./tools/bench -pass 100,100000 v11     time and memory of a pass over 100 and over 100,000 objects
//	go run ./tools/bench -shards 10000000 v11     one data service with ten million shards
//	go run ./tools/bench -dead 400 -services 24 "DEAD_AGE=1s v11"   rebuild the 400 shards of a dead data service
//	go run ./tools/bench -recover 1000000 v12     the lag of the journal, and a recovery of a million documents
//	go run ./tools/bench -scale 200000,2000000 v12   CPU time of listings and passes; see .ci/scale.sh
//	go run ./tools/bench -idle servers v12 minio   CPU time and written bytes of a day without clients
//	go run ./tools/bench -jobs all server:v12 minio-1 minio-6   "gostore server", and MinIO in one process
//	go run ./tools/bench -versions 100000,1000000 server:v12   its memory, start and listings at these sizes
//	go run ./tools/bench http://localhost:9000    an S3 endpoint
//
// For an S3 endpoint, set the account in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
//
// A chapter runs as six data services, or as many as -services says, and one API service; minio as six MinIO processes
// with a drive each; seaweedfs as a master, six volume servers, a filer and an S3 gateway. With -compare, two targets
// run at the same time and are measured in turns, so that other activity on the machine affects both. The output is
// Markdown. docs/performance.md describes the method and how to read the output.
//
// The targets minio-6 and minio-1 are one process of MinIO, on six directories and on one.
// The target servers is RabbitMQ and Elasticsearch without a store. Only -idle takes it.
//
// From chapter 9 on, the load get reads through a second API service, whose cache does not know the objects.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gostore/common/service"
	"gostore/tools/stack"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal kills: removing a million files may take long
	o, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		service.Exit(2, err)
	}

	if err := run(ctx, o, os.Stdout); err != nil {
		service.Exit(1, err)
	}
}

type options struct {
	args     []string
	targets  []string
	compare  bool
	loads    []load
	cells    []cell
	jobs     []string
	ranges   bool
	rounds   int
	services int   // data services of a chapter
	grow     []int // number of objects stored in advance
	list     int   // number of objects in the bucket to list, or 0
	restore  int   // number of objects on the disk to replace, or 0
	pass     []int // numbers of objects for a pass of maintenance
	shards   int   // number of shards on one data service, or 0
	dead     int   // number of shards on the data service to kill, and on each of the others, or 0
	recover  int   // number of documents to journal and recover, or 0
	maintain bool  // maintenance runs in any measurement
	plot     string
	volume   int64 // bytes per round of a cell or a job
	dir      string
	json     string // file, or empty
	profile  string // directory, or empty
	minio    string
	seaweed  string
	unsigned bool
	text     bool // objects contain text, not random bytes

	scale    []int // numbers of blobs at which to measure costs
	shapes   []shape
	limit    time.Duration // for one pass
	commands bool          // also measure usage and ok-to-stop

	link       bitRate // or 0 for loopback
	congestion string  // of TCP on the links
	links      *links  // run creates them; nil on loopback

	versions []int // numbers of objects in "gostore server"

	nights string // directory to copy, or empty

	idle   bool
	settle time.Duration // between the last PUT and the first window
	window time.Duration

	operations []operationCase
}

const (
	defaultCells  = "4KiBx1,4KiBx16,1KiBx64,1MiBx1,1MiBx8,64MiBx1,64MiBx4"
	defaultVolume = 256 * mib
)

func parse(args []string) (o options, err error) {
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.Usage = func() {
		const usage = "usage: bench [flags] TARGET…, " +
			"each a chapter's directory, perhaps after s3: or server:, " +
			"or minio, minio-6, minio-1, seaweedfs, or the URL of an S3 endpoint"
		fmt.Fprintln(flags.Output(), usage) //nolint:errcheck // there is no place to report it
		flags.PrintDefaults()
	}
	setLoads, setCells := listOf(&o.loads, parseLoad), listOf(&o.cells, parseCell)
	o.args, o.loads, o.volume = args, allLoads(), defaultVolume
	if err := setCells(defaultCells); err != nil {
		return o, err
	}
	flags.BoolVar(&o.compare, "compare", false, "measure two targets in turns, and print ratios")
	flags.Func("loads", "`list` of put, get, repeat, mixed, degraded (default all)", setLoads)
	flags.Func("cells", "`list` of sizes and clients (default "+defaultCells+")", setCells)
	flags.Func("jobs", "run real programs instead: all, or a `list` of "+strings.Join(allJobs(), ", "),
		func(s string) (err error) {
			o.jobs, err = parseJobs(s)
			return err
		})
	flags.BoolVar(&o.ranges, "ranges", false,
		"read random ranges of large objects instead; -volume scales the time and the stored pieces")
	flags.Func("link", "time single requests instead, or -jobs, on three machines linked at this `rate`, like 1gbit",
		func(s string) (err error) {
			o.link, err = parseBitRate(s)
			return err
		})
	flags.StringVar(&o.congestion, "congestion", "cubic", "TCP's congestion control `algorithm` for -link")
	flags.StringVar(&o.nights, "nights", "", "copy this `directory` twice instead, and report the space on the drives")
	flags.Func("operations", "time single operations instead: all, or a `list` of prefixes like GetObject,List,tus",
		func(s string) (err error) {
			o.operations, err = parseOperations(s)
			return err
		})
	flags.IntVar(&o.rounds, "rounds", 5, "measured rounds; a warm-up round precedes them")
	flags.Func("volume", "approximate `size` of all objects of a cell or a job in one round (default 256MiB)",
		func(s string) (err error) {
			o.volume, err = parseSize(s)
			return err
		})
	flags.Func("content", "`kind` of objects: random or text (default random)", func(s string) error {
		o.text = s == "text"
		if s != "text" && s != "random" {
			return errors.New("neither random nor text")
		}
		return nil
	})
	flags.Func("grow", "`list` of numbers of objects that are there already, like 1000,100000: measure with each",
		listOf(&o.grow, parseCount))
	flags.Func("versions", "measure a store in one process instead, for a `list` of numbers of objects",
		listOf(&o.versions, parseCount))
	flags.IntVar(&o.list, "list", 0, "list a bucket with this `number` of objects instead")
	flags.IntVar(&o.restore, "restore", 0, "replace a disk in a store with this `number` of objects instead")
	flags.Func("pass", "measure a pass of maintenance instead, for a `list` of numbers of objects",
		listOf(&o.pass, parseCount))
	flags.IntVar(&o.shards, "shards", 0, "start, use and list one data service with this `number` of shards instead")
	flags.IntVar(&o.dead, "dead", 0, "kill one of the data services, each with this `number` of shards, instead")
	flags.IntVar(&o.recover, "recover", 0, "journal and recover this `number` of documents instead")
	flags.Func("scale", "measure the CPU time of listings and passes instead, for a `list` of numbers of blobs",
		listOf(&o.scale, parseCount))
	o.shapes = []shape{shapeSmall, shapePieces, shapeSkipped, shapeResting}
	flags.Func("shapes", "for -scale: `list` of small, pieces, deleted, skipped, resting (default all but deleted)",
		listOf(&o.shapes, parseShape))
	flags.DurationVar(&o.limit, "limit", 30*time.Minute, "for -scale: `time` for a pass, or a quarter of a checkpoint")
	flags.BoolVar(&o.commands, "commands", false, "for -scale: also measure the commands usage and ok-to-stop")
	flags.BoolVar(&o.idle, "idle", false, "measure the CPU time and written bytes of a store without clients instead")
	flags.DurationVar(&o.settle, "settle", 6*time.Minute,
		"for -idle: `time` to wait first; Elasticsearch flushes an index 5m after its last write")
	flags.DurationVar(&o.window, "window", 4*time.Minute,
		"for -idle: `time` to measure; use a multiple of 2m, the interval of maintenance's counts")
	flags.BoolVar(&o.maintain, "maintenance", false, "run a chapter's maintenance program too, and so its journal")
	flags.StringVar(&o.plot, "plot", "", "`file` for a plot of -grow, SVG")
	flags.IntVar(&o.services, "services", dataServices, "data services of a chapter, six or more")
	flags.StringVar(&o.dir, "dir", os.TempDir(), "`directory` on the disk to measure; a temporary one is created in it")
	flags.StringVar(&o.json, "json", "", "`file` for everything as JSON")
	flags.StringVar(&o.profile, "profile", "", "`directory` for CPU profiles of a chapter's services")
	flags.StringVar(&o.minio, "minio", "minio", "`program` to run for the target minio")
	flags.StringVar(&o.seaweed, "seaweedfs", "weed", "`program` to run for the target seaweedfs")
	flags.BoolVar(&o.unsigned, "unsigned", false, "put to S3 without a digest for the server to check")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	o.targets = flags.Args()
	return o, o.check()
}

func (o options) check() error {
	switch {
	case len(o.targets) == 0:
		return errors.New("no target: see -h")
	case len(o.versions) > 0 && (len(o.targets) != 1 || !isServer(o.targets[0])):
		return errors.New("-versions takes one target, such as server:v12")
	case len(o.versions) > 0 && (!ascending(o.versions) || o.versions[0] < 3*pageKeys):
		return fmt.Errorf("-versions: at least %d objects, and more each time", 3*pageKeys)
	case len(o.jobs) > 0 && len(o.grow)+o.list+o.withMaintenance() > 0:
		return errors.New("-jobs takes no other measurement")
	case len(o.jobs) > 0 && (o.text || o.unsigned):
		return errors.New("-jobs takes no -content or -unsigned")
	case o.ranges && (o.idle || len(o.jobs)+len(o.grow)+o.list+o.withMaintenance() > 0):
		return errors.New("-ranges takes no other measurement")
	case o.ranges && (o.text || o.maintain):
		return errors.New("-ranges takes no -content or -maintenance")
	case o.ranges && !allOverS3(o.targets):
		return errors.New("-ranges takes only chapters over S3, as in s3:v12, because it writes into their index")
	case o.link > 0 && (o.ranges || o.idle || len(o.operations)+len(o.grow)+o.list+o.withMaintenance() > 0):
		return errors.New("-link takes no other measurement than -jobs")
	case o.link > 0 && (o.unsigned || o.profile != ""):
		return errors.New("-link takes no -unsigned or -profile")
	case o.link > 0 && !allOverS3(withoutMinIO(o.targets)):
		return errors.New("-link takes only minio, and chapters over S3, as in s3:v12")
	case o.link > 0 && stack.Forced() != "" && stack.Forced() != stack.Embedded:
		return errors.New("-link runs the embedded servers on its own machines: unset STACK")
	case o.nights != "" && (o.ranges || o.idle || o.link > 0 || len(o.jobs)+len(o.grow)+o.list+o.withMaintenance() > 0):
		return errors.New("-nights takes no other measurement")
	case o.nights != "" && len(o.operations) > 0:
		return errors.New("-nights takes no -operations")
	case o.nights != "" && (o.text || o.unsigned || o.profile != ""):
		return errors.New("-nights takes no -content, -unsigned or -profile")
	case o.nights != "" && !allOverS3(withoutMinIO(o.targets)):
		return errors.New("-nights takes only minio, and chapters over S3, as in s3:v12")
	case o.idle && len(o.jobs)+len(o.grow)+o.list+o.withMaintenance() > 0:
		return errors.New("-idle takes no other measurement")
	case o.idle && (o.compare || o.profile != "" || o.json != ""):
		return errors.New("-idle takes no -compare, -profile or -json")
	case !o.idle && slices.Contains(o.targets, "servers"):
		return errors.New("the target servers needs -idle")
	case o.window <= 0:
		return errors.New("-window: more than 0s")
	case o.compare && len(o.targets) != 2:
		return errors.New("-compare takes two targets")
	case len(o.grow) > 0 && len(o.targets) != 1:
		return errors.New("-grow takes one target")
	case !ascending(o.grow) || !ascending(o.pass) || !ascending(o.scale):
		return errors.New("-pass, -grow or -scale: more objects each time")
	case slices.ContainsFunc(o.scale, func(n int) bool { return n%piecesPerObject != 0 }):
		return fmt.Errorf("-scale: multiples of %d", piecesPerObject)
	case len(o.scale) > 1 && o.scale[0] < pageFolders*keysPerFolder:
		return fmt.Errorf("-scale: a ratio needs full pages, so at least %d", pageFolders*keysPerFolder)
	case o.plot != "" && len(o.grow) < 2:
		return errors.New("-plot: there is nothing to plot without -grow and two numbers")
	case o.list != 0 && o.list <= pageKeys:
		return fmt.Errorf("-list: more than %d objects", pageKeys)
	case o.withMaintenance() > 1:
		return errors.New("only one of -restore, -pass, -shards, -dead, -recover and -scale")
	case o.withMaintenance() > 0 && (len(o.targets) != 1 || o.profile != "" || o.json != ""):
		return errors.New("-restore, -pass, -shards, -dead, -recover and -scale take one target, no -profile or -json")
	case (o.restore > 0 || o.shards > 0) && o.services != dataServices:
		return errors.New("-restore and -shards take no -services")
	case len(o.scale) > 0 && o.services != dataServices:
		return errors.New("-scale takes no -services")
	case o.dead > 0 && o.services == dataServices:
		return fmt.Errorf("-dead: more than %d -services", dataServices)
	case o.rounds < 1:
		return errors.New("-rounds: at least one")
	case o.services < dataServices:
		return fmt.Errorf("-services: at least %d", dataServices)
	case len(o.operations) > 0:
		return o.checkOperations()
	}
	return nil
}

// allOverS3 reports whether each target is a chapter with "s3:" before its directory.
func allOverS3(targets []string) bool {
	for _, name := range targets {
		_, chapter := settingsOf(name)
		if !strings.HasPrefix(chapter, "s3:") {
			return false
		}
	}
	return true
}

func withoutMinIO(targets []string) []string {
	return slices.DeleteFunc(slices.Clone(targets), func(name string) bool { return name == "minio" })
}

// withMaintenance returns how many of the measurements that need a maintenance program are asked for.
func (o options) withMaintenance() (n int) {
	for _, size := range []int{o.restore, len(o.pass), o.shards, o.dead, o.recover, len(o.scale)} {
		if size > 0 {
			n++
		}
	}
	return n
}

// run measures and writes the results to w. When it returns, nothing is left but the files that
// were requested.
func run(ctx context.Context, o options, w io.Writer) (err error) {
	dir, err := os.MkdirTemp(o.dir, "gostore-bench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	spread(dir)

	if o.link > 0 {
		if o.links, err = newLinks(o.link, o.congestion, dir); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, o.links.close()) }()
	}

	r := newReport(o.args)
	r.writeHead(w)
	switch {
	case len(o.versions) > 0:
		err = measureSizes(ctx, o, dir, w)
	case len(o.jobs) > 0:
		err = r.measureJobs(ctx, o, dir, w)
	case o.link > 0:
		err = r.measureTransfers(ctx, o, dir, w)
	case o.nights != "":
		err = r.measureNights(ctx, o, dir, w)
	case o.ranges:
		err = r.measureRanges(ctx, o, dir, w)
	case len(o.operations) > 0:
		err = r.measureOperations(ctx, o, dir, w)
	case len(o.grow) > 0:
		err = r.grow(ctx, o, dir, w)
	case o.list > 0:
		err = r.measureListing(ctx, o, dir, w)
	case o.idle:
		err = measureIdle(ctx, o, dir, w)
	case len(o.scale) > 0:
		err = measureCosts(ctx, o, dir, w)
	case o.restore > 0:
		err = measureRestore(ctx, o, dir, w)
	case o.withMaintenance() > 0:
		err = measureScale(ctx, o, dir, w)
	default:
		err = r.measure(ctx, o, dir, w)
	}
	if err != nil || o.json == "" {
		return err
	}
	return r.save(o.json)
}

// measure measures each group of targets.
func (r *report) measure(ctx context.Context, o options, dir string, w io.Writer) error {
	for _, names := range o.groups() {
		group, err := measureGroup(ctx, o, dir, names)
		if err != nil {
			return err
		}
		r.Targets = append(r.Targets, group...)
		group[0].writeLimits(w, o.loads)
		for _, m := range group {
			m.write(w)
		}
	}
	switch {
	case o.compare:
		r.Ratios = compare(r.Targets[0], r.Targets[1])
		r.writeRatios(w)
	case len(r.Targets) > 1:
		r.writeSideBySide(w)
	}
	return nil
}

// groups returns the targets by group; those of a group run at the same time.
func (o options) groups() (groups [][]string) {
	if o.compare {
		return [][]string{o.targets}
	}
	for _, name := range o.targets {
		groups = append(groups, []string{name})
	}
	return groups
}

// measureGroup measures targets that run at the same time.
func measureGroup(ctx context.Context, o options, dir string, names []string) (list []*measured, err error) {
	err = withTargets(ctx, o, dir, names, func(progress *progress, targets []*target) error {
		limits, err := newLimits(dir)
		if err != nil {
			return err
		}
		defer limits.close()
		b := newBench(o, targets, limits, progress)
		if err := b.measure(ctx); err != nil {
			return err
		}
		list = b.report()
		return nil
	})
	return list, err
}

// withTargets starts targets, calls do, and stops them.
func withTargets(ctx context.Context, o options, dir string, names []string,
	do func(*progress, []*target) error) (err error) {
	progress := newProgress()
	defer progress.done()
	var targets []*target
	defer func() {
		progress.say("stopping")
		for _, t := range targets {
			err = errors.Join(err, t.close())
		}
	}()
	for _, name := range names {
		progress.say("starting", name)
		own, err := os.MkdirTemp(dir, filepath.Base(name)+"-")
		if err != nil {
			return err
		}
		t, err := openTarget(ctx, name, own, o)
		if err != nil {
			return err
		}
		targets = append(targets, t)
	}
	return do(progress, targets)
}
