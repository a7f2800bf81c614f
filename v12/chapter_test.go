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
