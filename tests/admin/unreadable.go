package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// unreadableDirectoryAtStart starts six data services, each with another kind of bad directory.
// All must stay up, serve, take writes and get repairs.
func unreadableDirectoryAtStart(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	data := s.Cluster.Data
	objects := putInto(t, s, "00", "01", "02", "03", "04", "80")
	atHome := s.ShardFiles(objects["80"])

	for _, p := range data {
		require.NoError(t, p.Stop())
	}
	startThrough(t, s, data[0], failing(partitionPath(data[0], "00"), "getdents64", "error=EIO:when=2+")) // halfway
	startThrough(t, s, data[1], failing(partitionPath(data[1], "01"), "openat,newfstatat", "error=EIO"))
	obeyPermissions(t, s, data[2])
	setMode(t, partitionPath(data[2], "02"), 0)
	setMode(t, partitionPath(data[2], "03"), 0o644) // names can be listed, but no file can be opened
	replaceByLink(t, partitionPath(data[3], "04"), "04")
	startThrough(t, s, data[4], failing(filepath.Join(data[4].Root, "objects"), "getdents64", "error=EIO"))
	replaceByLink(t, filepath.Join(data[5].Root, "temp"), "nothing")

	// Each of the first two disks also lacks a shard in a good directory.
	for _, file := range atHome {
		if owner := s.OwnerOf(t, file); owner == data[0] || owner == data[1] {
			require.NoError(t, os.Remove(file))
		}
	}
	require.NoError(t, s.Cluster.Resume(t.Context()))

	await(t, s, no("(?s)"+data[0].Address+" cannot read objects/00,.*6 of 6 data services are up"), "status")
	await(t, s, no(data[1].Address+" cannot read objects/01,"), "status")
	await(t, s, no(data[2].Address+" cannot read objects/02, objects/03,"), "status")
	await(t, s, no(data[3].Address+" cannot read objects/04,"), "status")
	suite.AwaitLine(t, data[4].LogFile(), ".*cannot list objects/.*")

	// A shard may be rebuilt elsewhere first, and then copied home. The first copy stays, because a
	// data service removes nothing soon after its start.
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		for _, file := range atHome {
			if _, err := os.Stat(file); err != nil {
				return fmt.Errorf("a shard is not repaired at home: %w", err)
			}
		}
		return nil
	})
	require.NoError(t, s.GetAll(t, objects))
	require.NoError(t, s.GetAll(t, putInto(t, s, "00", "01", "02", "03", "04", "80")))
	s.AwaitJournal(t)

	list := s.Send(t, http.MethodGet, data[3].URL()+"/maintenance/?after=0", nil)
	require.Contains(t, string(list.Body), "unreadable ", "the list looks complete")
}

// unreadableDiskRetires breaks a directory of a running disk, and follows the manual.
// Then two more disks may fail.
func unreadableDiskRetires(t *testing.T, s *suite.Store) {
	s = s.Another(t, func(cfg *cluster.Config) {
		for i := range cfg.DataServices {
			cfg.DataEnv = append(cfg.DataEnv, []string{fmt.Sprint("FAILURE_DOMAIN=rack", i%3)})
		}
	})
	bad := s.Cluster.Data[0]
	objects := putInto(t, s, "00", "7f", "ff")
	await(t, s, yes("^healthy"), "status")

	replaceByLink(t, partitionPath(bad, "7f"), "nothing")
	await(t, s, no(bad.Address+" cannot read objects/7f,"), "status")
	run(t, s, yes(""), "scan")
	await(t, s, no("the scan could not read some shards"), "status")

	// Five disks are too few.
	require.NoError(t, bad.Stop())
	bad.Env = append(bad.Env, "WEIGHT=0")
	require.NoError(t, s.Cluster.Resume(t.Context()))
	await(t, s, no("(?s)not fully redundant.*"+bad.Address+" +retiring"), "status")
	require.False(t, canRemove(t, s, bad))

	_, err := s.Cluster.AddData(s.NewAddress(t), "FAILURE_DOMAIN=rack0")
	require.NoError(t, err)
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if !canRemove(t, s, bad) {
			return fmt.Errorf("%s cannot be removed", bad.Address)
		}
		return nil
	})
	await(t, s, yes("(?m)^yes"), "ok-to-stop", bad.Address)
	await(t, s, no(`\nscan +ok`), "status")

	require.NoError(t, bad.Stop())
	await(t, s, yes("^healthy"), "status")

	s.Cluster.Data[1].Kill()
	s.Cluster.Data[2].Kill()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error { return s.GetAll(t, objects) })
}

// unreadableIsNotLost hides three shards of an object. Nothing may suggest giving up the object
// or one of the disks, and it must come back with the directories.
func unreadableIsNotLost(t *testing.T, s *suite.Store) {
	s = s.Maintained(t)
	bad := s.Cluster.Data[:3]
	objects := putInto(t, s, "7f")
	await(t, s, yes("^healthy"), "status")
	run(t, s, yes(""), "pause") // or a repair might come between the three faults

	var undos []func()
	for _, p := range bad {
		undos = append(undos, replaceByLink(t, partitionPath(p, "7f"), "nothing"))
	}
	await(t, s, no(`unreadable now +1 +"7f"`), "at-risk")
	await(t, s, no("(?s)(cannot read objects/7f.*){3}"), "status")
	run(t, s, no(`"lost":\[\]`), "status", "--json")
	run(t, s, no("directory"), "ok-to-stop", bad[0].Address)
	require.False(t, canRemove(t, s, bad[0]))

	for _, undo := range undos {
		undo()
	}
	run(t, s, yes(""), "resume")
	await(t, s, yes("^healthy"), "status")
	require.NoError(t, s.GetAll(t, objects))
}

// putInto stores a new object in each partition, under the partition's name. Each has six shards.
func putInto(t *testing.T, s *suite.Store, partitions ...string) map[string][]byte {
	objects := map[string][]byte{}
	for _, partition := range partitions {
		body := suite.NewBody(suite.Wide)
		for !strings.HasPrefix(hash.Of(body).Hex(), partition) {
			body = suite.NewBody(suite.Wide)
		}

		s.PutSix(t, partition, body)
		objects[partition] = body
	}
	return objects
}

func partitionPath(p *cluster.Process, partition string) string {
	return filepath.Join(p.Root, "objects", partition)
}

// replaceByLink puts a symbolic link in the place of a directory, until undo is called.
func replaceByLink(t *testing.T, dir, target string) (undo func()) {
	away := filepath.Join(t.TempDir(), "away")
	require.NoError(t, os.Symlink(target, away))
	require.NoError(t, exchange(dir, away))

	return func() { require.NoError(t, exchange(dir, away)) }
}

// exchange swaps what two paths name.
func exchange(a, b string) error {
	aside := b + ".aside"
	if err := os.Rename(a, aside); err != nil {
		return err
	}
	if err := os.Rename(b, a); err != nil {
		return err
	}
	return os.Rename(aside, b)
}

func setMode(t *testing.T, dir string, mode os.FileMode) {
	require.NoError(t, os.Chmod(dir, mode))
	t.Cleanup(func() { _ = os.Chmod(dir, 0o755) }) // so that it can be removed
}

// failing returns a command under which some system calls on a path fail.
func failing(path, calls, fault string) []string {
	// With -D, the command's process becomes the data service. With seccomp, other calls stay fast.
	return []string{"strace", "-D", "-f", "--seccomp-bpf", "-o", os.DevNull, "-P", path,
		"-e", "trace=" + calls, "-e", "inject=" + calls + ":" + fault}
}

// obeyPermissions takes root's privileges on files from the next start of a data service on.
func obeyPermissions(t *testing.T, s *suite.Store, p *cluster.Process) {
	if os.Geteuid() == 0 {
		const without = "-dac_override,-dac_read_search"
		startThrough(t, s, p, []string{"setpriv", "--bounding-set=" + without, "--inh-caps=" + without})
	}
}

// startThrough puts a command before the program of a data service, from its next start on.
func startThrough(t *testing.T, s *suite.Store, p *cluster.Process, command []string) {
	if out, err := exec.Command(command[0], append(command[1:], "true")...).CombinedOutput(); err != nil {
		s.Missing(t, fmt.Sprintf("%s must be installed and work: %v: %s", command[0], err, out))
	}

	program := filepath.Join(filepath.Dir(s.Cluster.Admin(t.Context()).Path), "dataservice")
	script := "#!/bin/sh\nexec"
	for _, word := range append(command, program) {
		script += " " + cluster.Quote(word)
	}

	// A shell writes the script. If we did, another test's fork could keep it open, and so "busy".
	dir := t.TempDir()
	write := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, filepath.Join(dir, "dataservice"))
	write.Stdin = strings.NewReader(script + "\n")
	require.NoError(t, write.Run())
	p.UsePrograms(dir)
}

// canRemove returns what the manual's loop waits for.
func canRemove(t *testing.T, s *suite.Store, p *cluster.Process) bool {
	out, _ := s.Cluster.Admin(t.Context(), "status", "--json").Output() // it exits with 1 unless healthy

	var status struct {
		Details struct {
			DataServices map[string]struct{ CanRemove bool }
		}
	}
	require.NoError(t, json.Unmarshal(out, &status))
	return status.Details.DataServices[p.Address].CanRemove
}
