package main

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/wires"
)

// linkOptions returns options for a short run over links. MinIO takes part if MINIO_PROGRAM is set.
func linkOptions(t *testing.T, args ...string) options {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	network, err := wires.New()
	if err != nil {
		ci.Missing(t, "%v", err)
	}
	require.NoError(t, network.Close())

	o := optionsFor(t, append(args, "s3:../../v12")...)
	if o.minio = os.Getenv("MINIO_PROGRAM"); o.minio != "" {
		o.targets = append(o.targets, "minio")
	}
	return o
}

// TestLinks fails if a request bypasses the links. A busy machine cannot make one too fast.
func TestLinks(t *testing.T) {
	o := linkOptions(t, "-link", "20mbit", "-volume", "4MiB", "-rounds", "1")
	const burst = 256 << 10
	const atLeast = 8 * (2*mib - burst) / 20e6

	printed, r := measure(t, o)

	require.Len(t, r.Transfers, len(transfers()))
	for _, result := range r.Transfers {
		require.Contains(t, printed, "| "+result.Transfer+" ")
		require.Len(t, result.Rounds, 1, "the warm-up does not count")
		for _, took := range result.Rounds[0] {
			require.Greater(t, took.Seconds, atLeast, result.Transfer)
		}
	}
}

// TestInterruptedLinksLeaveNothing fails if a namespace outlives the run.
func TestInterruptedLinksLeaveNothing(t *testing.T) {
	o := linkOptions(t, "-link", "1gbit", "-rounds", "1000000")

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, o, io.Discard) }()

	require.Eventually(t, func() bool {
		logs, _ := filepath.Glob(filepath.Join(o.dir, "*", "*", "log", "apiservice-*")) // the pattern is valid
		return len(ended) > 0 || len(logs) > 0
	}, startTimeout, 10*time.Millisecond)
	created := namespacesIn("/proc/self/fd/*")
	delete(created, ownNamespace(t))

	interrupt()
	require.ErrorIs(t, <-ended, context.Canceled)

	require.Len(t, created, len(storeMachines())+2, "with the client and the switch")
	for namespace := range created {
		require.NotContains(t, namespacesIn("/proc/self/fd/*"), namespace)
		require.NotContains(t, namespacesIn("/proc/*/task/*/ns/net"), namespace)
	}
	requireEmpty(t, o.dir)
}

func ownNamespace(t *testing.T) string {
	namespace, err := os.Readlink("/proc/thread-self/ns/net")
	require.NoError(t, err)
	return namespace
}

// namespacesIn returns the network namespaces that the links with this pattern point to.
func namespacesIn(pattern string) map[string]bool {
	found := map[string]bool{}
	paths, _ := filepath.Glob(pattern) // the pattern is valid
	for _, path := range paths {
		if target, err := os.Readlink(path); err == nil && strings.HasPrefix(target, "net:") {
			found[target] = true
		}
	}
	return found
}

// TestTransfers checks which PUTs are signed and which repeat a body, and that wrong bytes end the run.
func TestTransfers(t *testing.T) {
	s3 := newFakeS3(t)
	targets := []*target{targetAt(t, s3.Server)}
	runner := &transferRunner{o: options{rounds: 1}, targets: targets, progress: &progress{}}
	runner.received = make([]byte, 100)

	_, err := runner.run(t.Context(), 100)
	require.NoError(t, err)

	copies := map[string]int{}
	for _, content := range s3.objects {
		copies[string(content)]++
	}
	require.Equal(t, []int{2, 2, 2, 2}, slices.Collect(maps.Values(copies)))
	require.Equal(t, 8, s3.puts)
	require.Equal(t, 4, s3.unsigned)

	s3.broken = true
	_, err = runner.run(t.Context(), 100)
	require.ErrorContains(t, err, "differs from the original")
}

func TestTransferRow(t *testing.T) {
	rounds := roundTimings{{{Seconds: 2, CPU: 3}, {Seconds: 1, CPU: 2}}}
	result := transferResult{Transfer: "GET", Size: 125e6, Rounds: rounds}

	row := result.row(0, &target{name: "v12", processes: []process{{}}}, 1e9)
	require.Equal(t, []string{"GET", "v12", "2.00", "50 %", "0.50", "0.50–0.50", "3.00", "1.50"}, row)
}
