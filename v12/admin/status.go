package main

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"gostore/chapter12/maintenance/status"
)

// statusCommands returns the commands that answer a question about the store's health.
func (a *admin) statusCommands() []*cobra.Command {
	health := question{admin: a, examine: examineHealth, yes: "healthy", no: "NOT HEALTHY"}
	atRisk := question{admin: a, examine: examineRisks, yes: "no object is at risk", no: "objects may be at risk"}

	return []*cobra.Command{
		newCommand("status",
			"Show health, space and work in progress; exit with 1 unless healthy", noArgs, health.run),
		newCommand("at-risk",
			"List the objects that are lost or least safe; exit with 1 unless all are safe", noArgs, atRisk.run),
	}
}

// examineHealth answers "admin status". It refuses, which means that it adds a reason for the
// answer no, if anything needs the operator's attention. It returns the whole report for JSON, and
// a summary as text.
func examineHealth(r *report, _ []string) (any, []string) {
	r.checkRedundancy(`: "admin at-risk" lists them`)
	if len(r.Waiting) > 0 {
		r.refuse("empty disks need STORE_ID to join: %s", r.Waiting)
	}
	r.checkWorkers()
	r.checkDataServices()

	lines := slices.Concat(r.describeDataServices(), r.describeWork(), r.describeScan())
	return r.raw, lines
}

// checkRedundancy refuses if some objects are less safe than they should be. It appends hint to the
// reason.
func (r *report) checkRedundancy(hint string) {
	if r.MayFail < 0 {
		r.refuse("some objects cannot be read%s", hint)
	} else if !r.Redundant && !r.Stale {
		r.refuse("some objects are not fully redundant%s", hint)
	}
}

// checkWorkers refuses if the garbage collector has stopped, or the scan that verifies all shards.
func (r *report) checkWorkers() {
	if r.Stopped != "" {
		r.refuse("the collector has stopped: %s", r.Stopped)
	} else if r.ExpiryPaused != "" {
		r.refuse("the collector has stopped: %s", r.ExpiryPaused)
	}

	if r.ScanStopped != "" {
		r.refuse("the scan has stopped: %s", r.ScanStopped)
	}
}

// checkDataServices refuses if a data service is down, or takes no shards.
func (r *report) checkDataServices() {
	addresses := slices.Sorted(maps.Keys(r.DataServices))
	for _, address := range addresses {
		service := r.DataServices[address]
		if service.State == "down" {
			r.refuse("%s is down", address)
		}
		if service.State == "up" && service.Free == 0 {
			r.refuse("%s is full or read-only", address)
		}
	}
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

		if service.State == "down" {
			rows = append(rows, fmt.Sprintf("%s\t%s\tdown\t-\t-\t-", domain, address))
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

// describeWork returns lines about maintenance: its address, its last count of the shards, the
// journal (the log of the index's changes), a pause, and the repairs.
func (r *report) describeWork() []string {
	count := fmt.Sprintf("count\t%v ago", r.age(r.Counted))
	if r.Stale {
		count += ", and no longer valid"
	} else {
		count += fmt.Sprintf("; data services that may fail: %d", max(r.MayFail, 0))
	}
	lines := []string{"\nactive\t" + r.address + " (maintenance)", count}

	if !r.Journal.Complete.IsZero() {
		lines = append(lines, fmt.Sprintf("journal\tcomplete up to %v ago", r.age(r.Journal.Complete)))
	}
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

// describeScan returns a line about the current or the last scan, if there is something to say.
func (r *report) describeScan() []string {
	if r.Cursor == "" && !r.ScanEnded.IsZero() {
		return []string{fmt.Sprintf("scan\tended %v ago", r.age(r.ScanEnded))}
	}

	// The cursor is the hash that the scan has reached, and hashes are spread evenly. So read it as
	// a hexadecimal fraction: "40" becomes 0x0.40, which is a quarter.
	done, err := strconv.ParseFloat("0x0."+r.Cursor+"p0", 64)
	if err != nil || done == 0 {
		return nil
	}

	secondsSoFar := r.age(r.ScanBegan).Seconds()
	secondsLeft := int64(secondsSoFar * (1/done - 1))
	return []string{fmt.Sprintf("scan\t%.0f%% done, about %v left", 100*done, seconds(secondsLeft))}
}

func seconds(n int64) time.Duration { return time.Duration(n) * time.Second }

// object is a version of an object that is at risk.
type object struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`
	Risk    string `json:"risk"`
}

// examineRisks answers "admin at-risk". It refuses unless all objects are safe, and returns the
// least safe ones, for JSON and as a table.
func examineRisks(r *report, _ []string) (any, []string) {
	const noHint = ""
	r.checkRedundancy(noHint)

	objects := r.objectsAtRisk()
	if len(objects) == 0 {
		return objects, nil
	}

	lines := []string{"\nRISK\tVERSION\tOBJECT (the least safe; there may be more)"}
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
