package rest

import "slices"

// This file lists all that an idle store of six disks does. INDEX stands for the name of its index.

// How often something happens in an hour.
const (
	everySecond     = 3600
	everyTwoSeconds = 1800
	everyTenSeconds = 360
	everyMinute     = 60
	everyTwoMinutes = 30
	everyHour       = 1

	disks = 6
)

// allowance says how often a program may do one kind of work. Those of the same kind add up.
type allowance struct {
	perHour int
	kind    string
}

// budgets has the allowances of each program.
type budgets struct {
	data, api, maintenance []allowance
}

func (b budgets) plus(more budgets) budgets {
	return budgets{
		data:        slices.Concat(b.data, more.data),
		api:         slices.Concat(b.api, more.api),
		maintenance: slices.Concat(b.maintenance, more.maintenance),
	}
}

func atRest() budgets {
	return budgets{
		data:        dataServiceAtRest(),
		api:         apiServiceAtRest(),
		maintenance: slices.Concat(maintenanceTimers(), maintenanceChecks(), maintenancePasses()),
	}
}

func dataServiceAtRest() []allowance {
	return []allowance{
		{everySecond, "RabbitMQ: publish to apiServers"}, // the heartbeat
		{3 * everyMinute, "RabbitMQ: bind"},              // three queues get no messages

		{everyMinute, probe},
		{2 * everyTwoMinutes, probe}, // before and after a count lists the shards
	}
}

func apiServiceAtRest() []allowance {
	return []allowance{
		{everySecond + everyMinute, "RabbitMQ: publish to maintenance"}, // the heartbeat, also after each self-check

		{2 * everyMinute, "Elasticsearch: GET /INDEX"}, // the gate
		{everyMinute, "Elasticsearch: GET /INDEX/_stats/docs"},
		{everyMinute, "Elasticsearch: GET /INDEX/_doc/counter"},

		{everyMinute, "Elasticsearch: GET /INDEX/_doc/accounts"},
		{everyMinute, "Elasticsearch: GET /INDEX/_doc/quotas"},
		{everyMinute, "Elasticsearch: GET /INDEX/_doc/map"},
		{4 * everyMinute, "Elasticsearch: GET /_cluster/health"}, // a node is checked before each of these four

		{disks * everyMinute, "data service: GET /maintenance/clock"},
	}
}

// maintenanceTimers is the work that nothing else could start.
func maintenanceTimers() []allowance {
	return []allowance{
		// The poll for changes of the index, and for commands.
		{everyTwoSeconds, "Elasticsearch: GET /INDEX"},
		{everyTwoSeconds, "Elasticsearch: GET /INDEX/_stats/docs"},
		{everyTwoSeconds, "Elasticsearch: GET /_mget"},

		// The renewal of the lease. A write first checks the format.
		{everyTwoSeconds, "Elasticsearch: GET /INDEX"},
		{everyTwoSeconds, "Elasticsearch: GET /INDEX-maintenance"},
		{everyTwoSeconds, "Elasticsearch: PUT /INDEX-maintenance/_doc/active"},
		{everyTwoSeconds, "data service: GET /maintenance/clock"}, // one of them: is the holder cut off?

		// A node is checked at most once a second. Mostly, one check serves both timers.
		{2 * everyTwoSeconds, "Elasticsearch: GET /_cluster/health"},
	}
}

// maintenanceChecks is the work that nothing depends on.
func maintenanceChecks() []allowance {
	return []allowance{
		// A round of the journal. The counter's write causes it.
		{disks * everyMinute, "data service: GET /pointer/"},
		{disks * everyMinute, "data service: GET /counter/"},
		{everyMinute, "Elasticsearch: GET /INDEX-journal"},
		{2 * everyMinute, "Elasticsearch: GET /INDEX-journal/_doc/…"},
		{2 * everyMinute, "Elasticsearch: POST /INDEX-journal/_refresh"},
		{2 * everyMinute, "Elasticsearch: POST /INDEX-journal/_search"},
		{2 * everyMinute, "Elasticsearch: POST /INDEX/_refresh"},
		{2 * everyMinute, "Elasticsearch: POST /INDEX/_search"},

		// The counter is raised.
		{disks * everyMinute, "data service: GET /counter/"},
		{disks * everyMinute, "data service: PATCH /counter/"},
		{everyMinute, "Elasticsearch: PUT /INDEX/_doc/counter"},

		// Both check that the index is not outdated.
		{3 * everyMinute, "Elasticsearch: GET /INDEX/_doc/counter"},
		{4 * everyMinute, "Elasticsearch: GET /INDEX/_stats/docs"},
		{8 * everyMinute, "Elasticsearch: GET /INDEX"},

		// The facts for the report, the map and the quotas.
		{disks * everyMinute, "data service: GET /maintenance/clock?probe"},
		{2 * disks * everyMinute, "data service: GET /maintenance/clock"}, // the clocks, and restarts
		{everyMinute, "Elasticsearch: GET /_cluster/state/…"},
		{everyMinute, "Elasticsearch: GET /_cluster/settings"},
		{everyMinute, "Elasticsearch: GET /_nodes/stats/fs"},
		{everyMinute, "Elasticsearch: GET /INDEX/_doc/map"},
		{everyMinute, "Elasticsearch: GET /INDEX/_doc/quotas"},
	}
}

// maintenancePasses is the work that follows the size of the store. A larger one counts less often.
func maintenancePasses() []allowance {
	return []allowance{
		// A count of the shards.
		{disks * everyTwoMinutes, "data service: GET /maintenance/"},
		{disks * everyTwoMinutes, "data service: GET /maintenance/clock?probe"},
		{disks * everyTwoMinutes, "data service: GET /maintenance/clock"},
		{disks * everyTwoMinutes, "data service: GET /counter/"},
		{3 * everyTwoMinutes, "Elasticsearch: GET /INDEX"},
		{3 * everyTwoMinutes, "Elasticsearch: GET /INDEX/_stats/docs"},
		{everyTwoMinutes, "Elasticsearch: GET /INDEX/_doc/counter"},
		{everyTwoMinutes, "Elasticsearch: GET /INDEX/_doc/map"},
		{3 * everyTwoMinutes, "Elasticsearch: POST /INDEX/_refresh"},
		{4 * everyTwoMinutes, "Elasticsearch: POST /INDEX/_search"},
		{2 * everyTwoMinutes, "Elasticsearch: GET /INDEX-journal"},
		{2 * everyTwoMinutes, "Elasticsearch: GET /INDEX-journal/_doc/…"},
		{4 * everyTwoMinutes, "Elasticsearch: POST /INDEX-journal/_refresh"},
		{3 * everyTwoMinutes, "Elasticsearch: POST /INDEX-journal/_search"},
		{everyTwoMinutes, "Elasticsearch: GET /INDEX-uploads"},
		{2 * everyTwoMinutes, "Elasticsearch: POST /INDEX-uploads/_refresh"},
		{everyTwoMinutes, "Elasticsearch: POST /INDEX-uploads/_search"},
		{5 * everyTwoMinutes, "Elasticsearch: DELETE /_search/scroll"},
		{everyTwoMinutes, "Elasticsearch: GET /INDEX-maintenance"},
		{everyTwoMinutes, "Elasticsearch: PUT /INDEX-maintenance/_doc/report"},
		{disks * everyTwoMinutes, "data service: GET /pointer/"},

		// A pass of the collector.
		{disks * everyHour, "data service: GET /used/"},
		{everyHour, "Elasticsearch: GET /INDEX/_doc/buckets"},
		{everyHour, "Elasticsearch: GET /INDEX-journal/_stats/docs"},
		{2 * everyHour, "Elasticsearch: GET /INDEX-uploads"},
		{everyHour, "Elasticsearch: GET /INDEX-uploads/_stats/docs"},
		{2 * everyHour, "Elasticsearch: POST /INDEX-uploads/_refresh"},
		{2 * everyHour, "Elasticsearch: POST /INDEX-uploads/_search"},
		{everyHour, "Elasticsearch: GET /INDEX-maintenance/_doc/walk"},
		{everyHour, "Elasticsearch: GET /INDEX-maintenance/_doc/sweep"},
		{everyHour, "Elasticsearch: PUT /INDEX-maintenance/_doc/sweep"},
		{2 * everyHour, "Elasticsearch: PUT /INDEX-maintenance/_doc/report"},
	}
}

func standbyAtRest() []allowance {
	return []allowance{
		// It reads the lease.
		{everyTwoSeconds, "Elasticsearch: GET /_cluster/health"},
		{everyTwoSeconds, "Elasticsearch: GET /INDEX"},
		{everyTwoSeconds, "Elasticsearch: GET /INDEX-maintenance"},
		{everyTwoSeconds, "Elasticsearch: GET /INDEX-maintenance/_doc/active"},

		{disks * everyMinute, "data service: GET /maintenance/clock"},
	}
}

// forQuota is what a bucket with a quota adds.
func forQuota() budgets {
	const everyCount = 2 * everyMinute // an older count would not be valid for long enough

	return budgets{
		api: []allowance{
			{everyMinute, "Elasticsearch: GET /INDEX-maintenance"},
			{everyMinute, "Elasticsearch: GET /INDEX-maintenance/_doc/quota-count"},
		},
		maintenance: []allowance{
			// The poll also asks whether uploads have grown.
			{everyTwoSeconds, "Elasticsearch: GET /INDEX-uploads"},
			{everyTwoSeconds, "Elasticsearch: GET /INDEX-uploads/_stats/docs"},

			{everyCount, "Elasticsearch: GET /INDEX"},
			{everyCount, "Elasticsearch: GET /INDEX/_stats/docs"},
			{everyCount, "Elasticsearch: GET /INDEX/_doc/buckets"},
			{2 * everyCount, "Elasticsearch: GET /INDEX/_doc/quotas"},
			{everyCount, "Elasticsearch: POST /INDEX/_refresh"},
			{5 * everyCount, "Elasticsearch: POST /INDEX/_search"},
			{everyCount, "Elasticsearch: GET /INDEX-uploads"},
			{everyCount, "Elasticsearch: GET /INDEX-uploads/_stats/docs"},
			{everyCount, "Elasticsearch: POST /INDEX-uploads/_refresh"},
			{2 * everyCount, "Elasticsearch: GET /INDEX-maintenance"},
			{everyCount, "Elasticsearch: GET /INDEX-maintenance/_doc/sweep"},
			{everyCount, "Elasticsearch: PUT /INDEX-maintenance/_doc/quota-count"},
		},
	}
}

// forHealthChecks is what a request for /healthz adds, every ten seconds.
func forHealthChecks() budgets {
	checksIndex := []allowance{
		{everyTenSeconds, "Elasticsearch: GET /_cluster/health"},
		{everyTenSeconds, "Elasticsearch: GET /INDEX"},
		{everyTenSeconds, "Elasticsearch: GET /INDEX/_stats/docs"},
		{everyTenSeconds, "Elasticsearch: GET /INDEX/_doc/counter"},
	}

	return budgets{
		data: []allowance{{everyTenSeconds, probe}},
		api: slices.Concat(checksIndex, []allowance{
			{2 * everyTenSeconds, "Elasticsearch: GET /INDEX"},
			{everyTenSeconds, "Elasticsearch: GET /INDEX/_doc/accounts"},
			{disks * everyMinute, "data service: GET /maintenance/clock"}, // clocks may be a minute old
		}),
		maintenance: checksIndex,
	}
}

// fetchesOfWrite is what any number of concurrent writes may send to check their facts.
func fetchesOfWrite() counts {
	return counts{
		"Elasticsearch: GET /_cluster/health":                    1,
		"Elasticsearch: GET /INDEX":                              2,
		"Elasticsearch: GET /INDEX/_doc/counter":                 1,
		"Elasticsearch: GET /INDEX/_doc/accounts":                1,
		"Elasticsearch: GET /INDEX/_doc/quotas":                  1,
		"Elasticsearch: GET /INDEX-maintenance/_doc/quota-count": 1,
		"data service: GET /maintenance/clock":                   disks,
	}
}

// fetchesOfReport is the same for concurrent reports.
func fetchesOfReport() counts {
	return counts{
		"Elasticsearch: GET /_cluster/state/…":       1,
		"Elasticsearch: GET /_nodes/stats/fs":        1,
		"data service: GET /maintenance/clock?probe": disks,
		"data service: GET /pointer/":                disks,
	}
}

// knownLoops lists the goroutines that last as long as their program. Most of them wait for an event.
func knownLoops() []string {
	return []string{
		// Several programs.
		"app.Run", "httpd.Serve", "httpd.serveUntilDone", "budget.Budget.Trim", "fresh.Check.Run", "notice.Sender.Run",
		"clock.Watcher.Run", "members.Members.Run", "nodes.Transport.watch", "peer.Client.Probe",
		"rabbitmq.Client.Run", "rabbitmq.session.checkLoop", "rabbitmq.session.replyLoop", "rabbitmq.session.sendLoop",
		"rabbitmq.session.subscriptionLoop", "rabbitmq.session.watchAlarm",
		"rabbitmq.watchedSocket.Read", // the reader of the AMQP library

		// A data service.
		"heartbeat.Announce", "probe.Disk.Run", "probe.Disk.walkWhenDue", "files.RunUntilDone",
		"temp.Uploads.Sweep", "maintenance.SweepQuarantine",

		// An API service.
		"httpd.ServeTus",
		"vitals.Reporter.Run", "gate.Gate.Run", "accounts.Directory.Run", "quota.Ledger.Run", "erasure.Repairer.Run",

		// Maintenance.
		"startup.Gate.Await", "standby.Lease.Hold", "app.program.work", "app.program.poll",
		"app.program.followDataServices", "journal.Writer.Run", "rollback.Counter.Run", "status.State.Run",
		"control.Commands.Run", "control.Commands.UntilPause", "control.Commands.awaitPause",
		"repair.Repairer.Run", "repair.Repairer.VerifySuspects",
		"inventory.Disks.Run", "servers.Prober.Run", "space.Watcher.Run", "usage.Worker.Run",

		// The embedded servers.
		"broker.Broker.accept", "broker.connection.serve", "broker.connection.write",
		"broker.connection.sendHeartbeats", "elastic.Serve",
	}
}
