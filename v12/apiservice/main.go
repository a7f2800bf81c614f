// Command apiservice serves clients. It stores nothing itself: Elasticsearch has the names and
// versions, and the data services have the objects' bytes, split into shards.
package main

import (
	"net"
	"os"

	"gostore/chapter12/apiservice/app"
	"gostore/chapter12/internal/dns"
	"gostore/common/service"
)

func main() {
	net.DefaultResolver = dns.NewResolver()
	os.Exit(app.Run(service.UntilSignal(), service.OS()))
}
