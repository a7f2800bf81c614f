package admin

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	fortyDays       = 40 * 24 * time.Hour
	fortyDaysBehind = "the store's time is 40.0 days behind .*gostore-admin confirm-date"
)

// clockJumpsAhead lets the clock of a store on one machine jump. Only what is old by the monotonic clock may expire,
// and its marker has the time of the wall clock. status says so. Neither a standby that takes over nor a
// boot accepts the new time, until the operator confirms it.
func clockJumpsAhead(t *testing.T, s *suite.Store) {
	machine := suite.NewMachineClock(t)
	s = s.WithMachineClocks(t, func(cfg *cluster.Config) {
		cfg.Env = append(cfg.Env, machine.Setting, "LIFECYCLE_DAY=1s")
	})
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")
	standby := s.StartStandby(t)

	bucket := s3.NewVersionedBucket(t, s)
	user := bucket.Owner(t, 0)
	user.Want(t, "200", "PUT /short", "short")
	old := user.Want(t, "200", "PUT /long", "old")
	user.Want(t, "200", "PUT /long", "new")
	multipart, _ := s3.BeginUpload(t, user, "/parts", "body")
	tus := s.BeginUpload(t, suite.NewBody(2000))

	// Small jumps add up.
	machine.Set(t, 10*time.Minute)
	s.AwaitPasses(t, 1)
	await(t, s, yes("^healthy\n"+spaceWarnings+"\nCHECK"), "status")
	machine.Set(t, 20*time.Minute)
	await(t, s, yes("^healthy\nwarning: the store's time is (20|19|18)m\\S+ behind"), "status")

	// The pause keeps the rules from being applied before the jump.
	machine.Set(t, 0)
	await(t, s, yes(""), "pause")
	await(t, s, yes("paused"), "status")
	const tenHours = "<Expiration><Days>36000</Days></Expiration>" +
		"<NoncurrentVersionExpiration><NoncurrentDays>36000</NoncurrentDays></NoncurrentVersionExpiration>"
	user.Want(t, "200", "PUT ?lifecycle", s3.Configuration(s3.Rule("short", s3.AfterADay), s3.Rule("long", tenHours)))

	machine.Set(t, fortyDays)
	await(t, s, yes(""), "resume")
	awaitStatusCode(t, s, http.StatusNotFound, suite.ObjectURL(s.API[0], bucket.Name+"/short"))
	s.AwaitPasses(t, 2)
	await(t, s, no(fortyDaysBehind), "status")
	s.Put(t, "after the jump", suite.NewBody(100))
	s.RequirePatch(t, s.API[0], tus, 0, 1000)

	// The clock is corrected, so that our signatures are valid again.
	machine.Set(t, 0)
	await(t, s, yes("^healthy\n"+spaceWarnings+"\nCHECK"), "status")
	bucket.RequireBody(t, "long", "new")
	user.Want(t, "200", "GET /long?versionId="+s3.IDOf(old), "")
	user.Want(t, "200", "GET "+multipart, "")

	newestOfShort := s3.Field(user.Want(t, "200", "GET ?versions&prefix=short", ""), "LastModified")
	marked, err := time.Parse(time.RFC3339, newestOfShort)
	require.NoError(t, err)
	require.WithinDuration(t, time.Now().Add(fortyDays), marked, time.Hour)

	machine.Set(t, fortyDays)
	s.Cluster.Maintenance.Kill()
	await(t, s, no("(?s)"+fortyDaysBehind+".*active +"+standby.Address), "status")

	standby.Kill()
	boot(t, s, machine, fortyDays)
	long := suite.ObjectURL(s.API[0], bucket.Name+"/long")
	suite.RequireStatus(t, http.StatusOK, s.Send(t, http.MethodGet, long, nil))

	await(t, s, yes(""), "confirm-date", time.Now().Add(fortyDays).UTC().Format(time.DateOnly))
	awaitStatusCode(t, s, http.StatusNotFound, long)
	await(t, s, yes("^healthy\n"+spaceWarnings+"\nCHECK"), "status")
}

// boot kills all programs, starts them with a clock that is ahead by offset, and waits for some passes.
func boot(t *testing.T, s *suite.Store, machine *suite.MachineClock, offset time.Duration) {
	t.Helper()
	for _, p := range s.Cluster.All() {
		p.Kill()
	}

	machine.Set(t, offset)
	require.NoError(t, s.Cluster.Resume(t.Context()))
	s.AwaitPasses(t, 2)
}

// bootWithWrongDate boots a store on one machine 400 days ahead, and then 400 days in the past. Nothing may expire: not
// even what was stored in the past, and looks old once the clock is right.
func bootWithWrongDate(t *testing.T, s *suite.Store) {
	const wrongBy = 10 * fortyDays

	machine := suite.NewMachineClock(t)
	s = s.WithMachineClocks(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, machine.Setting) })
	s.RestartMaintenance(t, "ORPHAN_AGE=300ms")

	bucket := s3.NewVersionedBucket(t, s)
	user := bucket.Owner(t, 0)
	user.Want(t, "200", "PUT ?object-lock",
		"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>")
	locked := user.Want(t, "200", "PUT /key", "locked", "X-Amz-Object-Lock-Mode", "COMPLIANCE",
		"X-Amz-Object-Lock-Retain-Until-Date", time.Now().Add(fortyDays).UTC().Format(time.RFC3339))
	user.Want(t, "200", "PUT /key", "newest")

	const afterAMonth = "<Expiration><Days>30</Days></Expiration>" +
		"<NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>"
	rules := s3.Configuration(s3.Rule("", afterAMonth))
	user.Want(t, "200", "PUT ?lifecycle", rules)

	boot(t, s, machine, wrongBy)
	first := suite.ObjectURL(s.API[0], bucket.Name+"/key") + "?version=1"
	suite.RequireStatus(t, http.StatusForbidden, s.Send(t, http.MethodDelete, first, nil))
	await(t, s, no("the store's time is 400.0 days behind"), "status")

	machine.Set(t, 0)
	await(t, s, yes("^healthy\n"+spaceWarnings+"\nCHECK"), "status")

	boot(t, s, machine, -wrongBy)
	s.Put(t, bucket.Name+"/past", []byte("from the past"))

	boot(t, s, machine, 0)
	user.Want(t, "200", "PUT ?lifecycle", rules) // so that the next pass applies them
	s.AwaitPasses(t, 2)
	await(t, s, no("the store's time is 400.0 days behind"), "status")

	bucket.RequireBody(t, "past", "from the past")
	bucket.RequireBody(t, "key", "newest")
	user.Want(t, "200", "GET /key?versionId="+s3.IDOf(locked), "")
}

// clockJumpKeepsQuarantine checks that neither a jump nor a restart ends the day that a file spends in quarantine.
func clockJumpKeepsQuarantine(t *testing.T, s *suite.Store) {
	machine := suite.NewMachineClock(t)
	s = s.WithMachineClocks(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, machine.Setting, "ORPHAN_AGE=1s") })
	dir := filepath.Join(s.Cluster.Data[0].Root, "quarantine")
	require.NoError(t, os.MkdirAll(dir, 0o755))

	// A sweep goes through the names in order. So when it has removed an old "z", it has seen all other files.
	awaitSweep := func() {
		old := filepath.Join(dir, "z")
		require.NoError(t, os.WriteFile(old, nil, 0o644))
		_ = os.Chtimes(old, time.Time{}, time.Now().Add(-fortyDays)) // fails if it is already swept
		suite.Eventually(t, suite.MaintenanceTimeout, func() error {
			if _, err := os.Stat(old); err == nil {
				return fmt.Errorf("%s is still there", old)
			}
			return nil
		})
	}
	awaitSweep()

	recent := filepath.Join(dir, "a")
	require.NoError(t, os.WriteFile(recent, nil, 0o644))
	machine.Set(t, fortyDays)
	awaitSweep()
	awaitSweep() // the last one may have begun before the jump
	require.FileExists(t, recent)

	s.Cluster.Data[0].Kill()
	require.NoError(t, s.Cluster.Data[0].Start())
	awaitSweep()
	require.FileExists(t, recent)
}

// oneMachineHasWrongClock sets the clock of an API service, two data services and a standby. status must name them all.
// The API service must refuse writes and name its own clock, serve reads, and recover by itself.
func oneMachineHasWrongClock(t *testing.T, s *suite.Store) {
	machine := suite.NewMachineClock(t)
	s = s.WithMachineClocks(t, func(cfg *cluster.Config) {
		cfg.DataEnv = [][]string{{machine.Setting}, {machine.Setting}}
	})
	standby := s.StartStandby(t, machine.Setting)
	bucket := s3.NewBucket(t, s)
	user := bucket.Owner(t, 0)
	user.Want(t, "200", "PUT /key", "body")
	tus := s.BeginUpload(t, suite.NewBody(2000))

	// The machine boots with a wrong date. Its very first write must fail.
	api := s.Cluster.API[0]
	require.NoError(t, api.Stop())
	api.Env = append(api.Env, machine.Setting)
	machine.Set(t, -fortyDays)
	require.NoError(t, api.Start())
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		err := s.TryPut(t.Context(), s.API[0], "early", suite.NewBody(100))
		require.Error(t, err, "a PUT has succeeded before the clock was checked")
		if strings.Contains(err.Error(), "clock") {
			return nil
		}
		return err
	})

	for offset, words := range map[time.Duration]string{-fortyDays: "40.0 days behind", fortyDays: "40.0 days ahead of"} {
		machine.Set(t, offset)
		refusals := []suite.Answer{
			user.Want(t, "503 ServiceUnavailable", "PUT /key", "other"),
			user.Want(t, "503 ServiceUnavailable", "DELETE /key", ""),
			user.Want(t, "503 ServiceUnavailable", "POST ", "", "Content-Type", "multipart/form-data; boundary=x"),
			s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], bucket.Name+"/key"), nil),
			s.Patch(t, s.API[0], tus, 0, 1000),
			s.Send(t, http.MethodGet, s.API[0]+"/healthz", nil),
		}
		for _, got := range refusals {
			require.Equal(t, http.StatusServiceUnavailable, got.Status, "%s", got.Body)
			require.Contains(t, string(got.Body), "the clock of this API service is "+words)
		}
		require.Equal(t, http.StatusServiceUnavailable, s.Send(t, http.MethodGet, "http://"+api.S3+"/_health", nil).Status)

		suite.Eventually(t, suite.MaintenanceTimeout, func() error { // a jump fails what is in flight
			got, err := user.Do(t.Context(), http.MethodGet, "/key", "")
			require.NoError(t, err)
			require.NotEqual(t, http.StatusForbidden, got.Status, "%s", got.Body)
			if string(got.Body) != "body" {
				return fmt.Errorf("GET: %d %s", got.Status, got.Body)
			}
			return nil
		})
		bucket.Owner(t, 1).Want(t, "200", "PUT /other", "body")

		for _, program := range []string{
			"API service " + api.Address, "maintenance " + standby.Address,
			"data service " + s.Cluster.Data[0].Address, "data service " + s.Cluster.Data[1].Address,
		} {
			await(t, s, no("the clock of "+program+" is "+words+" most data services"), "status")
		}
	}

	machine.Set(t, 0)
	await(t, s, yes("^healthy"), "status")
	require.NoError(t, api.AwaitHealthy(t.Context()))
	s.RequirePatch(t, s.API[0], tus, 0, 1000)

	// A PUT that began while the clock was right must not get a wrong time either.
	body := suite.NewBody(suite.Wide)
	put := s.BeginPut(t, s.API[0], "slow", body, 1000)
	user.Want(t, "200", "PUT /key", "other")
	machine.Set(t, -fortyDays)
	put.Write(t, body[1000:])
	got, err := put.Answer(suite.MaintenanceTimeout)
	require.NoError(t, err)
	require.Equal(t, http.StatusServiceUnavailable, got.Status)
	require.Equal(t, http.StatusNotFound, s.Send(t, http.MethodGet, suite.ObjectURL(s.API[1], "slow"), nil).Status)
}

func awaitStatusCode(t *testing.T, s *suite.Store, want int, url string) {
	t.Helper()
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if got := s.Send(t, http.MethodGet, url, nil); got.Status != want {
			return fmt.Errorf("GET %s gets %d instead of %d", url, got.Status, want)
		}
		return nil
	})
}
