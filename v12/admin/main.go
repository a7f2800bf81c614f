// Command admin shows the state of a store, controls its maintenance, edits its accounts and
// quotas, and recovers its metadata.
package main

import (
	"net"
	"os"

	"gostore/chapter12/admin/app"
	"gostore/chapter12/internal/dns"
	"gostore/common/service"
)

func main() {
	net.DefaultResolver = dns.NewResolver()
	os.Exit(app.Run(service.UntilSignal(), service.OS()))
}
