package app

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/admin/rewind"
	"gostore/chapter12/tenants/quota"
)

// rewinding is the command rewind, with its flags.
type rewinding struct {
	*admin
	selection
	toText         string
	allowEmpty     bool
	acceptRemovals bool
	sameOwner      bool

	job    *rewind.Rewind
	result rewound
}

// rewound is the JSON of the command rewind, after its list of rewoundKey.
type rewound struct {
	DryRun           bool      `json:"dryRun"`
	UndoTime         time.Time `json:"undoTime,omitzero"`
	DefaultRetention string    `json:"defaultRetention"`

	Restored  tally `json:"restored"`
	Hidden    tally `json:"hidden"`
	Unchanged int64 `json:"unchanged"`
	Doubts    int64 `json:"doubts"`

	Warnings []string `json:"warnings"`
	Error    string   `json:"error,omitempty"` // why the command has stopped early
}

// rewoundKey is a key that has changed, or has a doubt.
type rewoundKey struct {
	Key    string        `json:"key"`
	Action rewind.Action `json:"action"`
	Bytes  int64         `json:"bytes"`
	Doubt  string        `json:"doubt,omitempty"`
}

func (a *admin) rewindCommand() *cobra.Command {
	r := &rewinding{admin: a}
	cmd := newCommand("rewind BUCKET --to TIME",
		"Make the keys of a bucket look as they did at a time, by adding versions", oneArg, r.run)
	cmd.Long = cmd.Short + ".\n\n" +
		"It copies no data and removes nothing, so it can be repeated and undone.\n" +
		"It names each key that may differ from then, and then exits with 1.\n" +
		"It cannot see a key that has no version left."
	cmd.Example = "  gostore-admin rewind backup --to " + exampleTime + " --dry-run"
	cmd.Args = cobra.MatchAll(cmd.Args, r.checkTime)

	flags := cmd.Flags()
	flags.StringVar(&r.toText, "to", "", "the `TIME`, with its zone")
	flags.BoolVar(&r.allowEmpty, "allow-empty", false, "accept a time without objects, and hide all keys")
	flags.BoolVar(&r.acceptRemovals, "accept-removals", false,
		"go on although lifecycle rules or KEEP_VERSIONS may remove the hidden versions")
	flags.BoolVar(&r.sameOwner, "same-owner", false,
		"accept a time before the bucket was created: the objects of that time belong to its owner")
	r.addFlags(cmd)

	return cmd
}

func (r *rewinding) checkTime(*cobra.Command, []string) error {
	if _, err := parseTime(r.toText); err != nil {
		return fmt.Errorf("--to=%w", err)
	}
	return nil
}

// run reads the bucket twice: first to refuse or to warn, and then to change it.
func (r *rewinding) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	began := time.Now().UTC().Truncate(time.Millisecond) // as exact as the times of versions

	conn, err := r.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.close()

	r.job, err = r.newJob(ctx, conn, args[0], began)
	if err != nil {
		return err
	}

	found, err := r.survey(ctx)
	if err != nil {
		return err
	}
	if err := r.checkSurvey(found); err != nil {
		return err
	}
	if err := r.announcePlan(found); err != nil {
		return err
	}

	if !r.dryRun {
		r.beginChange(ctx)
	}
	return r.takeSteps(ctx, found)
}

// newJob returns the rewind, unless its bucket or its time rules it out.
func (r *rewinding) newJob(
	ctx context.Context, conn *connection, name string, began time.Time,
) (*rewind.Rewind, error) {
	to, _ := parseTime(r.toText) // checkTime has accepted it
	if to.After(began) {
		return nil, fmt.Errorf("%s is in the future, because it is now %s: check the date and the zone",
			r.toText, began.In(to.Location()).Format(time.RFC3339))
	}

	bucket, err := conn.findBucket(ctx, name)
	if err != nil {
		return nil, err
	}
	if bucket.Versioning != "Enabled" {
		return nil, fmt.Errorf("versioning is not enabled in bucket %s, so new versions would replace the current ones: "+
			`enable it with "aws s3api put-bucket-versioning", and run this again`, name)
	}

	// The hidden versions of a deleted bucket stay for a while, under the same names.
	created := bucket.Created.Truncate(time.Millisecond) // as exact as the times of versions
	if to.Before(created) && !r.sameOwner {
		return nil, fmt.Errorf("bucket %s was created at %s, so the objects of %s may be those of a former bucket: "+
			"choose a later time, or add --same-owner if they belong to account %q, as after some recoveries",
			name, created.In(to.Location()).Format(time.RFC3339Nano), r.toText, bucket.Owner)
	}

	return &rewind.Rewind{
		Store:  conn.store,
		Leases: conn.leases,
		Admit:  conn.admit,
		Name:   name,
		Bucket: bucket,
		Prefix: r.prefix,
		To:     to,
		Began:  began,
	}, nil
}

// takeSteps changes the keys, or tries that in a dry run, and prints the result.
func (r *rewinding) takeSteps(ctx context.Context, found survey) error {
	take := r.job.Apply
	if r.dryRun {
		take = r.job.Try
	}

	list := &listing{admin: r.admin, field: "keys"}
	var numDone int
	runErr := r.job.Plan(ctx, func(steps []rewind.Step) error {
		taken, takeErr := take(ctx, steps)
		recordErr := r.record(list, taken)

		numDone += len(taken)
		r.progress("keys done: %d of %d", numDone, found.keys)
		if takeErr != nil {
			return takeErr
		}
		return recordErr
	})

	var warnings []string
	if runErr != nil {
		runErr = fmt.Errorf("the rewind is not complete, so run it again: %w", runErr)
		r.result.Error = r.reword(runErr.Error())
	} else {
		warnings = r.rewordAll(r.checkQuota(ctx))
	}
	r.result.Warnings = append(r.result.Warnings, warnings...)

	printErr := list.end(r.result, append(r.describeResult(), asWarnings(warnings)...)...)
	if runErr != nil {
		return runErr
	}
	if printErr != nil {
		return printErr
	}

	if r.result.Doubts > 0 {
		return errNo
	}
	return nil
}

// record counts and lists some steps.
func (r *rewinding) record(list *listing, steps []rewind.Step) error {
	for _, step := range steps {
		key := keyOf(step.Current.Name)

		switch step.Action {
		case rewind.Restore:
			r.result.Restored.add(key, step.Size())
		case rewind.Hide:
			r.result.Hidden.add(key, step.Size())
		default:
			r.result.Unchanged++
		}

		var problem string
		if step.Doubt != "" {
			step.Doubt = r.reword(step.Doubt)
			r.result.Doubts++
			problem = fmt.Sprintf("doubt: %q: %s", key, step.Doubt)
		} else if step.Action == rewind.None {
			continue
		}

		item := rewoundKey{Key: key, Action: step.Action, Bytes: step.Size(), Doubt: step.Doubt}
		if err := list.add(item, problem); err != nil {
			return err
		}
	}
	return nil
}

func (r *rewinding) describeResult() []string {
	return []string{
		"keys brought back:\t" + r.result.Restored.String(),
		"keys hidden:\t" + r.result.Hidden.String(),
		"keys unchanged:\t" + humanize.Comma(r.result.Unchanged),
		"keys in doubt:\t" + humanize.Comma(r.result.Doubts),
	}
}

// checkQuota returns a warning if the bucket is over its quota, or would be after the rewind.
func (r *rewinding) checkQuota(ctx context.Context) []string {
	limit, used, err := r.countBucket(ctx)
	if errors.Is(err, errNoQuota) {
		return nil
	}
	if err != nil {
		return []string{fmt.Sprintf("the bucket may be over its quota, which could not be checked: %v", err)}
	}

	verb := "is"
	if r.dryRun {
		verb = "would be"
		used += r.result.Restored.Bytes
	}
	if used <= limit {
		return nil
	}

	return []string{fmt.Sprintf(`bucket %s %s over its quota, with %s of %s, because each version counts: `+
		`clients cannot write until you raise it with "gostore-admin quota set"`,
		r.job.Name, verb, humanize.IBytes(uint64(used)), humanize.IBytes(uint64(limit)))}
}

var errNoQuota = errors.New("the bucket has no quota")

// countBucket returns the quota of the bucket, and the bytes that count towards it.
func (r *rewinding) countBucket(ctx context.Context) (limit, used int64, err error) {
	metadata := r.job.Store.Metadata
	limits, err := quota.LoadLimits(ctx, metadata)
	if err != nil {
		return 0, 0, err
	}

	limit, hasQuota := limits[r.job.Name]
	if !hasQuota {
		return 0, 0, errNoQuota
	}

	count, err := quota.NewCounter(metadata).Count(ctx, quota.Limits{r.job.Name: limit})
	return limit, count.Bytes[r.job.Name], err
}
