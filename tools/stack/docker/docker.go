//go:build docker

// Package docker runs the real RabbitMQ and Elasticsearch in containers, with testcontainers.
//
// Close removes the containers. After a kill, testcontainers' reaper removes them or, if it is disabled
// (TESTCONTAINERS_RYUK_DISABLED), the next Start with the same label does.
package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"golang.org/x/sync/errgroup"

	"gostore/tools/stack"
)

// The default images have the minor versions that .ci runs.
const (
	rabbitMQImage      = "rabbitmq:4.2"
	elasticsearchImage = "docker.elastic.co/elasticsearch/elasticsearch:7.17.28"
)

// labelKey is the key of the containers' label; the value is Options.Label.
const labelKey = "gostore.stack"

const (
	brokerPort        = "5672/tcp"
	elasticsearchPort = "9200/tcp"
	user              = "gostore" // also the password
	cleanupTimeout    = 30 * time.Second
)

// Host ports are used in pairs.
const (
	firstPort   = 10000
	portPairs   = 4000
	lastAttempt = 20 // to find a free pair
)

// Images names the images to run. By default, they are the official ones. Other images must accept
// the environment variables of the official ones, or not need them. testcontainers pulls a missing
// image, with its own settings for mirrors and logins.
type Images struct{ RabbitMQ, Elasticsearch string }

// Options describe the pair to run.
type Options struct {
	Label                string // of the containers; one pair at a time can use it
	Images               Images
	WithoutElasticsearch bool
}

// Start starts a pair and returns when it responds. It first removes the containers of an earlier pair with the same
// label.
func Start(ctx context.Context, opts Options) (stack.Servers, error) {
	host, err := daemonHost(ctx)
	if err != nil {
		return nil, fmt.Errorf("find the host of the containers: %w", err)
	}
	if err := Remove(ctx, opts.Label); err != nil {
		return nil, err
	}

	for attempt := 0; ; attempt++ {
		p := &pair{label: opts.Label, host: host}
		err := p.start(ctx, opts, attempt)
		if err == nil {
			return p, nil
		}

		removeErr := p.abandon(ctx)
		if attempt == lastAttempt || !isPortTaken(err) {
			return nil, errors.Join(err, removeErr)
		}
	}
}

// Remove removes all containers with a label, running or not, and their data.
func Remove(ctx context.Context, label string) error {
	docker, err := testcontainers.NewDockerClientWithOpts(ctx)
	if err != nil {
		return fmt.Errorf("remove containers: %w", err)
	}
	defer docker.Close() // only drops idle connections
	found, err := docker.ContainerList(ctx, client.ContainerListOptions{
		All: true, Filters: make(client.Filters).Add("label", labelKey+"="+label),
	})
	if err != nil {
		return fmt.Errorf("remove containers: %w", err)
	}
	for _, c := range found.Items {
		options := client.ContainerRemoveOptions{Force: true, RemoveVolumes: true}
		if _, err := docker.ContainerRemove(ctx, c.ID, options); err != nil {
			return fmt.Errorf("remove container %s: %w", c.ID, err)
		}
	}
	return nil
}

// start starts the containers concurrently. The first error cancels the other one, which may have a
// large image to pull. After an error some containers may be left.
func (p *pair) start(ctx context.Context, opts Options, attempt int) error {
	forBroker, forElasticsearch := hostPorts(p.label, attempt)

	both, starting := errgroup.WithContext(ctx)
	both.Go(func() error {
		return p.runBroker(starting, cmp.Or(opts.Images.RabbitMQ, rabbitMQImage), forBroker)
	})
	if !opts.WithoutElasticsearch {
		both.Go(func() error {
			return p.runElasticsearch(starting, cmp.Or(opts.Images.Elasticsearch, elasticsearchImage), forElasticsearch)
		})
	}
	if err := both.Wait(); err != nil {
		return err
	}

	return p.await(ctx, p.urls)
}

func (p *pair) runBroker(ctx context.Context, image, hostPort string) (err error) {
	env := map[string]string{
		"RABBITMQ_DEFAULT_USER": user, "RABBITMQ_DEFAULT_PASS": user,
		// Without this, RabbitMQ's schedulers busy-wait.
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "+sbwt none +sbwtdcpu none +sbwtdio none",
	}
	p.broker, err = p.run(ctx, image, brokerPort, hostPort, env)
	if err != nil {
		return fmt.Errorf("start RabbitMQ from %s: %w", image, err)
	}
	p.urls.RabbitMQ = fmt.Sprintf("amqp://%s:%s@%s/", user, user, net.JoinHostPort(p.host, hostPort))
	return nil
}

func (p *pair) runElasticsearch(ctx context.Context, image, hostPort string) (err error) {
	p.elasticsearch, err = p.run(ctx, image, elasticsearchPort, hostPort, map[string]string{
		"discovery.type":         "single-node",
		"xpack.security.enabled": "false",
		// The first two limit its memory, by default half of the machine's. The third makes it compile less code,
		// so it starts in half the CPU time.
		"ES_JAVA_OPTS": "-Xms256m -Xmx256m -XX:TieredStopAtLevel=1",
		// Without this, Elasticsearch refuses all writes when the machine's disk is nearly full.
		"cluster.routing.allocation.disk.threshold_enabled": "false",
		// For the snapshots of docs/operations.md.
		"path.repo": "/tmp/backup",
	})
	if err != nil {
		return fmt.Errorf("start Elasticsearch from %s: %w", image, err)
	}
	p.urls.Elasticsearch = "http://" + net.JoinHostPort(p.host, hostPort)
	return nil
}

// run starts a container with a fixed host port. If Docker chose the port, it would change at every start.
func (p *pair) run(ctx context.Context, image, port, hostPort string,
	env map[string]string) (*testcontainers.DockerContainer, error) {
	inside, err := network.ParsePort(port)
	if err != nil {
		return nil, err
	}
	return testcontainers.Run(ctx, image,
		testcontainers.WithEnv(env),
		testcontainers.WithLabels(map[string]string{labelKey: p.label}),
		testcontainers.WithExposedPorts(port),
		testcontainers.WithHostConfigModifier(func(host *container.HostConfig) {
			host.PortBindings = network.PortMap{inside: {{HostIP: publishOn(p.host), HostPort: hostPort}}}
		}))
}

// daemonHost returns the host at which this process reaches published ports.
func daemonHost(ctx context.Context) (string, error) {
	provider, err := testcontainers.NewDockerProvider()
	if err != nil {
		return "", err
	}
	defer provider.Close() // only drops idle connections

	host, err := provider.DaemonHost(ctx)
	if err != nil {
		return "", err
	}
	if host == "localhost" {
		return "127.0.0.1", nil // Docker needs an address, and clients must not try ::1
	}
	return host, nil
}

// publishOn returns the address for ports that clients reach at host. Elasticsearch has no password, so a local daemon
// publishes on loopback. That of another daemon is out of reach: it gets the zero address, which means all interfaces.
func publishOn(host string) netip.Addr {
	address, err := netip.ParseAddr(host)
	if err != nil || !address.IsLoopback() {
		return netip.Addr{}
	}
	return address
}

// hostPorts returns the ports to try in an attempt. They are below the range that kernels use for
// outgoing connections, so that a restarted broker finds its port free.
func hostPorts(label string, attempt int) (forBroker, forElasticsearch string) {
	slot := (int(crc32.ChecksumIEEE([]byte(label))) + attempt) % portPairs
	return strconv.Itoa(firstPort + 2*slot), strconv.Itoa(firstPort + 2*slot + 1)
}

// isPortTaken reports whether err means that a port is in use. Only its text says so: Docker's own, or the kernel's.
func isPortTaken(err error) bool {
	text := err.Error()
	return strings.Contains(text, "port is already allocated") || strings.Contains(text, "address already in use")
}

// abandon removes what a failed start left, even if ctx is done.
func (p *pair) abandon(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	for range 10 { // for a second: the daemon may still carry out requests that were canceled
		err = Remove(ctx, p.label)
		time.Sleep(100 * time.Millisecond)
	}
	return err
}
