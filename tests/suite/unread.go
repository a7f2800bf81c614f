package suite

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// unreadPartitionServes starts a data service that cannot list one partition, and so never gets its
// names. It must find the shard there anyway, and must not send a list that lacks it.
func unreadPartitionServes(t *testing.T, s *Store) {
	s = s.Quiet(t)
	p := s.Cluster.Data[0]
	detach := s.attachStrace(t, p, "-o", os.DevNull) // skips the test if strace cannot work here
	detach()

	_, files, _ := s.PutShards(t, NewBody(Wide))
	require.NoError(t, p.Stop())
	linkIntoPartition(t, p, files[0], "00") // for the check of the format
	hexHash := linkIntoPartition(t, p, files[0], "ff")

	// With -D, the command's process becomes the data service.
	cmd := exec.CommandContext(t.Context(), "strace", "-D", "-f", "-o", os.DevNull,
		"-P", filepath.Join(p.Root, "objects", "ff"), "-e", "inject=getdents64:error=EIO",
		"sh", "-c", fmt.Sprintf("exec env %s 2>>%q", p.Command(), p.LogFile()))
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	AwaitLine(t, p.LogFile(), "cannot read a partition.* partition=ff .*input/output error")

	located := s.Send(t, http.MethodGet, p.URL()+"/locate/"+hexHash, nil)
	require.Contains(t, string(located.Body), `"shards":[0]`)

	leased := s.Send(t, http.MethodPost, p.URL()+"/maintenance/", []byte(hexHash))
	require.Equal(t, hexHash+".0", string(leased.Body))

	listed := s.Send(t, http.MethodGet, p.URL()+"/maintenance/?after=0", nil)
	require.Contains(t, string(listed.Body), "unreadable ff\n")
}

// linkIntoPartition gives a data service a file as shard 0 of a made-up hash, which it returns.
func linkIntoPartition(t *testing.T, p *cluster.Process, file, partition string) string {
	dir := filepath.Join(p.Root, "objects", partition)
	require.NoError(t, os.MkdirAll(dir, 0o755))

	hexHash := strings.Repeat(partition, 32)
	require.NoError(t, os.Link(file, filepath.Join(dir, hexHash+".0")))
	return hexHash
}
