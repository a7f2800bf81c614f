package cluster

import (
	"crypto/tls"
	"errors"
)

// Group runs programs that are not part of a chapter, such as another store to compare with. They
// end with this process, even if it is killed.
type Group struct {
	leash     *leash
	processes []*Process
}

// Program describes a process of a Group.
type Program struct {
	Name, Address string // see Process
	Path          string
	Args, Env     []string
	Health        string // path that returns 200 when the program is ready
	LogFile       string

	Machines Machines    // the network that Address belongs to; nil for that of this machine
	TLS      *tls.Config // for the health check; nil for plain HTTP
}

// NewGroup returns an empty group. The caller must Stop it.
func NewGroup() (*Group, error) {
	leash, err := newLeash()
	if err != nil {
		return nil, err
	}
	return &Group{leash: leash}, nil
}

// Add adds a process to the group and returns it. The caller starts it.
func (g *Group) Add(program Program) *Process {
	p := &Process{
		Name:    program.Name,
		Address: program.Address,
		Env:     program.Env,
		program: program.Path,
		args:    program.Args,
		health:  program.Health,
		logFile: program.LogFile,
		runner:  g.leash,
		secure:  program.TLS,
	}
	if program.Machines != nil {
		p.placeOn(program.Machines)
	}

	g.processes = append(g.processes, p)
	return p
}

// Stop stops all processes. When it returns, none of them is left.
func (g *Group) Stop() error {
	stopErr := stopAll(g.processes)
	killErr := g.leash.kill() // even after an error, so that nothing is left behind
	return errors.Join(stopErr, killErr)
}
