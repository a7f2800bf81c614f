package main

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"gostore/tools/cluster"
)

// peer is a store that is one program, MinIO or "gostore server": that program, its ports, and a
// group for its processes.
type peer struct {
	program string
	ports   *cluster.Ports
	group   *cluster.Group
}

// newPeer looks for the program that a flag names. The caller stops the peer.
func newPeer(flag, name string) (*peer, error) {
	program, err := exec.LookPath(name)
	if err == nil {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	ports, err := cluster.ReservePorts()
	if err != nil {
		return nil, err
	}
	group, err := cluster.NewGroup()
	if err != nil {
		return nil, errors.Join(err, ports.Release())
	}
	return &peer{program, ports, group}, nil
}

func (p *peer) stop() error { return errors.Join(p.group.Stop(), p.ports.Release()) }

// versionOf returns the module version of a program. Packaged programs often have none; then it runs the program with
// arg and returns the first line of the output.
func versionOf(ctx context.Context, program, arg string) string {
	if built, err := buildinfo.ReadFile(program); err == nil && strings.HasPrefix(built.Main.Version, "v") {
		return built.Main.Path + " " + built.Main.Version
	}
	out, err := exec.CommandContext(ctx, program, arg).Output()
	if err != nil || len(out) == 0 {
		return "unknown version"
	}
	first, _, _ := strings.Cut(string(out), "\n")
	return first
}
