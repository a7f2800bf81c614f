package cluster

import "gostore/common/service"

// Machines is a network in which processes run on different machines.
type Machines interface {
	// At calls do so that the processes that it starts run on the machine with host:port. An empty
	// address stands for the machine of the clients.
	At(address string, do func() error) error
	// Network returns the network as the clients see it.
	Network() service.Network
}

// placeOn makes every run of the process start on the machine that has its address.
func (p *Process) placeOn(machines Machines) {
	p.runner = machineRunner{runner: p.runner, machines: machines, address: p.Address}
	p.network = machines.Network()
}

// machineRunner starts programs on one machine.
type machineRunner struct {
	runner   runner
	machines Machines
	address  string
}

func (r machineRunner) start(cmd *Cmd) (started run, err error) {
	err = r.machines.At(r.address, func() error {
		started, err = r.runner.start(cmd)
		return err
	})
	return started, err
}
