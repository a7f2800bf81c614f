package chapter11_test

import (
	"slices"
	"testing"

	"gostore/tests/fault"
	"gostore/tests/suite"
)

func TestMain(m *testing.M) { suite.Main(m) }

func TestChapter(t *testing.T) {
	suite.Run(t, 11, slices.Concat(fault.Tests(), fault.ResumeTests(), encodingTests(), scanTests(), smallTests(),
		tinyTests(), largeTests(), s3Tests(), deletionTests(), accessTests(), requestTests(), partTests(),
		refusalTests(), permissionTests(), lifecycleTests(), growthTests(),
		fault.MaintenanceTests(), suite.RepairTests(allWays), suite.StormTests(allWays))...)
}
