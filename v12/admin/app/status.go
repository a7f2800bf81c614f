package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/health/status"
	"gostore/chapter12/health/verdict"
)

// statusCommands returns the commands that answer a question about the store's health.
func (a *admin) statusCommands() []*cobra.Command {
	health := question{admin: a, examine: examineHealth, yes: "healthy", no: "NOT HEALTHY"}
	atRisk := question{admin: a, examine: a.examineRisks, yes: "no object is at risk", no: "objects may be at risk"}

	return []*cobra.Command{
		newCommand("status",
			"Show health, space and work in progress; exit with 1 unless healthy", noArgs, health.run),
		newCommand("at-risk",
			"List the objects that are lost or least safe; exit with 1 unless all are safe", noArgs, atRisk.run),
	}
}

// examineHealth answers "admin status". It refuses, which means that it adds a reason for the
// answer no, unless every check of maintenance is OK. It returns the whole report for JSON, and
// a summary as text.
func examineHealth(r *report) (any, []string) {
	for _, check := range r.Checks {
		r.require(check)
	}
	if r.raw == nil {
		return nil, r.describeChecks()
	}

	// Warnings do not change the answer.
	lines := slices.Concat(asWarnings(r.Warnings), r.describeChecks(), r.describeParts(), r.describeWork())
	return r.raw, lines
}

// describeChecks returns a table of the checks, with the age of their evidence.
func (r *report) describeChecks() []string {
	rows := []string{"\nCHECK\tRESULT\tAGE\tDETAIL"}
	for _, check := range r.Checks {
		age := "-"
		if !check.Observed.IsZero() {
			age = r.Age(check.Observed).String()
		}
		rows = append(rows, fmt.Sprintf("%s\t%s\t%s\t%s", check.Name, check.Result, age, cmp.Or(check.Detail, "-")))
	}
	return rows
}

// describeParts returns lines about the disks, and the address of maintenance.
func (r *report) describeParts() []string {
	if r.isSingle {
		return r.describeDisk()
	}
	return append(r.describeDataServices(), "\nactive\t"+r.Address+" (maintenance)")
}

// describeDataServices returns a table of the data services, sorted by domain and address. A domain
// is a group of data services that may fail together, such as a rack.
func (r *report) describeDataServices() []string {
	var rows []string
	for address, service := range r.DataServices {
		domain := service.Domain
		if _, isNamed := r.Domains[domain]; !isNamed {
			domain = "-"
		}

		if service.State == "down" || service.State == status.AnotherRelease {
			rows = append(rows, fmt.Sprintf("%s\t%s\t%s\t-\t-\t-", domain, address, service.State))
			continue
		}

		used := humanize.IBytes(uint64(service.Used))
		free := humanize.IBytes(uint64(service.Free))
		row := fmt.Sprintf("%s\t%s\t%s\t%d\t%s\t%s", domain, address, service.State, service.Shards, used, free)
		rows = append(rows, row)
	}

	slices.Sort(rows)
	return slices.Insert(rows, 0, "\nDOMAIN\tDATA SERVICE\tSTATE\tSHARDS\tUSED\tFREE")
}

// describeWork returns lines about maintenance: a pause, and the repairs.
func (r *report) describeWork() []string {
	var lines []string
	if r.PauseSeconds > 0 {
		lines = append(lines, fmt.Sprintf("paused\tfor another %v", seconds(r.PauseSeconds)))
	}
	if r.Moving > 0 {
		left := max(seconds(r.RepairSeconds+r.MoveSeconds), time.Second)
		lines = append(lines, fmt.Sprintf("work\tblobs to repair or move: %d; time left: at least %v", r.Moving, left))
	}
	if r.Blocked != "" {
		lines = append(lines, "blocked\t"+strings.ReplaceAll(r.Blocked, "; ", "\n\t"))
	}
	return lines
}

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }

// object is a version of an object that is at risk.
type object struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`
	Risk    string `json:"risk"`
}

// lostNote explains the risk "lost". A disk that was replaced, or has been down for DEAD_AGE, is no
// longer a member. So the report calls a blob lost although that disk may have its shards.
const lostNote = `
"lost" means that the last count found too few intact shards. A disk that has left the store may have more.
If you have the object's file, "gostore-admin repair NAME VERSION FILE" brings the version back.
Before you remove a version or erase a disk, read "When objects are lost" in docs/operations.md.`

// examineRisks answers "admin at-risk". It refuses unless all objects are safe, and returns the
// least safe ones, for JSON and as a table.
func (a *admin) examineRisks(r *report) (any, []string) {
	for _, check := range r.Checks {
		if check.Name == verdict.Redundancy || check.Name == verdict.Journal {
			r.require(check)
		}
	}
	if r.Counted.IsZero() {
		return nil, nil // an empty list would look like good news
	}

	objects := r.objectsAtRisk()
	if len(objects) == 0 {
		return objects, nil
	}

	var lines []string
	if len(r.Lost) > 0 {
		lines = append(lines, a.reword(lostNote))
	}

	lines = append(lines, "\nRISK\tVERSION\tOBJECT (the least safe; there may be more)")
	for _, o := range objects {
		lines = append(lines, fmt.Sprintf("%s\t%d\t%q", o.Risk, o.Version, o.Name))
	}
	return objects, lines
}

// objectsAtRisk returns the versions that use a blob that is lost or at risk. The least safe blobs
// come first, so a version that consists of several blobs gets the risk of its least safe one.
func (r *report) objectsAtRisk() []object {
	objects := []object{} // not null in JSON
	isListed := map[status.Version]bool{}

	addUnlisted := func(versions []status.Version, risk string) {
		unlisted := slices.DeleteFunc(versions, func(version status.Version) bool { return isListed[version] })
		for _, version := range unlisted {
			isListed[version] = true
			objects = append(objects, object{Name: version.Name, Version: version.Version, Risk: risk})
		}
	}

	for _, lost := range r.Lost {
		addUnlisted(lost.Versions, "lost")
	}
	for _, atRisk := range r.AtRisk {
		addUnlisted(atRisk.Versions, describeRisk(atRisk.MayFail))
	}
	return objects
}

// describeRisk says why a blob is at risk, given how many of its data services may still fail.
func describeRisk(mayFail int) string {
	switch mayFail {
	case -1:
		return "unreadable now"
	case 0:
		return "survives no failure"
	case 1:
		return "survives one failure"
	default:
		return "depends on one domain"
	}
}
