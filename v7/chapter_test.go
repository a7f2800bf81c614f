package chapter7_test

import (
	"testing"

	"gostore/tests/encoding"
	"gostore/tests/fault"
	"gostore/tests/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }

func TestChapter(t *testing.T) { suite.Run(t, 7, fault.Tests(), encoding.Tests()) }
