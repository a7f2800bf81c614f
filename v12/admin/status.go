package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"gostore/chapter12/rs"
)

func (r *report) status([]string) (any, []string) {
	r.checkRedundancy(`: "admin at-risk" lists them`)
	r.refuseIf(len(r.Waiting) > 0, "empty disks need STORE_ID to join: %s", r.Waiting)
	r.refuseIf(r.Stopped+r.ExpiryPaused != "", "the collector has stopped: %s", cmp.Or(r.Stopped, r.ExpiryPaused))
	r.refuseIf(r.ScanStopped != "", "the scan has stopped: %s", r.ScanStopped)
	lines := []string{"\nDOMAIN\tDATA SERVICE\tSTATE\tSHARDS\tUSED\tFREE"}
	add := func(is bool, format string, args ...any) {
		if is {
			lines = append(lines, fmt.Sprintf(format, args...))
		}
	}
	for _, address := range slices.Sorted(maps.Keys(r.DataServices)) {
		d := r.DataServices[address]
		if _, isNamed := r.Domains[d.Domain]; !isNamed {
			d.Domain = "-"
		}
		r.refuseIf(d.State == "down", "%s is down", address)
		r.refuseIf(d.State == "up" && d.Free == 0, "%s is full or read-only", address)
		add(d.State == "down", "%s\t%s\tdown\t-\t-\t-", d.Domain, address)
		add(d.State != "down", "%s\t%s\t%s\t%d\t%s\t%s", d.Domain, address, d.State, d.Shards,
			humanize.IBytes(d.Used), humanize.IBytes(d.Free))
	}
	slices.Sort(lines[1:])
	add(r.Stale, "\ncount\t%v ago, and no longer valid", r.age(r.Counted))
	add(!r.Stale, "\ncount\t%v ago; data services that may fail: %d", r.age(r.Counted), max(r.MayFail, 0))
	add(!r.Journal.Complete.IsZero(), "journal\tcomplete up to %v ago", r.age(r.Journal.Complete))
	add(r.PauseSeconds > 0, "paused\tfor another %v", seconds(r.PauseSeconds))
	add(r.Moving > 0, "work\tblobs to repair or move: %d; time left: at least %v", r.Moving,
		seconds(max(r.RepairSeconds+r.MoveSeconds, 1)))
	add(r.Blocked != "", "blocked\t%s", strings.ReplaceAll(r.Blocked, "; ", "\n\t"))
	done, _ := strconv.ParseFloat("0x0."+r.Cursor+"p0", 64) // hashes are spread evenly, so the cursor is a fraction
	add(done > 0, "scan\t%.0f%% done, about %v left", 100*done, seconds(int(r.age(r.ScanBegan).Seconds()*(1/done-1))))
	add(r.Cursor == "" && !r.ScanEnded.IsZero(), "scan\tended %v ago", r.age(r.ScanEnded))
	return r.raw, lines
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

func (r *report) checkRedundancy(hint string) {
	r.refuseIf(r.MayFail < 0, "some objects cannot be read%s", hint)
	r.refuseIf(r.MayFail >= 0 && !r.Redundant && !r.Stale, "some objects are not fully redundant%s", hint)
}

func (r *report) okToStop(args []string) (any, []string) {
	name, left := args[0], 0
	service, isService := r.DataServices[name]
	domain, isDomain := r.Domains[name]
	for address, d := range r.DataServices {
		if d.State == "up" && d.Free > 0 && address != name && d.Domain != name {
			left++
		}
	}
	r.refuseIf(!isService && !isDomain, `%q is neither a data service nor a domain: "admin status" lists them`, name)
	r.refuseIf((isService || isDomain) && !service.CanStop && !domain.CanStop && !r.Stale,
		"some objects cannot be read without %s", name)
	r.refuseIf(left < rs.DataShards, "a PUT needs %d data services with space, and %d would be left", rs.DataShards, left)
	return name, nil
}

// object is a version of an object that is at risk.
type object struct {
	Name    string `json:"name"`
	Version int64  `json:"version"`
	Risk    string `json:"risk"`
}

func (r *report) atRisk([]string) (any, []string) {
	r.checkRedundancy("")
	risks := map[int]string{-1: "unreadable now", 0: "survives no failure", 1: "survives one failure"}
	objects, lines, listed := []object{}, []string{}, map[object]bool{}
	for i, blob := range slices.Concat(r.Lost, r.AtRisk) {
		for _, o := range slices.DeleteFunc(blob.Versions, func(o object) bool { return listed[o] }) {
			listed[o] = true // the least safe piece of an object comes first
			if o.Risk = cmp.Or(risks[blob.MayFail], "depends on one domain"); i < len(r.Lost) {
				o.Risk = "lost"
			}
			objects, lines = append(objects, o), append(lines, fmt.Sprintf("%s\t%d\t%q", o.Risk, o.Version, o.Name))
		}
	}
	if len(lines) > 0 {
		lines = slices.Insert(lines, 0, "\nRISK\tVERSION\tOBJECT (the least safe; there may be more)")
	}
	return objects, lines
}
