// Command maintenance removes blobs that nothing refers to, restores redundancy, and repairs damage
// before a client notices it. It also moves shards to their homes, the data services where they
// belong, and writes the journal, a log of changes from which the metadata can be recovered.
//
// Run one on each machine. One of them is active, and the others stand by.
//
// It serves a report at /report and metrics at /metrics. With -once it makes one pass, scans the
// store if that is due, and exits.
package main

import (
	"net"
	"os"

	"gostore/chapter12/internal/dns"
	"gostore/chapter12/maintenance/app"
	"gostore/common/service"
)

func main() {
	net.DefaultResolver = dns.NewResolver()
	os.Exit(app.Run(service.UntilSignal(), service.OS()))
}
