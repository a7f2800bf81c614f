package docs

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/stack"
)

// These are about a tenth of what the manual says.
const (
	sharedDiskMiB = 1024
	floodStage    = 240 << 20
	lowWatermark  = 320 << 20
	reserve       = 660 << 20
)

// fullTimeout allows for Elasticsearch, which looks at its disk every 30 s.
const fullTimeout = 3 * time.Minute

// TestFullDisk keeps the shards and the real Elasticsearch on one small file system, which rclone fills. With a
// reserve, the store must recover by itself after a deletion. Without one, the manual must end the flood stage.
func TestFullDisk(t *testing.T) {
	if stack.Forced() != stack.Docker {
		t.Skip("it needs an Elasticsearch of its own, with watermarks: only with STACK=docker")
	}
	watch(t, "v12", "common")

	s := startOnSharedDisk(t)
	t.Log("with a reserve")
	s.recoverByItself(t)
	t.Log("without one")
	s.leaveFloodStage(t)
}

// recoverByItself needs no operator, and restarts nothing.
func (s *sharedDisk) recoverByItself(t *testing.T) {
	usable := sharedDiskMiB<<20 - reserve
	s.fillUntil(t, int64(reserve+usable*14/100))
	s.awaitStatus(t, "healthy\nwarning: data services have used")

	stop := s.keepWriting(t)
	suite.Eventually(t, fullTimeout, func() error { return s.checkRefusals(10) })
	s.awaitStatus(t, "is full or read-only")
	s.AwaitPasses(t, 2)
	require.Greater(t, suite.FreeBytes(t, s.root), int64(reserve-64<<20), "clients have taken the reserve")
	require.NotContains(t, s.status(t), "flood-stage")

	// The client still retries, and succeeds as soon as there is space.
	s.rclone(t, "delete", "store:runaway/filled")
	s.awaitCollector(t)
	s.rclone(t, "copy", s.newFiles(t, 1), "store:runaway/later")
	stop()

	s.rclone(t, "check", "--download", s.precious, "store:precious")
}

// leaveFloodStage fills the disk as release 1.1 allowed, and follows the manual.
func (s *sharedDisk) leaveFloodStage(t *testing.T) {
	s.setReserve(t, 0)
	s.fillUntil(t, floodStage+80<<20)
	s.awaitStatus(t, "warning: Elasticsearch nodes have used")

	s.fillUntil(t, floodStage-1<<20)
	s.awaitStatus(t, "flood-stage")
	got := s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], "native"), nil)
	suite.RequireError(t, http.StatusServiceUnavailable, got)

	blocks := sessionOf(t, operating, "When Elasticsearch is full")
	s.setReserve(t, reserve)
	s.run(t, blocks[0])
	s.rclone(t, "delete", "store:runaway")
	suite.Eventually(t, fullTimeout, func() error {
		if free := suite.FreeBytes(t, s.root); free < reserve+100<<20 {
			return fmt.Errorf("only %d bytes are free", free)
		}
		return nil
	})
	s.run(t, blocks[1])

	s.awaitStatus(t, "healthy\n\n")
	s.rclone(t, "copy", s.newFiles(t, 1), "store:runaway/later")
	s.rclone(t, "check", "--download", s.precious, "store:precious")
}

// sharedDisk is a store whose data services and Elasticsearch share a file system.
type sharedDisk struct {
	*store
	root     string // of the file system
	precious string // a directory that is also in the bucket "precious"

	rclonePath string
	rcloneEnv  []string
	retryLog   string // of keepWriting
}

func startOnSharedDisk(t *testing.T) *sharedDisk {
	s := &sharedDisk{root: suite.NewDisk(t, sharedDiskMiB), rclonePath: ci.Rclone(t)}

	shared, err := stack.Acquire(t.Context(), stack.Request{Ways: stack.ForTests(), Log: func(l string) { t.Log(l) }})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, shared.Close(context.Background())) })
	servers := withElasticsearch{shared, runElasticsearch(t, filepath.Join(s.root, "index"))}

	s.store = startStoreWith(t, "v12", servers, func(cfg *cluster.Config, ports *cluster.Ports) {
		cfg.S3, err = ports.Take(2)
		require.NoError(t, err)
		cfg.Env = append(cfg.Env, "DISK_RESERVE="+strconv.Itoa(reserve))

		for i := range cfg.DataServices {
			name := strconv.Itoa(i + 1)
			require.NoError(t, os.Mkdir(filepath.Join(s.root, name), 0o755))
			require.NoError(t, os.Symlink(filepath.Join(s.root, name), filepath.Join(cfg.Dir, name)))
		}
	})
	s.restart(t, s.Cluster.Maintenance, "ORPHAN_AGE=6s") // like the data services, so that passes count

	s.setWatermarks(t)
	s.signIn(t)
	s.put(t, "native", "1")
	s.precious = s.newFiles(t, 1)
	s.rclone(t, "copy", s.precious, "store:precious")
	s.awaitStatus(t, "healthy\n\n")
	return s
}

// setWatermarks types the command of "A shared disk", with smaller numbers.
func (s *sharedDisk) setWatermarks(t *testing.T) {
	step := sessionOf(t, installing, "A shared disk")[0][0]
	step.Command = strings.NewReplacer(
		"3gb", fmt.Sprint(lowWatermark, "b"),
		"2gb", fmt.Sprint((lowWatermark+floodStage)/2, "b"),
		"1gb", fmt.Sprint(floodStage, "b"),
		// Our image turns the watermarks off.
		`"persistent":{`, `"persistent":{"cluster.routing.allocation.disk.threshold_enabled":true,`,
	).Replace(step.Command)
	s.run(t, []console.Step{step})
}

func (s *sharedDisk) setReserve(t *testing.T, bytes int) {
	for _, p := range s.Cluster.Data {
		require.NoError(t, p.Stop())
		p.Env = append(p.Env, "DISK_RESERVE="+strconv.Itoa(bytes))
		require.NoError(t, p.Start())
	}
	suite.AwaitHealthy(t, s.Cluster.Data...)
}

func (s *sharedDisk) status(t *testing.T) string {
	out, _ := s.Cluster.Admin(t.Context(), "status").CombinedOutput() // the first line has the answer
	return "\n" + string(out)
}

// awaitStatus waits until status prints a text. "healthy" must begin a line.
func (s *sharedDisk) awaitStatus(t *testing.T, text string) {
	t.Helper()
	text = strings.Replace(text, "healthy", "\nhealthy", 1)
	suite.Eventually(t, fullTimeout, func() error {
		if status := s.status(t); !strings.Contains(status, text) {
			return fmt.Errorf("status lacks %q: %s", text, status)
		}
		return nil
	})
}

// awaitCollector checks that two passes free the space, and waits until the heartbeats say so.
func (s *sharedDisk) awaitCollector(t *testing.T) {
	require.Empty(t, s.AwaitPasses(t, 2).Stopped)
	require.Greater(t, suite.FreeBytes(t, s.root), int64(reserve+100<<20), "two passes have not freed the space")
	s.awaitStatus(t, "healthy\n")
}

func (s *sharedDisk) signIn(t *testing.T) {
	account, err := s.Cluster.Account()
	require.NoError(t, err)

	s.rcloneEnv = []string{
		"HOME=" + t.TempDir(),
		"RCLONE_CONFIG_STORE_TYPE=s3",
		"RCLONE_CONFIG_STORE_PROVIDER=Other",
		"RCLONE_CONFIG_STORE_ENDPOINT=http://" + s.Cluster.API[0].S3,
		"RCLONE_CONFIG_STORE_ACCESS_KEY_ID=" + account.Key,
		"RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY=" + account.Secret,
	}
}

func (s *sharedDisk) rclone(t *testing.T, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), s.rclonePath, args...)
	cmd.Env = s.rcloneEnv
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "rclone %s: %s", args, out)
}

// newFiles returns a directory with so many files of 4 MB.
func (s *sharedDisk) newFiles(t *testing.T, count int) string {
	dir := t.TempDir()
	for range count {
		require.NoError(t, os.WriteFile(filepath.Join(dir, suite.NewName()), suite.NewBody(4_000_000), 0o600))
	}
	return dir
}

// fillUntil writes files until at most so many bytes are free. It takes up to 6 MB too much.
func (s *sharedDisk) fillUntil(t *testing.T, free int64) {
	const bytesPerFile = 6_100_000 // with parity

	for suite.FreeBytes(t, s.root) > free {
		count := (suite.FreeBytes(t, s.root) - free) / bytesPerFile
		s.rclone(t, "move", s.newFiles(t, max(int(count), 1)), "store:runaway/filled")
	}
}

// keepWriting starts an rclone that copies more than fits, and retries until it has succeeded or stop is called.
func (s *sharedDisk) keepWriting(t *testing.T) (stop func()) {
	s.retryLog = filepath.Join(t.TempDir(), "rclone.log")
	cmd := exec.Command(s.rclonePath, "copy", s.newFiles(t, 16), "store:runaway/retried",
		"--retries=10000", "--retries-sleep=1s", "--low-level-retries=2", "--log-file="+s.retryLog)
	cmd.Env = s.rcloneEnv
	require.NoError(t, cmd.Start())

	stop = func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // so its result says nothing
	}
	t.Cleanup(stop)
	return stop
}

// checkRefusals returns an error unless keepWriting has got 507 so many times.
func (s *sharedDisk) checkRefusals(count int) error {
	log, err := os.ReadFile(s.retryLog)
	if err != nil {
		return err
	}
	if strings.Count(string(log), "InsufficientStorage") < count {
		return fmt.Errorf("rclone has not been refused %d times: %s", count, log)
	}
	return nil
}

// withElasticsearch is a pair of servers with another Elasticsearch.
type withElasticsearch struct {
	stack.Servers
	url string
}

func (s withElasticsearch) URLs() stack.URLs {
	return stack.URLs{RabbitMQ: s.Servers.URLs().RabbitMQ, Elasticsearch: s.url}
}

// runElasticsearch starts a container that stores in a new directory, and returns its URL.
func runElasticsearch(t *testing.T, dir string) string {
	require.NoError(t, os.Mkdir(dir, 0o777))
	require.NoError(t, os.Chmod(dir, 0o777)) // for the container's user, whatever the umask

	image := cmp.Or(os.Getenv("ES_IMAGE"), "docker.elastic.co/elasticsearch/elasticsearch:7.17.28")
	out, err := exec.Command("docker", "run", "--detach", "--publish=127.0.0.1::9200",
		"--volume="+dir+":/usr/share/elasticsearch/data",
		"--env=discovery.type=single-node", "--env=xpack.security.enabled=false",
		"--env=ES_JAVA_OPTS=-Xms256m -Xmx256m -XX:TieredStopAtLevel=1", image).Output()
	require.NoError(t, err)
	id := strings.TrimSpace(string(out))
	t.Cleanup(func() { assert.NoError(t, exec.Command("docker", "rm", "--force", id).Run()) })

	out, err = exec.Command("docker", "port", id, "9200").Output()
	require.NoError(t, err)
	url := "http://" + strings.TrimSpace(string(out))

	suite.Eventually(t, fullTimeout, func() error {
		_, err := stack.AskVersions(t.Context(), stack.URLs{Elasticsearch: url})
		return err
	})
	return url
}
