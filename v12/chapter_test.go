package chapter12_test

import (
	"testing"

	"gostore/tests/admin"
	"gostore/tests/compat"
	"gostore/tests/encoding"
	"gostore/tests/fault"
	"gostore/tests/growth"
	"gostore/tests/journal"
	"gostore/tests/s3"
	"gostore/tests/speed"
	"gostore/tests/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }

func TestChapter(t *testing.T) {
	suite.Run(t, 12, suite.RepairTests(s3.AllWays, s3.NewLockRaces), fault.Tests(), encoding.Tests(), speed.Tests(),
		s3.Tests(), growth.Tests(), journal.Tests(), admin.Tests(), compat.Tests())
}
