package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"gostore/common/service"
)

// Ports are reserved in blocks. They are below the range that kernels use for outgoing connections,
// so a service that restarts finds its port free.
const (
	firstPort = 20000
	blockSize = 20
	blocks    = 500
)

// Ports is a set of free loopback ports.
// It is reserved: other users of this package, in all processes, get other ports.
type Ports struct {
	next, end int        // Take has not tried the ports in [next, end) yet
	locks     []*os.File // one per block
}

// ReservePorts reserves ports until Release or the end of this process.
func ReservePorts() (*Ports, error) {
	p := &Ports{}
	if err := p.reserve(); err != nil {
		return nil, err
	}
	return p, nil
}

// reserve reserves another block.
func (p *Ports) reserve() error {
	dir := lockDir()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}

	for block := range blocks {
		file := filepath.Join(dir, fmt.Sprint(block))
		lock, err := os.OpenFile(file, os.O_CREATE|os.O_RDWR, 0o600)
		if err != nil {
			return err
		}
		if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			_ = lock.Close() // reserved by another process
			continue
		}

		p.next = firstPort + block*blockSize
		p.end = p.next + blockSize
		p.locks = append(p.locks, lock)
		return nil
	}
	return fmt.Errorf("all %d blocks of ports are taken", blocks)
}

// lockDir returns the directory with one lock file for each block.
func lockDir() string {
	cache, err := os.UserCacheDir() // the same for all runs, whatever their TMPDIR
	if err != nil {
		cache = os.TempDir()
	}
	return filepath.Join(cache, "gostore-ports")
}

// Take returns n loopback addresses that are not in use.
func (p *Ports) Take(n int) (taken []string, err error) {
	for len(taken) < n {
		if p.next == p.end {
			if err := p.reserve(); err != nil {
				return nil, err
			}
		}

		address := fmt.Sprintf("127.0.0.1:%d", p.next)
		p.next++
		if err := tryListen(service.Network{}, address); err != nil {
			continue // a program without a reservation uses it
		}
		taken = append(taken, address)
	}
	return taken, nil
}

// tryListen returns an error if the address is in use. It holds ForkLock, because a process forked
// in the meantime would inherit the listener and keep the port in use until its exec.
func tryListen(network service.Network, address string) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()

	listener, err := network.ListenTCP(address)
	if err != nil {
		return err
	}
	return listener.Close()
}

// Release ends the reservation.
func (p *Ports) Release() error {
	var errs []error
	for _, lock := range p.locks {
		errs = append(errs, lock.Close())
	}
	return errors.Join(errs...)
}
