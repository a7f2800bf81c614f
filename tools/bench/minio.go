package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strconv"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"gostore/tools/cluster"
)

// MinIO in one process, on six directories or on one. The latter has no parity.
const (
	minioOnSix = "minio-6"
	minioOnOne = "minio-1"
)

// startMinIO starts MinIO. The name minio has six drives, for four data and two parity shards. On
// loopback each drive has its own process, and with links each machine.
func startMinIO(ctx context.Context, name, dir string, o options) (*target, error) {
	p, err := newPeer("-minio", o.minio)
	if err != nil {
		return nil, err
	}
	t, err := startDrives(ctx, p, name, dir, o)
	if err == nil {
		err = t.checkSync(ctx, dir)
	}
	if err != nil {
		return nil, errors.Join(err, p.stop())
	}
	t.stop = p.stop
	return t, nil
}

func startDrives(ctx context.Context, p *peer, name, dir string, o options) (*target, error) {
	m, err := newMinIOSetup(p, dir, o)
	if err != nil {
		return nil, err
	}

	if name == minioOnSix || name == minioOnOne {
		m.addresses = m.addresses[:1]
	}
	if name == minioOnOne {
		m.drives = m.drives[:1]
	}

	nodes := make([]*cluster.Process, len(m.addresses))
	for i := range nodes {
		nodes[i] = p.group.Add(m.node(i))
		if err := nodes[i].Start(); err != nil {
			return nil, err
		}
	}

	about := fmt.Sprintf("%d processes with %d drives in all, EC:%d; %s", len(nodes), len(m.drives), m.parity(),
		versionOf(ctx, p.program, "--version"))
	t := &target{name: name, about: about, drives: m.drives}
	if len(nodes) == dataServices {
		t.stoppable = nodes[dataServices-stoppedServices:]
	}

	for _, node := range nodes {
		if err := node.AwaitHealthy(ctx); err != nil {
			return nil, err
		}
		t.processes = append(t.processes, process{name: node.Name, pid: node.PID})
	}

	endpoint := &url.URL{Scheme: o.scheme(), Host: m.addresses[0]}
	t.client, err = newS3Client(ctx, endpoint, credentials.NewStaticV4(m.user, m.password, ""), o)
	return t, err
}

// minioSetup is what the processes of MinIO have in common.
type minioSetup struct {
	o              options
	program, dir   string
	user, password string
	addresses      []string // of the processes
	drives         []string // directories
}

func newMinIOSetup(p *peer, dir string, o options) (*minioSetup, error) {
	addresses, err := p.ports.Take(dataServices)
	if err != nil {
		return nil, err
	}
	dir, err = filepath.Abs(dir) // it becomes the path of a URL
	if err != nil {
		return nil, err
	}

	m := &minioSetup{o: o, program: p.program, dir: dir, user: rand.Text(), password: rand.Text(), addresses: addresses}
	for i := range dataServices {
		m.drives = append(m.drives, filepath.Join(dir, strconv.Itoa(i+1)))
	}
	if o.links == nil {
		return m, nil
	}

	m.addresses = addresses[:len(storeMachines())]
	o.links.distribute(m.addresses)

	certs := filepath.Join(dir, ".minio", "certs") // in MinIO's HOME
	if err := os.MkdirAll(certs, 0o700); err != nil {
		return nil, err
	}
	certErr := os.Link(o.links.files.Cert, filepath.Join(certs, "public.crt"))
	keyErr := os.Link(o.links.files.Key, filepath.Join(certs, "private.key"))
	return m, errors.Join(certErr, keyErr)
}

func (m *minioSetup) parity() int { return min(parityShards, len(m.drives)-1) }

// node returns process number i.
func (m *minioSetup) node(i int) cluster.Program {
	args := []string{"server", "--address", m.addresses[i]}
	for n, drive := range m.drives {
		owner := m.addresses[n%len(m.addresses)]
		if len(m.addresses) > 1 {
			drive = m.o.scheme() + "://" + owner + drive
		}
		args = append(args, drive)
	}

	name := fmt.Sprintf("minio-%d", i+1)
	program := cluster.Program{
		Name: name, Address: m.addresses[i], Path: m.program, Args: args,
		Env: []string{
			"HOME=" + m.dir,
			"MINIO_ROOT_USER=" + m.user, "MINIO_ROOT_PASSWORD=" + m.password,
			fmt.Sprintf("MINIO_STORAGE_CLASS_STANDARD=EC:%d", m.parity()),
			"MINIO_BROWSER=off", "MINIO_UPDATE=off",
			"MINIO_ROOTDRIVE_THRESHOLD_SIZE=1B", // otherwise MinIO refuses drives on the disk of the root directory
			"_MINIO_SERVER_LOCAL=" + m.addresses[i],
		},
		Health:  "/minio/health/cluster",
		LogFile: filepath.Join(m.dir, name+".log"),
	}

	if links := m.o.links; links != nil {
		program.Machines = links
		program.TLS = links.secure
		program.Env = append(program.Env, "SSL_CERT_FILE="+links.files.CA, "NO_PROXY=*")

		// This asks for a quorum without the node's own drives, and so for all other drives.
		program.Health += "?maintenance=true"
	}
	return program
}
