package main

import (
	"context"
	"fmt"
	"net/url"
	"os/exec"
	"time"

	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// healthInterval is the interval of the health checks in deploy/compose.yaml.
const healthInterval = 10 * time.Second

// healthCheck runs a command of deploy/compose.yaml, and returns the CPU time of that process.
type healthCheck func(context.Context) (time.Duration, error)

// runHealthChecks runs all checks once in each interval. It returns their CPU time when the window
// has ended.
func runHealthChecks(ctx context.Context, checks []healthCheck, window time.Duration) (time.Duration, error) {
	began := time.Now()

	var total time.Duration
	for offset := time.Duration(0); offset < window; offset += healthInterval {
		for _, check := range checks {
			cpuTime, err := check(ctx)
			if err != nil {
				return 0, err
			}
			total += cpuTime
		}

		next := began.Add(min(offset+healthInterval, window))
		if err := sleep(ctx, time.Until(next)); err != nil {
			return 0, err
		}
	}
	return total, nil
}

// programCheck starts the program of a service with -health.
func programCheck(p *cluster.Process) healthCheck {
	return func(ctx context.Context) (time.Duration, error) {
		cmd := p.Cmd(ctx, "-health")
		if output, err := cmd.CombinedOutput(); err != nil {
			return 0, fmt.Errorf("health check of %s: %w: %s", p.Name, err, output)
		}
		return cmd.CPUTime(), nil
	}
}

// serverChecks returns a check for each server, in which bash connects to the server's port.
func serverChecks(urls stack.URLs) (checks []healthCheck) {
	for _, server := range []string{urls.RabbitMQ, urls.Elasticsearch} {
		if u, err := url.Parse(server); err == nil && server != "" {
			checks = append(checks, portCheck(u.Hostname(), u.Port()))
		}
	}
	return checks
}

func portCheck(host, port string) healthCheck {
	return func(ctx context.Context) (time.Duration, error) {
		cmd := exec.CommandContext(ctx, "bash", "-c", `<"/dev/tcp/$1/$2"`, "bash", host, port)
		if output, err := cmd.CombinedOutput(); err != nil {
			return 0, fmt.Errorf("health check of port %s: %w: %s", port, err, output)
		}
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
	}
}
