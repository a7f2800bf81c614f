package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"gostore/tools/stack"
)

// lagClients is how many clients send PUTs while the lag of the journal is measured.
const lagClients = 4

func measureJournal(ctx context.Context, o options, dir string, w io.Writer) error {
	o.maintain = true
	return withTargets(ctx, o, dir, o.targets, func(progress *progress, targets []*target) error {
		s := storeRun{target: targets[0], progress: progress}
		if s.admin == nil {
			return fmt.Errorf("-recover: %s has no journal", s.name)
		}

		err := s.recoverMany(ctx, o.recover)
		progress.done()
		printTo(w, "**%s** (%s)\n\n", s.name, s.about)
		s.figures.write(w) // a long run prints what it has, even if it fails
		return err
	})
}

// recoverMany measures the journal of a store with n documents, and then the recovery of that store.
func (s *storeRun) recoverMany(ctx context.Context, n int) error {
	if err := s.awaitFirstScan(ctx); err != nil {
		return err
	}

	s.figures.add("documents", strconv.Itoa(n))
	// A checkpoint begins whenever the store has doubled. So the last steps meet one, unless it is over too quickly.
	const steps, lastSteps = 20, 12
	for step, measured := 1, false; step <= steps; step++ {
		s.progress.say("filling", n*step/steps)
		if err := addDocuments(ctx, s.target, n*(step-1)/steps, n*step/steps, writeVersion); err != nil {
			return err
		}
		filled := time.Now()
		r, err := s.await(ctx, func(r maintenanceReport) bool { return r.Journal.Complete.After(filled) })
		if err == nil && !measured && (step == steps || step > steps-lastSteps && r.Journal.Checkpointing) {
			s.figures.add("documents in the checkpoint", strconv.Itoa(n*step/steps))
			measured, err = true, s.measureLag(ctx)
		}
		if err != nil {
			return err
		}
	}
	s.progress.say("recovering")
	server, index := path.Split(s.metadata)
	if err := errors.Join(s.maintenance.Stop(), stack.DeleteIndices(strings.TrimSuffix(server, "/"), index)); err != nil {
		return err
	}
	return s.measureRecovery(ctx)
}

// writeVersion writes the lines of a bulk request for the first version of the i-th object.
func writeVersion(w io.Writer, i int) {
	printTo(w, createLine, keyOf(i), 1)
	printTo(w, `{"name":%q,"version":1,"size":%d,"hash":%q,"blobs":["%s:%[2]d"]}`+"\n",
		keyOf(i), sixShards, content(i).String(), content(i).Hex())
}

// measureLag polls the report during PUTs, until ten segments have followed the checkpoint.
func (s *storeRun) measureLag(ctx context.Context) (err error) {
	s.progress.say("watching the journal")
	ctx, stop := context.WithCancel(ctx)
	var clients errgroup.Group
	defer func() { stop(); err = cmp.Or(err, clients.Wait()) }()
	for range lagClients {
		clients.Go(func() error {
			for {
				object := newBodies(false).make(1, sixShards)[0]
				if err := s.client.put(ctx, "lag", object); ctx.Err() != nil {
					return nil
				} else if err != nil {
					return err
				}
			}
		})
	}
	used := watchMemory([]process{{s.maintenance.Name, s.maintenance.PID}})
	clients.Go(func() error { used.run(ctx); return nil })
	began, took, worst := time.Now(), time.Duration(0), map[bool]time.Duration{}
	var r maintenanceReport
	for last := 0; err == nil && r.Journal.Segment < last+10; err = cmp.Or(err, sleep(ctx, 100*time.Millisecond)) {
		r, err = s.await(ctx, func(maintenanceReport) bool { return true })
		worst[r.Journal.Checkpointing] = max(worst[r.Journal.Checkpointing], time.Since(r.Journal.Complete))
		if r.Journal.Checkpointing || last == 0 {
			last, took = r.Journal.Segment, time.Since(began)
		}
	}
	s.figures.add("checkpoint s", number(took.Seconds()))
	s.figures.add("longest lag during it s", number(worst[true].Seconds()))
	s.figures.add("longest lag afterwards s", number(worst[false].Seconds()))
	s.figures.add("maintenance peak MiB", number(float64(used.restart())/mib))
	return err
}

func (s *storeRun) measureRecovery(ctx context.Context) error {
	var out, progress bytes.Buffer
	cmd, began := s.admin(ctx, "recover", "--json"), time.Now()
	cmd.Stdout, cmd.Stderr = &out, &progress
	if err := cmd.Start(); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	used := watchMemory([]process{{"admin", cmd.PID}})
	go used.run(ctx)
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("admin recover: %w: %s", err, &progress)
	}
	s.figures.add("recovery s", number(time.Since(began).Seconds()))
	s.figures.add("recovery peak MiB", number(float64(used.restart())/mib))
	var result struct{ Changes int }
	err := json.Unmarshal(out.Bytes(), &result)
	s.figures.add("changes replayed", strconv.Itoa(result.Changes))
	return err
}
