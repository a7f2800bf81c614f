package app

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/admin/extend"
	"gostore/chapter12/es"
	"gostore/chapter12/lock"
	"gostore/chapter12/tenants/buckets"
)

const extendUsage = "extend BUCKET --compliance-days N"

// extending is the command "lock extend", with its flags.
type extending struct {
	*admin
	selection
	days        int
	allVersions bool

	result extended
}

// extended is the JSON of the command "lock extend", after its list of extendedVersion.
type extended struct {
	DryRun           bool      `json:"dryRun"`
	Until            time.Time `json:"until"`
	DefaultRetention string    `json:"defaultRetention"`

	Locked    tally `json:"locked"`
	Unchanged int64 `json:"unchanged"` // they have COMPLIANCE for longer
	Problems  int64 `json:"problems"`

	Warnings []string `json:"warnings"`
	Error    string   `json:"error,omitempty"` // why the command has stopped early
}

// extendedVersion is a version that has got the lock, or has a problem.
type extendedVersion struct {
	Key       string        `json:"key"`
	VersionID string        `json:"versionID"`
	Action    extend.Action `json:"action"`
	Problem   string        `json:"problem,omitempty"`
}

// lockCommand returns the command lock, with its subcommand.
func (a *admin) lockCommand() *cobra.Command {
	e := &extending{admin: a}
	extendCmd := newCommand(extendUsage, "Lock the current versions of a bucket with COMPLIANCE", oneArg, e.run)
	extendCmd.Long = extendCmd.Short + ".\n\n" +
		"Nobody can shorten that lock, not even you. The command weakens no lock.\n" +
		"It exits with 1 if it names a version that it could not lock, if it finds no version,\n" +
		"or if the default retention of the bucket is not COMPLIANCE."
	extendCmd.Example = "  gostore-admin lock extend backup --compliance-days 31"
	extendCmd.Args = cobra.MatchAll(extendCmd.Args, e.checkDays)

	flags := extendCmd.Flags()
	flags.Func("compliance-days", "lock until `N` days from now, at most MAX_COMPLIANCE_DAYS", e.setDays)
	flags.BoolVar(&e.allVersions, "all-versions", false, "lock the hidden versions too")
	e.addFlags(extendCmd)

	missingCommand := func(cmd *cobra.Command, _ []string) error {
		return errors.New("usage: " + cmd.CommandPath() + " " + extendUsage)
	}
	cmd := newCommand("lock COMMAND", "Extend the object locks of a bucket", noArgs, missingCommand)
	cmd.Args = missingCommand
	cmd.AddCommand(extendCmd)
	return cmd
}

// setDays reads a decimal number. An integer flag would read 031 as octal.
func (e *extending) setDays(text string) error {
	days, err := strconv.Atoi(text)
	if err != nil {
		return errors.New("write only the number of days, such as 31")
	}

	e.days = days
	return nil
}

func (e *extending) checkDays(*cobra.Command, []string) error {
	const century = 36_500 // as for a default retention
	if e.days < 1 || e.days > century {
		return fmt.Errorf("--compliance-days must be a number from 1 to %d", century)
	}
	return nil
}

// run locks the versions, and prints the result.
func (e *extending) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	name := args[0]

	maxDays := lock.ReadMaxDays(e.env)
	if err := e.env.Err(); err != nil {
		return err
	}
	if int64(e.days) > maxDays {
		return fmt.Errorf("COMPLIANCE may reach at most %d days ahead: "+
			"choose less, or raise MAX_COMPLIANCE_DAYS on all machines", maxDays)
	}

	conn, err := e.connect(ctx)
	if err != nil {
		return err
	}
	defer conn.close()

	bucket, err := conn.findBucket(ctx, name)
	if err != nil {
		return err
	}
	if !bucket.ObjectLock {
		return fmt.Errorf(`bucket %s has no object lock: see "Set up a bucket for backups" in docs/backups.md`, name)
	}

	now, err := conn.clocks.AtMost()
	if err != nil {
		return err
	}

	job := &extend.Extension{
		Store:       conn.store,
		Admit:       conn.admit,
		Prefix:      name + "/" + e.prefix,
		AllVersions: e.allVersions,
		Until:       now.UTC().Truncate(time.Second).AddDate(0, 0, e.days),
		DryRun:      e.dryRun,
	}
	e.result = extended{DryRun: e.dryRun, Until: job.Until, DefaultRetention: bucket.DefaultRetention.String()}

	if !e.dryRun {
		e.beginChange(ctx)
	}

	list := &listing{admin: e.admin, field: "versions"}
	runErr := job.Run(ctx, func(results []extend.Result) error { return e.record(list, results) })
	if runErr != nil {
		runErr = fmt.Errorf("not all versions are locked, so run this again: %w", runErr)
		e.result.Error = e.reword(runErr.Error())
	}
	e.result.Warnings = e.findWarnings(name, bucket)

	printErr := list.end(e.result, e.describeResult()...)
	if runErr != nil {
		return runErr
	}
	if printErr != nil {
		return printErr
	}

	if e.result.Problems > 0 || len(e.result.Warnings) > 0 {
		return errNo
	}
	return nil
}

// record counts and lists some results.
func (e *extending) record(list *listing, results []extend.Result) error {
	for _, result := range results {
		key := keyOf(result.Version.Name)
		item := extendedVersion{Key: key, VersionID: buckets.IDOf(result.Version), Action: result.Action}
		if errors.Is(result.Problem, es.ErrDamaged) {
			item.VersionID = fmt.Sprint(result.Version.Version) // the rest of its ID is unknown
		}

		var problem string
		switch {
		case result.Problem != nil:
			e.result.Problems++
			item.Problem = e.reword(result.Problem.Error())
			problem = fmt.Sprintf("not locked: %q, version %s: %s", key, item.VersionID, item.Problem)
		case result.Action == extend.Locked:
			e.result.Locked.add(key, result.Version.Size)
		default:
			e.result.Unchanged++
			continue
		}

		if err := list.add(item, problem); err != nil {
			return err
		}
	}

	e.progress("versions done: %d", e.result.total())
	return nil
}

func (e extended) total() int64 { return e.Locked.Count + e.Unchanged + e.Problems }

// findWarnings returns the signs that the bucket is not protected, although its versions may be.
func (e *extending) findWarnings(name string, bucket buckets.Bucket) []string {
	warnings := []string{} // not null in JSON

	if bucket.DefaultRetention.Mode != lock.Compliance {
		warnings = append(warnings, "the default retention is not COMPLIANCE, so a thief can remove new versions: "+
			"find out who has changed it, and set it again")
	}
	if e.result.total() == 0 && e.result.Error == "" {
		warnings = append(warnings, e.describe(name)+" has no version to lock: its objects may have been deleted")
	}
	return warnings
}

func (e *extending) describeResult() []string {
	var lines []string
	if e.dryRun {
		lines = append(lines, "dry run: nothing is changed")
	}

	lines = append(lines,
		"COMPLIANCE until:\t"+e.result.Until.Format(time.RFC3339),
		"versions locked:\t"+e.result.Locked.String(),
		"locked for longer:\t"+humanize.Comma(e.result.Unchanged),
		"not locked:\t"+humanize.Comma(e.result.Problems),
		"default retention:\t"+e.result.DefaultRetention,
	)
	return append(lines, asWarnings(e.result.Warnings)...)
}
