// Package deploy tests docs/deploy.md: the store in containers, and on machines that cannot always reach each
// other.
package deploy

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/cluster"
)

const (
	deploy  = "../../deploy"
	timeout = 90 * time.Second // for all containers to become healthy
)

// TestCompose starts the whole store in containers. An object must stay readable with two data services stopped,
// and after two others were replaced by new containers with the old volumes. Before that, admin must bring it back
// with the account, after Elasticsearch has lost its volume.
func TestCompose(t *testing.T) {
	if os.Getenv("STACK") != "docker" {
		t.Skip("it runs the real servers in containers: only with STACK=docker")
	}
	chapter := newest(t)
	c := newCompose(t, chapter)
	build(t, chapter)
	c.run(t, "up", "-d", "--build")
	c.awaitHealthy(t)
	body := make([]byte, 3<<20)
	_, _ = rand.Read(body) // never fails
	_, err := send(t, http.DefaultClient, http.MethodPut, c.urls[0], body)
	require.ErrorContains(t, err, "403", "the native API is open")
	secret, err := c.admin("account", "set", "admin", "*")
	require.NoError(t, err)
	user := "admin:" + strings.Fields(secret)[1]
	for _, url := range c.urls {
		require.Eventually(t, func() bool { // until the API service has read the new account
			_, err := signed(user, nil, strings.TrimSuffix(url, "objects/x")+"versions/")
			return err == nil
		}, timeout, 200*time.Millisecond)
	}
	_, err = signed(user, body, "-X", "PUT", "--data-binary", "@-", "-H", "Digest: SHA-256="+hash.Of(body).String(), c.urls[0])
	require.NoError(t, err)

	c.loseAndRecover(t)
	require.Eventually(t, func() bool { // until the API service has noticed
		_, err := signed(user, nil, c.urls[1])
		return err == nil
	}, timeout, 200*time.Millisecond)

	c.run(t, "stop", "data-2", "data-5")
	got, err := signed(user, nil, c.urls[1])
	require.NoError(t, err)
	require.True(t, bytes.Equal(body, got))

	c.run(t, "up", "-d", "--force-recreate", "data-1", "data-3")
	require.Eventually(t, func() bool { // until the two are back, there are too few
		got, err := signed(user, nil, c.urls[0])
		return err == nil && bytes.Equal(body, got)
	}, timeout, 200*time.Millisecond)
}

// loseAndRecover waits for the journal, gives Elasticsearch an empty volume, and recovers the metadata.
func (c *compose) loseAndRecover(t *testing.T) {
	c.awaitJournal(t)
	c.run(t, "rm", "-sf", "elasticsearch")
	require.NoError(t, exec.Command("docker", "volume", "rm", c.project+"_metadata").Run())
	c.run(t, "up", "-d", "elasticsearch")
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		out, _ := c.admin("status")
		require.Contains(t, out, `run "gostore-admin recover"`)
	}, timeout, time.Second)
	out, err := c.admin("recover")
	require.NoError(t, err, out)
	c.awaitJournal(t)
}

// awaitJournal waits until the store is healthy, and the journal has all changes so far.
func (c *compose) awaitJournal(t *testing.T) {
	t.Helper()
	now := time.Now()
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		out, err := c.admin("status", "--json")
		require.NoError(t, err, out)
		var status struct {
			Details struct{ Journal struct{ Complete time.Time } }
		}
		require.NoError(t, json.Unmarshal([]byte(out), &status))
		require.True(t, status.Details.Journal.Complete.After(now))
	}, timeout, time.Second)
}

// admin runs the operator's command in a container of its own, and returns its standard output.
func (c *compose) admin(args ...string) (string, error) {
	cmd := exec.Command(c.command[0], slices.Concat(c.command[1:], []string{"run", "--rm", "-T", "admin"}, args)...)
	cmd.Env, cmd.Stderr = c.env, os.Stderr
	out, err := cmd.Output()
	return string(out), err
}

// signed runs curl as the page does, and returns the response body. user is KEY:SECRET.
func signed(user string, input []byte, args ...string) ([]byte, error) {
	cmd := exec.Command("curl", append([]string{
		"-fsS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", user,
		"-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
	}, args...)...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(input), os.Stderr
	return cmd.Output()
}

// newest returns the name of the newest chapter.
func newest(t *testing.T) string {
	chapter, err := step.Newest("../..")
	require.NoError(t, err)
	return chapter
}

// build builds the programs for the image, which contains nothing else.
func build(t *testing.T, chapter string) {
	bin, err := filepath.Abs(filepath.Join(deploy, "bin", chapter))
	require.NoError(t, err)
	cmd := exec.Command("go", "build", "-C", "../../"+chapter, "-o", bin+"/", "./...")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// compose is a project of docker compose with a unique name.
type compose struct {
	project string
	command []string
	env     []string
	urls    []string // of the object at each API service
}

func newCompose(t *testing.T, chapter string) *compose {
	ports, err := cluster.ReservePorts()
	require.NoError(t, err)
	t.Cleanup(func() { _ = ports.Release() })
	addresses, err := ports.Take(5)
	require.NoError(t, err)
	project := "gostore-" + strings.ToLower(rand.Text()[:8])
	c := &compose{project: project, command: append(command(t), "-p", project, "-f", filepath.Join(deploy, "compose.yaml")),
		env: append(os.Environ(), "CHAPTER="+chapter, "ES_JAVA_OPTS=-Xms256m -Xmx256m")}
	_, port, _ := strings.Cut(addresses[2], ":")
	c.env = append(c.env, "MAINTENANCE_PORT="+port, "ACCOUNTS_KEY="+cluster.AccountsKey)
	for i, address := range addresses[:2] {
		_, port, _ := strings.Cut(address, ":")
		_, s3Port, _ := strings.Cut(addresses[3+i], ":")
		c.env = append(c.env, fmt.Sprintf("API_%d_PORT=%s", i+1, port), fmt.Sprintf("S3_%d_PORT=%s", i+1, s3Port))
		c.urls = append(c.urls, "http://"+address+"/objects/x")
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.run(t, "logs", "--tail", "20"))
		}
		c.run(t, "down", "-v", "-t", "0")
	})
	return c
}

// command returns the command for docker compose, which may be a plugin of docker or a separate program.
func command(t *testing.T) []string {
	for _, command := range [][]string{{"docker", "compose"}, {"docker-compose"}} {
		if exec.Command(command[0], append(command[1:], "version")...).Run() == nil {
			return command
		}
	}
	ci.Missing(t, "there is no docker compose: apt-get install docker-compose")
	return nil
}

// run runs a command of compose and returns its output.
func (c *compose) run(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command(c.command[0], append(c.command[1:len(c.command):len(c.command)], args...)...)
	cmd.Env = c.env
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// awaitHealthy waits until the health checks of all containers succeed.
func (c *compose) awaitHealthy(t *testing.T) {
	t.Helper()
	deadline := time.Now().Add(timeout)
	for {
		ids := strings.Fields(c.run(t, "ps", "-q"))
		require.Len(t, ids, 11)
		states, err := exec.Command("docker",
			append([]string{"inspect", "-f", "{{.Name}} {{.State.Status}} {{.State.Health.Status}}"}, ids...)...).Output()
		require.NoError(t, err)
		if strings.Count(string(states), " running healthy\n") == len(ids) {
			return
		}
		require.True(t, time.Now().Before(deadline), "%s", states)
		time.Sleep(200 * time.Millisecond)
	}
}

// send sends a request and returns the response body. Any status but 200 is an error.
func send(t *testing.T, client *http.Client, method, url string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Expect", "100-continue") // otherwise the connection may break before the client has read an error
	request.Header.Set("Digest", "SHA-256="+hash.Of(body).String())
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close() // ignore the error: ReadAll reads the whole body
	got, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, got)
	}
	return got, err
}
