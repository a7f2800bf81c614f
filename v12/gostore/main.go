// Command gostore runs a whole store in one process, on one directory.
package main

import (
	"os"

	"gostore/chapter12/gostore/app"
	"gostore/common/service"
)

func main() {
	os.Exit(app.Run(service.UntilSignal(), service.OS()))
}
