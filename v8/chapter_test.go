package chapter8_test

import (
	"testing"

	"gostore/tests/encoding"
	"gostore/tests/fault"
	"gostore/tests/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }

func TestChapter(t *testing.T) {
	suite.Run(t, 8, suite.RepairTests(suite.NativeWays), fault.Tests(), encoding.Tests())
}
