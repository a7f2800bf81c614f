package main

import (
	"context"
	"crypto/rand"
	"errors"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gostore/tools/cluster"
)

// serverPrefix comes before the directory of a chapter that runs as "gostore server".
const serverPrefix = "server:"

func isServer(name string) bool { return strings.HasPrefix(name, serverPrefix) }

// oneProcess is a running "gostore server".
type oneProcess struct {
	*cluster.Process
	program string
	dir     string // of the store
}

// startServer is like startChapter, for a chapter in one process.
func startServer(ctx context.Context, name, dir string, o options) (*target, error) {
	chapter, err := filepath.Abs(strings.TrimPrefix(name, serverPrefix))
	if err != nil {
		return nil, err
	}

	programs := filepath.Join(dir, "bin")
	if err := cluster.Build(ctx, chapter, programs); err != nil {
		return nil, err
	}
	p, err := newPeer(name, filepath.Join(programs, "gostore"))
	if err != nil {
		return nil, err
	}

	t, err := runServer(ctx, p, dir, o)
	if err != nil {
		return nil, errors.Join(err, p.stop())
	}
	t.name = name
	t.stop = p.stop
	return t, nil
}

func runServer(ctx context.Context, p *peer, dir string, o options) (*target, error) {
	addresses, err := p.ports.Take(2)
	if err != nil {
		return nil, err
	}
	s3Address, debugAddress := addresses[0], addresses[1]

	const key = "bench"
	secret := rand.Text()
	settings := []string{"S3_ADDRESS=" + s3Address, "S3_ROOT_KEY=" + key, "S3_ROOT_SECRET=" + secret}
	if o.profile != "" {
		settings = append(settings, "DEBUG_ADDRESS="+debugAddress)
	}

	server := &oneProcess{program: p.program, dir: filepath.Join(dir, "store")}
	server.Process = p.group.Add(cluster.Program{
		Name:    "gostore",
		Address: s3Address,
		Path:    p.program,
		Args:    []string{"server", server.dir},
		Env:     settings,
		Health:  "/_health",
		LogFile: filepath.Join(dir, "gostore.log"),
	})
	if err := server.start(ctx); err != nil {
		return nil, err
	}

	t := &target{about: "one process", server: server, processes: []process{{server.Name, server.PID}}}
	for number := 1; number <= dataServices; number++ {
		t.drives = append(t.drives, filepath.Join(server.dir, "disks", strconv.Itoa(number)))
	}
	if o.profile != "" {
		server.Debug = debugAddress
		t.profiled = []*cluster.Process{server.Process}
	}

	endpoint := &url.URL{Scheme: "http", Host: s3Address}
	t.client, err = newS3Client(ctx, endpoint, credentials.NewStaticV4(key, secret, ""), o)
	return t, err
}

// start returns when clients can use the store.
func (s *oneProcess) start(ctx context.Context) error {
	if err := s.Start(); err != nil {
		return err
	}
	return s.AwaitHealthy(ctx)
}
