// Command startup runs a chapter until it is interrupted. vN/script/startup.sh starts it.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"

	"gostore/common/service"
	"gostore/tools/cluster"
)

func main() {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()

	opts, err := parse(os.Args[1:])
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		service.Exit(2, err)
	}

	err = run(ctx, opts)
	if err != nil && ctx.Err() == nil {
		service.Exit(1, err)
	}
}

// options are the flags.
type options struct {
	chapter                   string // directory, absolute
	dir                       string // absolute, or empty for a temporary one
	dataServices, apiServices int
	dataPort, apiPort         int // of the first service; the others follow
	maintenancePort, s3Port   int
	watchPort                 int // of the page that shows the store; 0 for none
}

func parse(args []string) (options, error) {
	var o options
	flags := newFlagSet(&o)
	if err := flags.Parse(args); err != nil {
		return options{}, err
	}
	if flags.NArg() > 0 || o.chapter == "" {
		return options{}, fmt.Errorf("unexpected arguments: %q: see -h", flags.Args())
	}

	if !isGiven(flags, "n") {
		for o.hasRoot(o.dataServices + 1) { // a store that has grown needs all its disks
			o.dataServices++
		}
	}

	least := cluster.MinData(o.chapter)
	if o.dataServices < least || o.apiServices < 1 {
		return options{}, fmt.Errorf("too few services: -n must be at least %d, and -a at least 1", least)
	}

	if err := o.makeAbsolute(); err != nil {
		return options{}, err
	}
	return o, nil
}

// newFlagSet returns the flags of startup.sh. Parsing them fills o.
func newFlagSet(o *options) *flag.FlagSet {
	flags := flag.NewFlagSet("startup.sh", flag.ContinueOnError)
	flags.StringVar(&o.chapter, "chapter", "", "directory of the chapter (set by startup.sh)")
	flags.StringVar(&o.dir, "d", "",
		"directory for objects, logs and programs, kept for the next start (default: a temporary one)")
	flags.IntVar(&o.dataServices, "n", 6,
		"number of data services; by default more if the directory of -d has more")
	flags.IntVar(&o.apiServices, "a", 2, "number of API services")

	flags.IntVar(&o.dataPort, "data-port", 12345,
		"port of the first data service; those of other services are skipped")
	flags.IntVar(&o.apiPort, "api-port", 12351, "port of the first API service")
	flags.IntVar(&o.maintenancePort, "maintenance-port", 12301,
		"port of the maintenance program, from chapter 8 on")
	flags.IntVar(&o.s3Port, "s3-port", 9000,
		"port of the first API service for S3, from chapter 10 on")
	flags.IntVar(&o.watchPort, "watch-port", 12300,
		"port of the page that shows the store, on loopback (0: no page)")

	flags.Usage = func() {
		fmt.Fprintln(flags.Output(), "Usage of startup.sh:") //nolint:errcheck // nowhere to report it
		flags.PrintDefaults()
		fmt.Fprint(flags.Output(), moreHelp) //nolint:errcheck // nowhere to report it
	}
	return flags
}

// isGiven reports whether the command line has the flag with this name.
func isGiven(flags *flag.FlagSet, name string) bool {
	given := false
	flags.Visit(func(f *flag.Flag) {
		if f.Name == name {
			given = true
		}
	})
	return given
}

// moreHelp ends the output of -h.
const moreHelp = `
From chapter 10 on, the environment may have a key, its secret, and buckets to create:
  S3_ROOT_KEY=my-key S3_ROOT_SECRET=my-long-secret S3_BUCKETS=photos,backup startup.sh

From chapter 11 on, a button on the page adds a data service. Or start one in another terminal, where DIR is the
directory of the store. Shards move to it within seconds:
  . DIR/settings; LISTEN_ADDRESS=localhost:12353 STORE_ROOT=DIR/7 DIR/bin/dataservice

While chapter 12 runs, DIR/gostore-admin is the operator's command for this store.
DIR/delete-metadata deletes its indices.
`

// hasRoot reports whether the directory has the STORE_ROOT of data service n.
func (o *options) hasRoot(n int) bool {
	if o.dir == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(o.dir, strconv.Itoa(n), "objects"))
	return err == nil
}

func (o *options) makeAbsolute() (err error) {
	if o.dir != "" {
		o.dir, err = filepath.Abs(o.dir)
		if err != nil {
			return err
		}
	}

	o.chapter, err = filepath.Abs(o.chapter)
	return err
}
