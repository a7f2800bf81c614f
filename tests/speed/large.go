package speed

import (
	"testing"

	"gostore/tests/suite"
)

// filesGoThroughTheKernel checks the system calls of data services. With sync_file_range they start early to write
// incoming bytes to disk. With sendfile the kernel sends a file without copying it into the process.
func filesGoThroughTheKernel(t *testing.T, s *suite.Store) {
	if s.TLS != nil {
		s.Skip(t, "with TLS, the process has to encrypt the file")
	}
	body, name := suite.NewBody(16<<20), suite.NewName()
	s.RequireSystemCalls(t, func() {
		s.Put(t, name, body)
		s.RequireObject(t, name, body)
	}, "sync_file_range", "sendfile")
}
