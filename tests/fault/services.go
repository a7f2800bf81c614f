package fault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// recoveryTimeout is how long the store may take to notice a fault, or to recover after its end.
const recoveryTimeout = 10 * time.Second

// putMany puts objects of several sizes, and returns their bodies by name.
func putMany(t *testing.T, s *suite.Store) map[string][]byte {
	t.Helper()
	bodies := map[string][]byte{}
	for i := range 10 {
		name := suite.NewName()
		body := suite.NewBody(20_000 + i*suite.Stripe/4) // so large that every data shard has a part
		s.Put(t, name, body)
		bodies[name] = body
	}
	return bodies
}

// resumeAll makes all data services run again, and returns when they are ready.
func resumeAll(s *suite.Store) error {
	// Go on after an error, because later tests use the same data services.
	var errs []error
	for _, p := range s.Cluster.Data {
		if err := p.Resume(); err != nil {
			errs = append(errs, err)
		}
	}

	// A process may need seconds to start on a busy machine.
	ctx, cancel := context.WithTimeout(context.Background(), suite.RepairTimeout)
	defer cancel()
	if err := s.Cluster.AwaitHealthy(ctx); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// twoDataServicesDown kills one of six data services and freezes another. Reads and writes must
// keep working.
func twoDataServicesDown(t *testing.T, s *suite.Store) {
	s.AwaitSix(t)
	bodies := putMany(t, s)

	s.Cluster.Data[1].Kill()
	require.NoError(t, s.GetAll(t, bodies))
	putOneMore(t, s, bodies)

	require.NoError(t, s.Cluster.Data[4].Freeze())
	require.NoError(t, s.GetAll(t, bodies))
	putOneMore(t, s, bodies)
	require.NoError(t, s.GetAll(t, bodies))

	require.NoError(t, resumeAll(s))
	suite.Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, bodies) })
}

// putOneMore puts a new object, which must get six shards, reads it back, and adds it to bodies. It
// retries with another one, because the API service may not have noticed a fault yet.
func putOneMore(t *testing.T, s *suite.Store, bodies map[string][]byte) {
	t.Helper()
	name := suite.NewName()
	var body []byte
	suite.Eventually(t, recoveryTimeout, func() error {
		body = suite.NewBody(suite.Stripe)
		if err := s.TryPut(t.Context(), s.API[0], name, body); err != nil {
			return err
		}
		return s.CheckPlacement(t, body, suite.Shards)
	})

	s.RequireObject(t, name, body)
	bodies[name] = body
}

// threeDataServicesDown kills three of six data services. Reads and writes must fail with one clear
// line and without a wrong byte, until one of them is back.
func threeDataServicesDown(t *testing.T, s *suite.Store) {
	apartName, apartBody := s.PutApart(t, suite.Wide)
	bodies := putMany(t, s)
	for _, i := range []int{0, 2, 5} {
		s.Cluster.Data[i].Kill()
	}

	// Try only one object: until the API service notices the fault, each GET takes a second.
	for name := range bodies {
		require.NoError(t, checkUnreadable(t, s, name))
		break
	}

	refusedName := suite.NewName()
	suite.Eventually(t, recoveryTimeout, func() error { return checkRefused(t, s, refusedName) })
	for name := range bodies {
		require.NoError(t, checkUnreadable(t, s, name))
	}
	suite.RequireError(t, http.StatusNotFound, s.Get(t, refusedName), "the GET after a refused PUT")

	// The other objects may have only five shards, and then need more than four data services.
	require.NoError(t, s.Cluster.Data[0].Start())
	suite.AwaitHealthy(t, s.Cluster.Data[0])
	suite.Eventually(t, recoveryTimeout, func() error { return s.TryGet(t.Context(), s.API[0], apartName, apartBody) })

	require.NoError(t, resumeAll(s))
	suite.Eventually(t, recoveryTimeout, func() error { return s.GetAll(t, bodies) })
}

// checkRefused returns nil if a PUT is refused within half a second. Then the API service knows
// that too few data services are alive, and does not wait for a timeout.
func checkRefused(t *testing.T, s *suite.Store, name string) error {
	t.Helper()
	start := time.Now()
	got, err := s.Do(t.Context(), http.MethodPut, suite.ObjectURL(s.API[0], name), suite.NewBody(suite.Wide))
	if err != nil {
		return err
	}

	suite.RequireError(t, http.StatusServiceUnavailable, got, "a PUT with too few data services")
	require.NotEmpty(t, got.Header.Get("Retry-After"), "a PUT gets 503 without Retry-After")
	if took := time.Since(start); took > 500*time.Millisecond {
		return fmt.Errorf("a PUT is refused only after %v: %s", took, got.Body)
	}
	return nil
}

// twoKilledInMidPut kills two data services during a PUT, which is one too many: the PUT must fail and
// leave nothing.
func twoKilledInMidPut(t *testing.T, s *suite.Store) {
	s = s.Quiet(t) // or the uploads of repairs would be counted
	s.AwaitSix(t)
	before := uploads(t, s)
	name := suite.NewName()
	body := suite.NewBody(8 << 20)

	got := putAndKill(t, s, name, body, 2)
	suite.RequireError(t, http.StatusServiceUnavailable, got, "a PUT that loses two data services")
	suite.RequireError(t, http.StatusNotFound, s.Get(t, name), "the GET after a failed PUT")
	require.Zero(t, s.ShardFiles(body), "a PUT commits shards although too few have arrived")

	suite.Eventually(t, recoveryTimeout, func() error { return checkUploads(uploads(t, s), before, 0) })
}

// oneKilledInMidPut kills a data service during a PUT, which must succeed. When the data service is
// back, it must get the missing shard without a GET.
func oneKilledInMidPut(t *testing.T, s *suite.Store) {
	s = s.Quiet(t) // or the uploads of repairs would be counted
	s.AwaitSix(t)
	before := uploads(t, s)
	name := suite.NewName()
	body := suite.NewBody(suite.Size(2<<20, 8<<20))

	got := putAndKill(t, s, name, body, 1)
	suite.RequireStatus(t, http.StatusOK, got, "a PUT that loses one data service")

	// From chapter 8 on, the API service leaves the sixth shard to the maintenance program.
	if s.Cluster.Maintenance != nil {
		require.NoError(t, s.Cluster.Maintenance.Start())
	}
	suite.Eventually(t, suite.RepairTimeout, func() error {
		files := s.ShardFiles(body)
		if shard := slices.Index(files[:], ""); shard >= 0 {
			return fmt.Errorf("shard %d, which a PUT has lost, is still missing after its data service is back", shard)
		}
		return nil
	})
	s.RequireObject(t, name, body)

	suite.Eventually(t, recoveryTimeout, func() error { return checkUploads(uploads(t, s), before, 0) })
}

// putAndKill sends a PUT, and kills n data services after half of the body. It starts them again
// before it returns the response.
func putAndKill(t *testing.T, s *suite.Store, name string, body []byte, n int) suite.Answer {
	before := uploads(t, s)
	half := len(body) / 2
	put := s.BeginPut(t, s.API[0], name, body, half)
	suite.Eventually(t, recoveryTimeout, func() error {
		begun := nonEmpty(uploads(t, s))
		return checkUploads(begun, before, suite.Shards)
	})

	victims := withOneUpload(t, s, before)[:n]
	for _, victim := range victims {
		victim.Kill()
	}

	put.Write(t, body[half:])
	got, err := put.Answer(time.Minute)
	require.NoError(t, err, "a PUT gets no response after it has lost %d of its data services", n)

	for _, victim := range victims {
		require.NoError(t, victim.Start())
		require.NoError(t, victim.AwaitHealthy(t.Context()))
	}
	return got
}

// withOneUpload returns the data services that have begun to receive exactly one upload that is not
// in before. At least four of six have one, because at most one takes a second shard in place of
// another that refused.
func withOneUpload(t *testing.T, s *suite.Store, before []string) []*cluster.Process {
	t.Helper()
	var services []*cluster.Process
	for _, p := range s.Cluster.Data {
		begun := nonEmpty(uploadsOf(t, p))
		if checkUploads(begun, before, 1) == nil {
			services = append(services, p)
		}
	}
	return services
}

// uploads lists the temporary files of all data services.
func uploads(t *testing.T, s *suite.Store) []string {
	t.Helper()
	var files []string
	for _, p := range s.Cluster.Data {
		files = append(files, uploadsOf(t, p)...)
	}
	return files
}

func uploadsOf(t *testing.T, p *cluster.Process) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(p.Root, "temp", "*"))
	require.NoError(t, err)
	return files
}

// nonEmpty drops empty files. A data service may die before it has returned the ID of an upload,
// and then the shard goes to another one.
func nonEmpty(files []string) []string {
	return slices.DeleteFunc(files, func(file string) bool {
		info, err := os.Stat(file)
		return err != nil || info.Size() == 0
	})
}

// checkUploads returns nil if there are n more uploads than before. A data service that was frozen
// may keep an upload that no client knows of for half an hour.
func checkUploads(now, before []string, n int) error {
	added := slices.DeleteFunc(now, func(file string) bool { return slices.Contains(before, file) })
	if len(added) != n {
		return fmt.Errorf("the data services should have %d unfinished uploads, but temp/ has %s",
			n, suite.DescribeFiles(added))
	}
	return nil
}

// dataServicesDownInMidGet kills one data service and freezes another during a GET, which must
// succeed. Then it kills three, and the response must break off.
func dataServicesDownInMidGet(t *testing.T, s *suite.Store) {
	s.AwaitSix(t)
	name, body := suite.NewName(), suite.NewBody(64<<20)
	s.Put(t, name, body)

	got, err := readWhile(t, s, name, func() {
		s.Cluster.Data[0].Kill()
		require.NoError(t, s.Cluster.Data[3].Freeze())
	})
	require.NoError(t, err)
	require.True(t, bytes.Equal(body, got))
	require.NoError(t, resumeAll(s))
	s.AwaitSix(t)

	got, err = readWhile(t, s, name, func() {
		for _, p := range s.Cluster.Data[:3] {
			p.Kill()
		}
	})
	require.Error(t, err, "%d bytes", len(got))
	require.True(t, bytes.HasPrefix(body, got), "no wrong byte")
	require.NoError(t, resumeAll(s))
	suite.Eventually(t, recoveryTimeout, func() error { return s.TryGet(t.Context(), s.API[0], name, body) })
}

// readWhile reads an object and calls happens after the first MiB.
func readWhile(t *testing.T, s *suite.Store, name string, happens func()) ([]byte, error) {
	t.Helper()
	response, err := s.HTTP.Get(suite.ObjectURL(s.API[0], name))
	require.NoError(t, err)
	defer response.Body.Close() // ignore the error: the whole body is read
	require.Equal(t, http.StatusOK, response.StatusCode)
	first := make([]byte, 1<<20)
	_, err = io.ReadFull(response.Body, first)
	require.NoError(t, err)
	happens()
	rest, err := io.ReadAll(response.Body)
	if err == nil && int64(len(first)+len(rest)) != response.ContentLength {
		err = errors.New("the response ended early without an error") // net/http should prevent that
	}
	return append(first, rest...), err
}
