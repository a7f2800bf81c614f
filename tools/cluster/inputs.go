package cluster

import (
	"io/fs"
	"path/filepath"

	// Packages that services are built from; see showInputs.
	_ "gostore/common/budget"
	_ "gostore/common/damage"
	_ "gostore/common/embedded/broker"
	_ "gostore/common/embedded/elastic"
	_ "gostore/common/esreply"
	_ "gostore/common/files"
	_ "gostore/common/guard"
	_ "gostore/common/hash"
	_ "gostore/common/httpd"
	_ "gostore/common/metrics"
	_ "gostore/common/names"
	_ "gostore/common/peer"
	_ "gostore/common/queue"
	_ "gostore/common/rabbitmq"
	_ "gostore/common/requestid"
	_ "gostore/common/service"
)

// showInputs makes `go test` run again after a service was changed, instead of printing "(cached)".
// The go command reuses a test result until the code of the test changes, or a file that the test
// has read in its own module. So showInputs reads the chapter's directory. The shared packages are
// in another module, so they are imported above.
func showInputs(chapter string) error {
	return filepath.WalkDir(chapter, func(_ string, _ fs.DirEntry, err error) error { return err })
}
