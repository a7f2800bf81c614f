// Command apiservice serves clients. It stores nothing itself: Elasticsearch has the names and
// versions, and the data services have the objects' bytes, split into shards.
package main

import (
	"os"

	"gostore/chapter12/apiservice/app"
	"gostore/common/service"
)

func main() {
	os.Exit(app.Run(service.UntilSignal(), service.OS()))
}
