package suite_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/admin"
	"gostore/tests/encoding"
	"gostore/tests/fault"
	"gostore/tests/growth"
	"gostore/tests/s3"
	"gostore/tests/speed"
	"gostore/tests/suite"
)

// packages returns the tests of each directory.
func packages() map[string][]suite.Test {
	return map[string][]suite.Test{
		"suite": suite.OwnTests(), "fault": fault.Tests(), "encoding": encoding.Tests(), "speed": speed.Tests(),
		"s3": s3.Tests(), "growth": growth.Tests(), "admin": admin.Tests(),
	}
}

func TestEveryTestIsListed(t *testing.T) {
	for dir, tests := range packages() {
		suite.RequireListed(t, filepath.Join("..", dir), tests)
	}
}

func TestSelection(t *testing.T) {
	all := suite.RepairTests(nil)
	for _, tests := range packages() {
		all = append(all, tests...)
	}
	require.Empty(t, suite.CheckSelection(all))
}
