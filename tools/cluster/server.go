package cluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"gostore/common/service"
	"gostore/tools/stack"
)

// With Config.Server, a cluster is the one process "gostore server". API, Data and Maintenance are
// then its parts: they have their addresses and roots, share its log, and cannot be started, stopped
// or frozen alone. All of API stand for its one API service.

// The parts know each other by these ports of 127.0.0.1, but each is a socket in the store's
// directory. Ports 1 to 6 are the data services. See v12/gostore/app/network.go.
const (
	serverDisks     = 6
	maintenancePort = 7
	apiPort         = 8
	brokerPort      = 9
	indexPort       = 10

	debugOffset = 10 // added to the port of a part, for its metrics
)

// ErrOneProcess means that a caller has treated a part of "gostore server" as a program.
var ErrOneProcess = errors.New(`"gostore server" is one process`)

func innerAddress(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

// ServerURLs returns the URLs of the servers in "gostore server". Only Cluster.Network reaches them.
func ServerURLs() stack.URLs {
	return stack.URLs{
		RabbitMQ:      "amqp://guest:guest@" + innerAddress(brokerPort) + "/",
		Elasticsearch: "http://" + innerAddress(indexPort),
	}
}

// Network returns the network in which clients reach all services.
func (c *Cluster) Network() service.Network { return c.network }

// ServerDir returns the directory of "gostore server".
func (c *Cluster) ServerDir() string { return filepath.Join(c.cfg.Dir, "store") }

// dialServer connects to a part's socket, or to any other address.
func (c *Cluster) dialServer(ctx context.Context, network, address string) (net.Conn, error) {
	var dialer net.Dialer
	for port := 1; port <= apiPort+debugOffset; port++ {
		if address == innerAddress(port) {
			return dialer.DialContext(ctx, "unix", filepath.Join(c.ServerDir(), "run", strconv.Itoa(port)))
		}
	}
	return dialer.DialContext(ctx, network, address)
}

// planServer creates the process and its parts.
func (c *Cluster) planServer() error {
	c.network = service.Network{Dial: c.dialServer}
	c.cfg.Servers = nil
	c.cfg.Index = "metadata"

	// The process gets the settings of the first API service.
	c.Server = c.process("server", "gostore", c.cfg.APIServices[0])
	c.Server.args = []string{"server", c.ServerDir()}
	c.API = []*Process{c.Server}
	if err := c.planS3(); err != nil {
		return err
	}
	if len(c.cfg.DebugAddresses) > 0 {
		c.Server.Debug = c.cfg.DebugAddresses[0]
	}

	api := c.part("api", apiPort)
	api.Address = c.Server.Address
	api.S3 = c.Server.S3
	c.API = slices.Repeat([]*Process{api}, len(c.cfg.APIServices))

	for n := 1; n <= serverDisks; n++ {
		disk := c.part("disk"+strconv.Itoa(n), n)
		disk.Root = filepath.Join(c.ServerDir(), "disks", strconv.Itoa(n))
		c.Data = append(c.Data, disk)
	}

	c.Maintenance = c.part("maintenance", maintenancePort)
	return nil
}

func (c *Cluster) part(name string, port int) *Process {
	p := c.process(name, "", innerAddress(port))
	if c.Server.Debug != "" {
		p.Debug = innerAddress(port + debugOffset)
	}

	p.logFile = c.Server.logFile
	p.runner = partRunner{refused: c.cfg.Refused}
	p.server = c.Server
	return p
}

// Whole returns the process that runs a service: "gostore server" for one of its parts, otherwise p.
func (p *Process) Whole() *Process { return cmp.Or(p.server, p) }

// refuseIfPart returns ErrOneProcess for a part of "gostore server".
func (p *Process) refuseIfPart() error {
	if parts, isPart := p.runner.(partRunner); isPart {
		return parts.refuse()
	}
	return nil
}

// partRunner is the runner of a part. It starts nothing.
type partRunner struct {
	refused func() // see Config.Refused
}

func (r partRunner) start(*Cmd) (run, error) { return nil, r.refuse() }

func (r partRunner) refuse() error {
	if r.refused != nil {
		r.refused()
	}
	return ErrOneProcess
}

// resumeServer is Resume for "gostore server".
func (c *Cluster) resumeServer(ctx context.Context) error {
	if err := c.Server.Resume(); err != nil {
		return err
	}
	if err := c.AwaitHealthy(ctx); err != nil {
		return err
	}

	// A new store refuses the operator's commands until its first start is complete.
	return poll(ctx, func() (again bool, err error) {
		log, err := os.ReadFile(c.Server.logFile)
		if err == nil && !bytes.Contains(log, []byte("go-store is ready")) {
			return true, errors.New("the server does not say that it is ready")
		}
		return false, err
	})
}
