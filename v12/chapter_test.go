package chapter12_test

import (
	"testing"

	gostoreadmin "gostore/chapter12/admin/app"
	apiservice "gostore/chapter12/apiservice/app"
	dataservice "gostore/chapter12/dataservice/app"
	maintenance "gostore/chapter12/maintenance/app"
	"gostore/tests/admin"
	"gostore/tests/compat"
	"gostore/tests/encoding"
	"gostore/tests/fault"
	"gostore/tests/growth"
	"gostore/tests/hours"
	"gostore/tests/journal"
	"gostore/tests/rest"
	"gostore/tests/s3"
	"gostore/tests/speed"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

func TestMain(m *testing.M) { suite.Main(m) }

func TestChapter(t *testing.T) {
	if suite.IsServer() {
		suite.RunOnServer(t, 12, serverSubjects()...)
		return
	}

	mains := cluster.Mains{
		"apiservice":  apiservice.Run,
		"dataservice": dataservice.Run,
		"maintenance": maintenance.Run,
		"admin":       gostoreadmin.Run,
	}

	suite.RunWith(t, 12, mains, suite.RepairTests(s3.AllWays, s3.NewLockRaces), fault.Tests(), encoding.Tests(),
		speed.Tests(), s3.Tests(), growth.Tests(), journal.Tests(), admin.Tests(), compat.Tests(), hours.Tests(),
		rest.Tests())
}

// serverSubjects returns the tests that -server runs on "gostore server". If a change leaves out
// one of them on purpose, lower Least.
func serverSubjects() []suite.Subject {
	named := func(pattern string) []suite.Test {
		return suite.Named(pattern, s3.Tests(), journal.Tests(), admin.Tests())
	}

	return []suite.Subject{
		{Name: "S3", Tests: s3.Tests(), Least: 157},
		{Name: "accounts", Tests: named("Account|TwoSecrets|BackupKey|BucketPatterns|ChecksRights"), Least: 12},
		{Name: "locks", Tests: named("Lock|Compliance|^S3Default|^Extend"), Least: 21},
		{Name: "rewind", Tests: named("^Rewind"), Least: 11},
		{Name: "recovery", Tests: journal.Tests(), Least: 21},
	}
}
