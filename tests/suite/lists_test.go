package suite_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/admin"
	"gostore/tests/compat"
	"gostore/tests/encoding"
	"gostore/tests/fault"
	"gostore/tests/growth"
	"gostore/tests/hours"
	"gostore/tests/journal"
	"gostore/tests/s3"
	"gostore/tests/speed"
	"gostore/tests/suite"
)

func TestSelection(t *testing.T) {
	all := slices.Concat(suite.OwnTests(), suite.RepairTests(nil), fault.Tests(), encoding.Tests(), speed.Tests(),
		s3.Tests(), growth.Tests(), journal.Tests(), admin.Tests(), compat.Tests(), hours.Tests())

	require.Empty(t, suite.CheckSelection(all))
}
