package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// HasAdmin reports whether a chapter has the operator's command, which can recover lost metadata.
func HasAdmin(chapter string) bool { return Has(chapter, "admin") }

// Admin returns the operator's command with the settings of this store. The caller runs it.
func (c *Cluster) Admin(ctx context.Context, args ...string) *Cmd {
	p := c.adminProcess()
	return p.Cmd(ctx, slices.Concat(p.args, args)...)
}

// AdminName returns how the advice of this store begins the operator's commands.
func (c *Cluster) AdminName() string {
	if c.Server != nil {
		return "gostore admin " + Quote(c.ServerDir())
	}
	return "gostore-admin"
}

// AdminCommand returns the shell command that Admin runs, without arguments. It contains secrets.
func (c *Cluster) AdminCommand() string { return c.adminProcess().commandWithSecrets() }

func (c *Cluster) adminProcess() *Process {
	p := c.process("admin", "admin", "")
	if c.Server != nil {
		p.program = c.Server.program
		p.args = []string{"admin", c.ServerDir()}
	}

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

// awaitHealthyOrHelp is like awaitHealthy, but it listens to what the first API service asks for. It
// runs an upgrade, or succeeds as soon as a recovery is needed, if the Config allows that.
func (c *Cluster) awaitHealthyOrHelp(ctx context.Context, processes []*Process) error {
	ctx, cancel := context.WithCancel(ctx)

	var upgradeErr error
	var asking sync.WaitGroup
	asking.Go(func() {
		defer cancel()

		_ = poll(ctx, func() (again bool, err error) { // ends with ctx if the store needs no help
			complaint := fmt.Sprint(c.API[0].healthy(ctx))
			if c.cfg.Upgrades && strings.Contains(complaint, `run "gostore-admin upgrade"`) {
				upgradeErr = c.upgrade(ctx)
				complaint = fmt.Sprint(upgradeErr) // it finds out if a recovery is needed instead
			}

			c.lost = c.cfg.MayBeLost && NeedsRecovery(complaint)
			return !c.lost && upgradeErr == nil, errors.New("the store needs no help")
		})
	})

	err := awaitHealthy(ctx, processes)
	cancel()
	asking.Wait()

	if c.lost || err == nil {
		return nil
	}
	return cmp.Or(upgradeErr, err)
}

func (c *Cluster) upgrade(ctx context.Context) error {
	c.upgraded = true
	if out, err := c.Admin(ctx, "upgrade").CombinedOutput(); err != nil {
		return fmt.Errorf("gostore-admin upgrade: %w: %s", err, out)
	}
	return nil
}

// Upgraded reports whether Start has found a store of an earlier release. See Config.Upgrades.
func (c *Cluster) Upgraded() bool { return c.upgraded }
