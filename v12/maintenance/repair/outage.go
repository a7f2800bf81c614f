package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gostore/chapter12/blobs/plan"
	"gostore/chapter12/es"
	"gostore/chapter12/maintenance/inventory"
	"gostore/common/hash"
)

// recheckBatch is how many blobs that seem to be at risk share one search, and its markers.
const recheckBatch = 100

var errChanged = errors.New("a data service has stopped, started or failed during the count: ask again")

// Outage finds out what would happen if a data service or a failure domain stopped. It makes a
// count of its own and changes no shard, so it waits neither for a repair pass nor for the end of a
// pause. It is not safe for concurrent use.
type Outage struct {
	Stopping []string // addresses of the data services that would stop, even if they seem to be down
	Staying  []string // addresses of the others that respond
	Down     []string // addresses of all that do not respond

	Unreadable inventory.Unreadable // the partitions that take no shards; Count may add some

	name          string
	cluster       *clusterState
	numResponding int // at the start
	countBegan    time.Time
	repairer      *Repairer
	references    references
}

// NewOutage asks the data services about their state. name is the address of one, or a failure
// domain. NewOutage may be called while the Repairer runs.
func (r *Repairer) NewOutage(ctx context.Context, name string) (*Outage, error) {
	cluster, err := r.observer.observe(ctx)
	if err != nil {
		return nil, err
	}

	o := &Outage{
		Unreadable:    cluster.unreadable,
		name:          name,
		cluster:       cluster,
		numResponding: len(cluster.responding()),
		repairer:      r,
		references:    r.parts.References,
	}
	for _, dataService := range cluster.services {
		dataService.CanDelete = true // what cannot be removed yet may be removed in a moment

		if dataService.Down {
			o.Down = append(o.Down, dataService.Address)
		}
		if dataService.Address == name || dataService.Domain == name {
			o.Stopping = append(o.Stopping, dataService.Address)
		} else if !dataService.Down {
			o.Staying = append(o.Staying, dataService.Address)
		}
	}

	if len(o.Stopping) == 0 {
		return nil, fmt.Errorf(`%q is neither a data service nor a domain: "gostore-admin status" lists them`, name)
	}
	return o, nil
}

// Stops reports whether the data service at address would stop.
func (o *Outage) Stops(address string) bool {
	return slices.Contains(o.Stopping, address)
}

// Count returns nil if every blob that was acknowledged before the call would stay readable. It
// stops at the first one that would not. After each page, it calls progress with the last hash. The
// result is valid as long as CheckUnchanged returns nil.
func (o *Outage) Count(ctx context.Context, progress func(reached hash.Hash)) error {
	o.countBegan = time.Now()
	if err := o.references.Refresh(ctx); err != nil {
		return err
	}

	addresses := o.cluster.responding()
	scope := es.Scope{From: inventory.Start, To: inventory.End, Fresh: true}
	for page, err := range inventory.Walk(ctx, o.repairer.parts.DataClient, addresses, o.references, scope) {
		if err != nil {
			return err
		}
		if len(page.Addresses) != o.numResponding {
			return errChanged
		}
		o.cluster.unreadable.Add(page.Unreadable)

		if err := o.checkPage(ctx, page); err != nil {
			return err
		}
		if len(page.Blobs) > 0 {
			progress(page.Blobs[len(page.Blobs)-1].Hash)
		}
	}
	return nil
}

// CheckUnchanged returns an error if, since NewOutage, a data service has stopped, restarted,
// joined or failed to respond, or a file was found corrupt.
func (o *Outage) CheckUnchanged(ctx context.Context) error {
	if len(o.cluster.responding()) != o.numResponding || o.repairer.observer.hasChanged(ctx, o.cluster) {
		return errChanged
	}
	return nil
}

// IsDoubted reports whether Count may have missed a degraded write, or the damage of a suspect.
func (o *Outage) IsDoubted() bool {
	return o.repairer.isDoubted(o.countBegan)
}

// checkPage checks the referenced blobs in a page's range of hashes, even those without a shard.
func (o *Outage) checkPage(ctx context.Context, page inventory.Page) error {
	var doubtful []inventory.Blob
	for _, held := range page.WithMissing() {
		reference, isReferenced := page.Referenced[held.Hash]
		if isReferenced && o.risk(held, reference.Size) != "" {
			doubtful = append(doubtful, held)
		}
	}

	for batch := range slices.Chunk(doubtful, recheckBatch) {
		if err := o.recheck(ctx, batch, page.Referenced); err != nil {
			return err
		}
	}
	return nil
}

// recheck returns an error if one of the blobs is really at risk. A PUT, a move or the collector
// may have been at work since the reference table was read.
func (o *Outage) recheck(ctx context.Context, blobs []inventory.Blob, sizes es.BlobSet) error {
	var atRisk inventory.Page
	risks := map[hash.Hash]string{}
	for _, listed := range blobs {
		held := o.repairer.observer.locate(ctx, o.cluster, listed.Hash)
		if risk := o.risk(held, sizes[held.Hash].Size); risk != "" {
			atRisk.Blobs = append(atRisk.Blobs, held)
			risks[held.Hash] = risk
		}
	}
	if len(atRisk.Blobs) == 0 {
		return nil
	}

	referenced, err := o.references.ReferencedNow(ctx, atRisk.Hashes())
	if err != nil {
		return err
	}

	for _, held := range atRisk.Blobs {
		if referenced.Has(held.Hash) {
			return o.refuse(ctx, held, sizes[held.Hash].Size, risks[held.Hash])
		}
	}
	return nil // the remains of removed objects
}

// refuse returns the reason for a no, with an object that needs this blob of size bytes.
func (o *Outage) refuse(ctx context.Context, held inventory.Blob, size int64, risk string) error {
	safety := o.cluster.newJob(held, size).Safety()
	o.repairer.doubtIfWorse(safety)

	example := "the blob " + held.Hash.Hex()
	versions, _ := o.references.Referrers(ctx, held.Hash, 1) // after an error, the hash will do
	if len(versions) > 0 {
		example = fmt.Sprintf("%q (version %d)", versions[0].Name, versions[0].Version)
	}
	return fmt.Errorf("some objects %s, such as %s: %s", risk, example, o.advice(safety))
}

// advice says how to get to a yes, if a blob with this safety is in the way.
func (o *Outage) advice(safety plan.Safety) string {
	switch {
	case !o.cluster.isEveryone(o.cluster.responding()):
		return "start the data services that are down"
	case isReadable(safety):
		return `"gostore-admin status" shows whether repairs and moves are under way, or blocked`
	case o.cluster.unreadable.Any():
		return `their shards may be in a directory that cannot be read: "gostore-admin status" names it`
	default:
		return `"gostore-admin at-risk" lists them as lost. Bring back their disks, ` +
			`or give their files to "gostore-admin repair": see "When objects are lost" in docs/operations.md`
	}
}

// doubtIfWorse makes the report stale, and so starts a repair pass, if a blob is less safe than the
// report says.
func (r *Repairer) doubtIfWorse(safety plan.Safety) {
	report := r.parts.State.Get()
	needsDomain := report.DomainMayFail && !safety.Domain

	if safety.Services < report.MayFail || needsDomain {
		r.noteFinding()
	}
}

// risk says why a blob of size bytes would be unreadable during the outage, or returns "".
func (o *Outage) risk(held inventory.Blob, size int64) string {
	job := o.cluster.newJob(held, size)
	if !isReadable(job.Safety()) {
		return "cannot be read even now"
	}
	if !o.survives(job.Blob) {
		return "cannot be read without " + o.name
	}

	// Moves go on after the answer. They never lower a blob's safety, but a blob that depends on
	// one domain may come to depend on another. So play through the steps that the plan has left.
	for range maxSteps {
		step := o.cluster.nextStep(job)
		if len(step.Files) == 0 {
			break
		}

		job.Blob = afterStep(job.Blob, step)
		if !o.survives(job.Blob) {
			return "are moving, and will need " + o.name
		}
	}
	return ""
}

// survives reports whether a blob is readable without the data services that would stop.
func (o *Outage) survives(blob plan.Blob) bool {
	rest := blob.Without(func(file plan.File) bool { return o.Stops(file.On.Address) })
	return isReadable(rest.Safety())
}

// afterStep returns a blob as it will be if a step succeeds.
func afterStep(blob plan.Blob, step plan.Step) plan.Blob {
	for _, file := range step.Files {
		blob = blob.Without(func(other plan.File) bool { return other.Shard == file.Shard && other.On == file.On })
	}
	if step.Action != plan.Remove {
		blob.Files = slices.Concat(blob.Files, step.Files)
	}
	return blob
}
