package cluster

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
)

// HasAdmin reports whether a chapter has the operator's command, which can recover lost metadata.
func HasAdmin(chapter string) bool { return Has(chapter, "admin") }

// Admin returns the operator's command with the settings of this store. The caller runs it.
func (c *Cluster) Admin(ctx context.Context, args ...string) *Cmd {
	return c.adminProcess().Cmd(ctx, args...)
}

// AdminCommand returns the shell command that Admin runs, without arguments. It contains secrets.
func (c *Cluster) AdminCommand() string { return c.adminProcess().commandWithSecrets() }

func (c *Cluster) adminProcess() *Process {
	p := c.process("admin", "admin", "")
	p.Env[0] = "ACCOUNTS_KEY=" + cmp.Or(c.cfg.AccountsKey, AccountsKey) // in place of LISTEN_ADDRESS
	p.Env = append(p.Env, "S3_ROOT_KEY="+cmp.Or(c.cfg.RootKey, rootKey))
	return p
}

// DeleteMetadataCommand returns a shell command that does what stack.DeleteIndices does for this
// store. It is for the servers that package stack starts:
// Elasticsearch 8 and later would refuse its pattern.
func (c *Cluster) DeleteMetadataCommand() string {
	url := c.cfg.Servers.URLs().Elasticsearch
	pattern := c.Index() + "*"

	indices := Quote(url + "/" + pattern)
	templates := Quote(url + "/_index_template/" + pattern)
	return `curl -sS -w '\n' -X DELETE ` + indices + " " + templates
}

// NeedsRecovery reports whether a service's message says that the metadata is lost or outdated.
func NeedsRecovery(message string) bool {
	return strings.Contains(message, `run "gostore-admin recover"`)
}

// StartedLost reports whether the services were waiting for a recovery when Start returned.
// See Config.MayBeLost.
func (c *Cluster) StartedLost() bool { return c.lost }

// awaitHealthyOrLost is like awaitHealthy, but it also succeeds as soon as the first API service
// asks for a recovery. It records that in c.lost.
func (c *Cluster) awaitHealthyOrLost(ctx context.Context, processes []*Process) error {
	ctx, cancel := context.WithCancel(ctx)

	var asking sync.WaitGroup
	asking.Go(func() {
		defer cancel()
		err := c.API[0].awaitLost(ctx)
		c.lost = err == nil
	})

	err := awaitHealthy(ctx, processes)
	cancel()
	asking.Wait()

	if c.lost {
		return nil
	}
	return err
}

// awaitLost waits until the service reports that the metadata needs a recovery.
func (p *Process) awaitLost(ctx context.Context) error {
	return poll(ctx, func() (again bool, err error) {
		if err := p.healthy(ctx); err != nil && NeedsRecovery(err.Error()) {
			return false, nil
		}
		return true, errors.New("the metadata is not lost")
	})
}
