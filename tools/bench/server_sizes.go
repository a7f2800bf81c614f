package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"gostore/common/service"
)

// indexSocket is the name under which "gostore server" has its Elasticsearch.
const indexSocket = "10"

// sizeRun measures a store in one process, with more and more small objects. They are spread evenly
// over pageKeys folders. Only 256 blobs are real: the others are hard links to their shards.
type sizeRun struct {
	storeRun
	bucket  *s3Client
	rounds  int
	objects int          // so far
	peak    atomic.Int64 // bytes that the kernel cannot reclaim
}

func measureSizes(ctx context.Context, o options, dir string, w io.Writer) error {
	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		r := &sizeRun{storeRun: storeRun{target: targets[0], progress: progress}, rounds: o.rounds}
		r.bucket = r.client.(*s3Client)

		index := r.proxyToIndex()
		defer index.Close()
		r.metadata = index.URL + "/metadata"

		sampler := service.NewGroup(ctx)
		defer sampler.Stop()
		sampler.Go(r.samplePeak)

		err := r.run(ctx, o.versions)
		progress.done()
		printTo(w, "**%s** (%s)\n\n", r.name, r.about)
		r.figures.write(w) // a long run prints what it has, even if it fails
		return err
	})
}

func (r *sizeRun) run(ctx context.Context, sizes []int) error {
	r.figures.add("objects", "start s", "peak MiB", "while filling", "index MiB",
		"1,000 keys, ms", "1,000 folders, ms")

	// The first scan would find the links corrupt. The next one is due in a month.
	if err := r.awaitStatus(ctx, func(report maintenanceReport) bool { return report.Scans > 0 }); err != nil {
		return err
	}
	if err := r.seed(ctx); err != nil {
		return err
	}

	for _, size := range sizes {
		r.progress.say("filling", size)
		if err := r.fill(ctx, size); err != nil {
			return err
		}

		r.progress.say("measuring", size)
		if err := r.measure(ctx); err != nil {
			return err
		}
	}
	return nil
}

// fill adds objects until there are size of them.
func (r *sizeRun) fill(ctx context.Context, size int) error {
	if err := r.server.Stop(); err != nil {
		return err
	}
	for _, drive := range r.drives {
		if err := r.linkSeeds(ctx, drive, r.objects, size); err != nil {
			return err
		}
	}
	if err := r.server.start(ctx); err != nil {
		return err
	}

	err := addDocuments(ctx, r.target, r.objects, size, func(w io.Writer, i int) {
		name := r.bucket.bucket + "/" + nameInFolder(i)
		printTo(w, createLine, name, 1)
		printTo(w, `{%s,"blobs":["%s:%d"],"writer":"%.26s"}`+"\n",
			versionFields(name, i, sixShards, nullID), r.content(i).Hex(), sixShards, content(-i).String())
	})
	if err != nil {
		return err
	}
	r.objects = size

	filled := time.Now()
	return r.awaitStatus(ctx, func(report maintenanceReport) bool {
		return report.Journal.Complete.After(filled) && !report.Journal.Checkpointing
	})
}

func nameInFolder(i int) string { return fmt.Sprintf("folders/%04d/%s", i%pageKeys, keyOf(i)) }

// measure adds a row of figures. The peak of the memory covers the start, a count, the collector and
// the listings. That of the filling covers bulk requests, the journal and its checkpoints.
func (r *sizeRun) measure(ctx context.Context) error {
	if err := r.server.Stop(); err != nil {
		return err
	}
	whileFilling := r.peak.Swap(0)

	began := time.Now()
	if err := r.server.start(ctx); err != nil {
		return err
	}
	start := time.Since(began)

	err := r.awaitStatus(ctx, func(report maintenanceReport) bool {
		return report.Counted.After(began) && report.Contents >= r.objects && report.Redundant
	})
	if err != nil {
		return err
	}
	r.awaitIdle(ctx) // the collector may still run

	page, err := r.timeListings("", func() string { return nameInFolder(rand.IntN(pageKeys / 2)) })
	if err != nil {
		return err
	}
	folders, err := r.timeListings("/", func() string { return "" })
	if err != nil {
		return err
	}
	index, err := os.Stat(filepath.Join(r.server.dir, "index", "index.db"))
	if err != nil {
		return err
	}

	r.figures.add(strconv.Itoa(r.objects), number(start.Seconds()), number(float64(r.peak.Swap(0))/mib),
		number(float64(whileFilling)/mib), number(float64(index.Size())/mib), number(page), number(folders))
	return nil
}

// timeListings returns the median time of a full page, in milliseconds.
func (r *sizeRun) timeListings(delimiter string, after func() string) (float64, error) {
	var millis []float64
	for range r.rounds {
		began := time.Now()
		page, err := r.bucket.core.ListObjectsV2(r.bucket.bucket, "folders/", after(), "", delimiter, pageKeys)
		if err != nil {
			return 0, err
		}
		millis = append(millis, time.Since(began).Seconds()*1e3)

		if entries := len(page.Contents) + len(page.CommonPrefixes); entries != pageKeys {
			return 0, fmt.Errorf("a page has %d entries instead of %d", entries, pageKeys)
		}
	}
	return median(millis), nil
}

// awaitStatus runs the command status until done accepts its report.
func (r *sizeRun) awaitStatus(ctx context.Context, done func(maintenanceReport) bool) error {
	for {
		select {
		case <-r.server.Exited():
			return fmt.Errorf("the server has ended: %s", r.server.LogTail())
		default:
		}

		// It exits with 1 unless the store is healthy, and may have no report yet.
		out, _ := exec.CommandContext(ctx, r.server.program, "admin", r.server.dir, "--json", "status").Output()

		var status struct{ Details maintenanceReport }
		if json.Unmarshal(out, &status) == nil && done(status.Details) {
			return nil
		}
		if err := sleep(ctx, 2*time.Second); err != nil {
			return err
		}
	}
}

// awaitIdle waits until the server has ended its work in the background.
func (r *sizeRun) awaitIdle(ctx context.Context) {
	const maxIdle = 0.05 // seconds of CPU time, in two seconds

	for {
		before := cpuSeconds(r.processes)
		err := sleep(ctx, 2*time.Second)
		if err != nil || cpuSeconds(r.processes)-before < maxIdle {
			return
		}
	}
}

// proxyToIndex returns a server that passes requests on to the store's Elasticsearch.
func (r *sizeRun) proxyToIndex() *httptest.Server {
	socket := filepath.Join(r.server.dir, "run", indexSocket)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}

	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: "localhost"})
	proxy.Transport = &http.Transport{DialContext: dial, DisableKeepAlives: true}
	return httptest.NewServer(proxy)
}

// samplePeak updates r.peak until ctx is done.
func (r *sizeRun) samplePeak(ctx context.Context) {
	for sleep(ctx, sampleInterval) == nil {
		used := anonymousMemory(r.server.PID())
		if used > r.peak.Load() {
			r.peak.Store(used)
		}
	}
}

// anonymousMemory returns the resident bytes of a process without its files, or 0 if Linux does not tell.
func anonymousMemory(pid int) int64 {
	status, err := os.Open(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0 // it is being restarted
	}
	defer status.Close() // opened for reading

	var kib int64
	for lines := bufio.NewScanner(status); lines.Scan(); {
		if value, isAnonymous := strings.CutPrefix(lines.Text(), "RssAnon:"); isAnonymous {
			_, _ = fmt.Sscan(value, &kib) // the kernel writes a number
		}
	}
	return kib << 10
}
