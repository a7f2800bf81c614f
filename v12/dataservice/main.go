// Command dataservice stores shards of objects on its disk, sends a heartbeat to the API services
// every second, and tells them which shards it holds.
package main

import (
	"net"
	"os"
	"runtime/debug"

	"gostore/chapter12/dataservice/app"
	"gostore/chapter12/internal/dns"
	"gostore/common/service"
)

func main() {
	debug.SetGCPercent(50) // most of the heap is the index of files: garbage should not double it
	net.DefaultResolver = dns.NewResolver()
	os.Exit(app.Run(service.UntilSignal(), service.OS()))
}
