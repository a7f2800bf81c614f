package service

import (
	"math"
	"syscall"

	"gostore/common/budget"
	"gostore/common/httpd"
)

// newConnections returns the limit for the clients of a program. They get a quarter of its memory,
// and half of its open files. The other half is for shards, and for connections to other programs.
func newConnections() *httpd.Connections {
	return httpd.NewConnections(maxOpenFiles()/2, budget.Limit()/4)
}

// maxOpenFiles returns how many files this process may open. Go has raised that to the hard limit.
func maxOpenFiles() int64 {
	const usualLimit = 1024

	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return usualLimit
	}
	return int64(min(limit.Cur, math.MaxInt32))
}

// hosts returns the names under which clients may reach a port on loopback. All programs know those
// in S3_DOMAIN, so that a proxy in front of any of them can pass on its own name.
func (e *Env) hosts(address string) httpd.Hosts {
	domains, _ := SplitList(e.lookup("S3_DOMAIN")) // an API service reports the error
	names := append(domains, address, e.lookup("LISTEN_ADDRESS"), e.lookup("ADVERTISE_ADDRESS"))
	return httpd.NewHosts(names...)
}

// MemoryLimit reads GOMEMLIMIT. The result returns how many bytes the program may use, and applies
// that limit unless the program shares its process.
func (e *Env) MemoryLimit() (apply func() (int64, error)) {
	setting := e.Optional("GOMEMLIMIT",
		"memory to use, as a whole number of MiB or GiB; 1GiB, or half of the machine or container if less")

	return func() (int64, error) {
		if e.memory > 0 {
			return e.memory, nil
		}
		return budget.ApplyLimit(setting)
	}
}
