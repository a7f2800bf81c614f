package hours

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/common/service"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// fault begins some trouble.
type fault func(r *run, choose chooser) trouble

// trouble is a fault that has begun.
type trouble struct {
	target *cluster.Process // or nil
	await  func()           // waits for the store's response to a first fault; may be nil
	end    func()
}

// chooser makes the random choices of a fault.
type chooser struct {
	random *rand.Rand
	spared *cluster.Process // another fault has it already; may be nil
}

// among returns one of the processes.
func (c chooser) among(processes []*cluster.Process) *cluster.Process {
	order := c.random.Perm(len(processes))
	if processes[order[0]] == c.spared {
		return processes[order[1]]
	}
	return processes[order[0]]
}

// processes returns all processes of the store.
func (r *run) processes() []*cluster.Process {
	return slices.Concat(r.disks(), r.Cluster.API, r.maintenance)
}

// disks returns the data services, except the one that has lost its disk.
func (r *run) disks() []*cluster.Process {
	isLost := func(p *cluster.Process) bool { return p == r.withoutDisk }
	return slices.DeleteFunc(r.Cluster.DataServices(), isLost)
}

func killDataService(r *run, choose chooser) trouble    { return r.kill(choose.among(r.disks())) }
func hangDataService(r *run, choose chooser) trouble    { return r.hang(choose.among(r.disks())) }
func killAPIService(r *run, choose chooser) trouble     { return r.kill(choose.among(r.Cluster.API)) }
func hangAPIService(r *run, choose chooser) trouble     { return r.hang(choose.among(r.Cluster.API)) }
func killAnyMaintenance(r *run, choose chooser) trouble { return r.kill(choose.among(r.maintenance)) }
func hangAnyMaintenance(r *run, choose chooser) trouble { return r.hang(choose.among(r.maintenance)) }

func (r *run) kill(p *cluster.Process) trouble {
	r.event("kill %s", p.Name)
	p.Kill()

	return trouble{target: p, end: func() { r.start(p) }}
}

func (r *run) start(p *cluster.Process) {
	r.event("start %s", p.Name)
	require.NoError(r.t, p.Start())
}

func (r *run) hang(p *cluster.Process) trouble {
	r.event("%s hangs", p.Name)
	require.NoError(r.t, p.Freeze(), "it has crashed")

	end := func() {
		r.event("%s goes on", p.Name)
		require.NoError(r.t, p.Thaw(), "it has crashed")
	}
	return trouble{target: p, end: end}
}

// killMaintenance kills the active program, until the standby has taken over.
func killMaintenance(r *run, _ chooser) trouble { return r.withHandover(r.kill(r.active())) }

// hangMaintenance lets the active program hang, until the standby has taken over. Then both are
// active for a moment.
func hangMaintenance(r *run, _ chooser) trouble { return r.withHandover(r.hang(r.active())) }

func (r *run) withHandover(outage trouble) trouble {
	outage.await = func() {
		r.awaitJournal()
		r.event("the standby has taken over")
	}
	return outage
}

// dropMessages breaks all connections of a process, again and again.
func dropMessages(r *run, choose chooser) trouble {
	p := choose.among(r.processes())
	pauses := suite.NewRandom(choose.random.Uint64())
	r.event("%s loses messages", p.Name)

	dropping := service.NewGroup(r.t.Context())
	dropping.Go(func(ctx context.Context) {
		for ctx.Err() == nil {
			p.Host().Drop()
			time.Sleep(between(pauses, 0, 2*time.Second))
		}
	})

	end := func() {
		dropping.Stop()
		r.event("%s loses no more messages", p.Name)
	}
	return trouble{target: p, end: end}
}

// delayMessages slows down the network of a process. The longer delays exceed timeouts of the store.
func delayMessages(r *run, choose chooser) trouble {
	p := choose.among(r.processes())
	delays := []time.Duration{50 * time.Millisecond, 300 * time.Millisecond, time.Second, 3 * time.Second}
	return r.delay(p, pick(choose.random, delays))
}

func (r *run) delay(p *cluster.Process, delay time.Duration) trouble {
	r.event("the messages of %s take %v", p.Name, delay)
	p.Host().Delay(delay)

	end := func() {
		r.event("the messages of %s are fast again", p.Name)
		p.Host().Delay(0)
	}
	return trouble{target: p, end: end}
}

// collectSlowly restarts the active program on a slow network. It begins a pass, and clients have
// many seconds to store an orphan again between the collector's decision and the removal.
func collectSlowly(r *run, _ chooser) trouble {
	restarted := time.Now()
	before := r.restartMaintenance()
	slow := r.delay(before.from, 100*time.Millisecond)

	end := func() {
		time.Sleep(time.Until(restarted.Add(90 * time.Second))) // the removals have begun by then
		slow.end()
		r.awaitPass(before)
	}
	return trouble{target: slow.target, end: end}
}

// sweepSlowly is like collectSlowly, but lasts for a whole pass. So clients write during the sweep,
// and the next one must not miss that.
func sweepSlowly(r *run, _ chooser) trouble {
	before := r.restartMaintenance()
	slow := r.delay(before.from, 20*time.Millisecond)

	end := func() {
		r.awaitPass(before)
		slow.end()
	}
	return trouble{target: slow.target, end: end}
}

// restartMaintenance kills the active program and starts it again, so that it begins a pass. It
// returns its last report from before.
func (r *run) restartMaintenance() report {
	before, err := r.report()
	require.NoError(r.t, err)

	r.kill(before.from)
	r.start(before.from)
	return before
}

// replaceDisk gives a data service an empty disk.
func replaceDisk(r *run, choose chooser) trouble {
	p := choose.among(r.disks())
	outage := r.kill(p)

	r.event("the disk of %s is lost", p.Name)
	require.NoError(r.t, os.RemoveAll(p.Root))
	return outage
}

// loseDisk is like replaceDisk, but no new disk comes. The others must take over its shards after DEAD_AGE.
func loseDisk(r *run, choose chooser) trouble {
	lost := time.Now()
	p := replaceDisk(r, choose).target
	r.withoutDisk = p

	await := func() {
		r.awaitReport("redundancy without "+p.Name, deadAge+patience, checkRedundantSince(lost))
		r.event("the store is redundant without %s", p.Name)
		require.Greater(r.t, time.Since(lost), deadAge, "the shards were rebuilt before DEAD_AGE")
	}
	return trouble{target: p, await: await, end: func() {}}
}

// replaceLostDisk brings back the data service that loseDisk has stopped. Shards then move to it.
func replaceLostDisk(r *run, _ chooser) trouble {
	p := r.withoutDisk
	r.withoutDisk = nil
	r.start(p)
	return trouble{target: p, end: func() {}}
}

// loseIndex deletes all indices. It ends with a recovery.
func loseIndex(r *run, _ chooser) trouble {
	_, _ = r.report() // if maintenance is down, an earlier journal.complete counts

	r.event("the index is lost; the journal is complete up to %s", r.complete.Format(timeFormat))
	endLoss := r.losses.Begin(r.complete)
	r.DeleteIndices(r.t, r.Cluster.Index())

	end := func() {
		r.recover()
		endLoss()
	}
	return trouble{end: end}
}

// recover runs "admin recover". Another fault may break that off, so it tries again, as the manual allows.
func (r *run) recover() {
	r.await("a recovery", patience, func() error {
		out, err := r.Cluster.Admin(r.t.Context(), "recover").CombinedOutput()
		r.event("admin recover:\n\t%s", strings.ReplaceAll(strings.TrimSpace(string(out)), "\n", "\n\t"))
		if err != nil {
			return fmt.Errorf("admin recover: %w", err)
		}
		return nil
	})
}
