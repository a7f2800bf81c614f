// Command admin shows the state of a store, controls its maintenance, edits its accounts and
// quotas, and recovers its metadata.
package main

import (
	"os"

	"gostore/chapter12/admin/app"
	"gostore/common/service"
)

func main() {
	os.Exit(app.Run(service.UntilSignal(), service.OS()))
}
