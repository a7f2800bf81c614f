// Package deploy tests the alerts, the packages, the store in containers, and the store on machines
// that cannot always reach each other.
package deploy

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// TestCompose checks what docs/compose.md promises. Each step continues with the store of the last.
func TestCompose(t *testing.T) {
	p := newProject(t)
	p.set(t, "ACCOUNTS_KEY", cluster.AccountsKey)

	steps := []struct {
		name string
		run  func(*testing.T, *project)
	}{
		{"NoDefaultKey", noDefaultKey},
		{"FirstStart", firstStart},
		{"NoRoot", noRoot},
		{"OnlySignedRequests", onlySignedRequests},
		{"PrivateNetwork", privateNetwork},
		{"OnlyTheStoreCallsItsServices", onlyTheStoreCallsItsServices},
		{"OnlyOwnerReadsDisks", onlyOwnerReadsDisks},
		{"OtherContainer", otherContainer},
		{"Reserve", reserveIsAboveWatermarks},
		{"FloodStage", floodStage},
		{"OwnDisk", ownDisk},
		{"TwoDisksDown", twoDisksDown},
		{"Crash", crash},
		{"DownAndUp", downAndUp},
		{"Upgrade", upgrade},
		{"LostMetadata", lostMetadata},
	}
	for _, step := range steps {
		if !t.Run(step.name, func(t *testing.T) { step.run(t, p) }) {
			return
		}
	}
}

func noDefaultKey(t *testing.T, p *project) {
	for _, name := range []string{"S3_ROOT_KEY", "S3_ROOT_SECRET", "ACCOUNTS_KEY"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "")
			_, err := p.try("config")
			require.ErrorContains(t, err, name)
		})
	}
}

func firstStart(t *testing.T, p *project) {
	p.run(t, "up", "--wait")

	p.put(t, "photos")
	p.put(t, "backup")
	p.requireObject(t)
}

func noRoot(t *testing.T, p *project) {
	for id := range strings.FieldsSeq(p.run(t, "ps", "-q")) {
		// The entrypoint and the health check run as this user, and cannot become another one.
		user := inspect(t, id, "{{.Config.User}}")
		require.NotRegexp(t, `^(|0|root)(:|$)`, user, inspect(t, id, "{{.Name}}"))
		require.Contains(t, inspect(t, id, "{{.HostConfig.SecurityOpt}}"), "no-new-privileges")
	}
}

func onlySignedRequests(t *testing.T, p *project) {
	for _, url := range []string{"http://" + p.s3Address + "/photos/cat", "http://" + p.nativeAddress + "/versions/"} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		require.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		require.Equal(t, http.StatusForbidden, response.StatusCode, url)
	}
}

// privateNetwork checks that the host has no way to the servers, which trust their callers. Dialing
// would prove nothing, because the default route may lead to another machine with that address.
func privateNetwork(t *testing.T, p *project) {
	network := p.name + "_private"
	api := p.run(t, "ps", "-q", "api")
	for id := range strings.FieldsSeq(p.run(t, "ps", "-q")) {
		if id != api {
			require.Equal(t, "0", inspect(t, id, "{{len .HostConfig.PortBindings}}"))
			require.Equal(t, network, inspect(t, id, "{{range $n, $_ := .NetworkSettings.Networks}}{{$n}}{{end}}"))
		}
	}
	require.Equal(t, "true", inspect(t, network, "{{.Internal}}"))

	subnet := netip.MustParsePrefix(inspect(t, network, "{{(index .IPAM.Config 0).Subnet}}"))
	addresses, err := net.InterfaceAddrs()
	require.NoError(t, err)
	for _, address := range addresses {
		ip := netip.MustParsePrefix(address.String()).Addr()
		require.False(t, subnet.Contains(ip), "the host is on the private network, as %s", ip)
	}
}

// onlyTheStoreCallsItsServices sends plain requests from the private network, without the key.
func onlyTheStoreCallsItsServices(t *testing.T, p *project) {
	const get = `exec 3<>"/dev/tcp/$0"; printf 'GET /healthz HTTP/1.0\r\n\r\n' >&3; read -r line <&3; echo "$line"`

	for _, service := range []string{"data-1/12345", "maintenance/12360"} {
		require.Contains(t, p.run(t, "exec", "opensearch", "bash", "-c", get, service), "400 Bad Request", service)
	}
}

func onlyOwnerReadsDisks(t *testing.T, p *project) {
	for _, service := range dataServices() {
		for _, dir := range []string{".", "objects", "temp"} {
			info, err := os.Stat(filepath.Join(p.storeRoot(t, service), dir))
			require.NoError(t, err)
			require.Equal(t, os.FileMode(0o700), info.Mode().Perm(), "%s of %s", dir, service)
		}
	}
}

func otherContainer(t *testing.T, p *project) {
	imageWithBash := inspect(t, p.run(t, "ps", "-q", "opensearch"), "{{.Image}}")
	script := `exec 3<>/dev/tcp/api/9000; printf 'GET /photos HTTP/1.0\r\nHost: api:9000\r\n\r\n' >&3; cat <&3`

	out, err := docker("run", "--rm", "--network", p.name+"_default", "--entrypoint=bash", imageWithBash, "-c", script)
	require.NoError(t, err)
	require.Contains(t, out, "AccessDenied")
}

// reserveIsAboveWatermarks checks that neither clients nor repairs can fill the disk until OpenSearch stops.
func reserveIsAboveWatermarks(t *testing.T, p *project) {
	numberIn := func(service, pattern string) int64 {
		env := inspect(t, p.run(t, "ps", "-q", service), "{{.Config.Env}}")
		match := regexp.MustCompile(pattern).FindStringSubmatch(env)
		require.NotNil(t, match, "%s lacks %s", service, pattern)

		number, err := strconv.ParseInt(match[1], 10, 64)
		require.NoError(t, err)
		return number
	}

	low := numberIn("opensearch", `watermark\.low=(\d+)gb`) << 30
	for i := 1; i <= 6; i++ {
		reserve := numberIn("data-"+strconv.Itoa(i), `DISK_RESERVE=(\d+)GiB`) << 30
		require.Greater(t, reserve/2, low)
	}
}

// floodStage raises the watermarks until the disk counts as full, and follows the page.
func floodStage(t *testing.T, p *project) {
	restartWith := func(low, high, flood string) {
		t.Setenv("WATERMARK_LOW", low)
		t.Setenv("WATERMARK_HIGH", high)
		t.Setenv("WATERMARK_FLOOD", flood)
		p.run(t, "up", "-d", "opensearch")
	}
	remove := func() error { return p.s3.RemoveObject(t.Context(), "backup", "cat", minio.RemoveObjectOptions{}) }

	restartWith("3pb", "2pb", "1pb")
	eventually(t, func(t *assert.CollectT) {
		_, err := p.try("run", "--rm", "admin", "status")
		require.ErrorContains(t, err, "flood-stage")
		require.ErrorContains(t, err, "warning: Elasticsearch nodes have used")
	})
	require.Error(t, remove())

	restartWith("200mb", "150mb", "100mb")
	eventually(t, func(t *assert.CollectT) { require.NoError(t, remove()) })

	restartWith("", "", "")
	p.awaitJournal(t)

	// A container stays unhealthy until its next check, and --wait does not wait for that.
	eventually(t, func(t *assert.CollectT) {
		_, err := p.try("up", "--wait")
		require.NoError(t, err)
	})
}

// ownDisk replaces a volume by a directory of the host, which is an empty mount point at first.
func ownDisk(t *testing.T, p *project) {
	p.awaitJournal(t)
	p.set(t, "DISK_1", p.disk)
	p.run(t, "up", "-d")
	eventually(t, func(t *assert.CollectT) {
		require.Contains(t, p.run(t, "logs", "data-1"), "is its disk mounted?")
	})

	store := filepath.Join(p.disk, "store")
	require.NoError(t, os.Mkdir(store, 0o700))
	require.NoError(t, os.Chown(store, 65532, 65532))
	p.awaitJournal(t)
	require.FileExists(t, filepath.Join(store, "id"))
}

// twoDisksDown also shows that the new disk has got its shards.
func twoDisksDown(t *testing.T, p *project) {
	p.run(t, "stop", "data-2", "data-5")

	p.requireObject(t)
	eventually(t, func(t *assert.CollectT) { p.put(t, "backup") })
}

// crash starts the containers again as Docker does after a power failure: in any order.
func crash(t *testing.T, p *project) {
	p.run(t, "kill")
	for id := range strings.FieldsSeq(p.run(t, "ps", "-aq")) {
		require.Equal(t, "unless-stopped", inspect(t, id, "{{.HostConfig.RestartPolicy.Name}}"))
		_, err := docker("start", id)
		require.NoError(t, err)
	}

	p.run(t, "up", "--wait")
	p.requireObject(t)
}

func downAndUp(t *testing.T, p *project) {
	p.run(t, "down")
	p.set(t, "S3_BUCKETS", "photos,logs")
	p.set(t, "ALLOWED_ORIGINS", "https://app.example")
	p.run(t, "up", "--wait")

	p.requireObject(t)
	p.put(t, "logs")
	p.put(t, "backup")

	api := strings.TrimSpace(p.run(t, "ps", "-q", "api"))
	require.Contains(t, inspect(t, api, "{{.Config.Env}}"), "ALLOWED_ORIGINS=https://app.example")
}

// upgrade gives the index the format of 1.3, and follows the page.
func upgrade(t *testing.T, p *project) {
	var status struct{ Details struct{ StoreID string } }
	eventually(t, func(t *assert.CollectT) {
		require.NoError(t, json.Unmarshal([]byte(p.run(t, "run", "--rm", "admin", "status", "--json")), &status))
	})

	label := fmt.Sprintf(`{"_meta":{"store":%q,"format":2}}`, strings.TrimPrefix(status.Details.StoreID, "metadata/"))
	request := fmt.Sprintf("PUT /metadata/_mapping HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"+
		"Content-Length: %d\r\n\r\n%s", len(label), label)

	// The image may have no curl.
	const send = `exec 3<>/dev/tcp/localhost/9200; printf %s "$0" >&3; read -r line <&3; echo "$line"`
	require.Contains(t, p.run(t, "exec", "opensearch", "bash", "-c", send, request), "200 OK")

	p.run(t, "down")
	p.run(t, "up", "-d")
	eventually(t, func(t *assert.CollectT) {
		_, err := p.try("exec", "api", "gostore-apiservice", "-health")
		require.ErrorContains(t, err, "admin upgrade")
	})

	eventually(t, func(t *assert.CollectT) { p.run(t, "run", "--rm", "admin", "upgrade") })
	p.run(t, "up", "--wait")
	p.requireObject(t)
	p.put(t, "backup")
}

// lostMetadata reads as a stored account, because that must come back too.
func lostMetadata(t *testing.T, p *project) {
	out := p.run(t, "run", "--rm", "admin", "account", "set", "alice", "photos")
	p.signIn(t, "alice", strings.TrimPrefix(out, "secret: "))
	p.awaitJournal(t)

	p.run(t, "down")
	newVolume := `volumes: {metadata: {name: "${COMPOSE_PROJECT_NAME}_metadata-2"}}`
	require.NoError(t, os.WriteFile(p.override, []byte(newVolume), 0o600))
	p.run(t, "up", "-d")
	eventually(t, func(t *assert.CollectT) {
		_, err := p.try("exec", "api", "gostore-apiservice", "-health")
		require.ErrorContains(t, err, "admin recover")
	})

	eventually(t, func(t *assert.CollectT) { p.run(t, "run", "--rm", "admin", "recover") })
	p.awaitJournal(t)
	eventually(t, func(t *assert.CollectT) { p.requireObject(t) })
}

// awaitJournal waits until the store is healthy, and the journal has all changes so far.
func (p *project) awaitJournal(t *testing.T) {
	now := time.Now()
	eventually(t, func(t *assert.CollectT) {
		var status struct {
			Details struct{ Journal struct{ Complete time.Time } }
		}
		out := p.run(t, "run", "--rm", "admin", "status", "--json")
		require.NoError(t, json.Unmarshal([]byte(out), &status))
		require.True(t, status.Details.Journal.Complete.After(now))
	})
}

// put stores new random bytes as the object "cat" of a bucket.
func (p *project) put(t require.TestingT, bucket string) {
	body := make([]byte, 3<<20)
	_, _ = rand.Read(body) // never fails

	_, err := p.s3.PutObject(context.Background(), bucket, "cat", bytes.NewReader(body), int64(len(body)),
		minio.PutObjectOptions{})
	require.NoError(t, err)
	p.stored[bucket] = body
}

// requireObject reads the object that the first step has stored in "photos".
func (p *project) requireObject(t require.TestingT) {
	require.True(t, bytes.Equal(p.stored["photos"], p.get(t, "photos", "cat")), "the object has changed")
}

func (p *project) get(t require.TestingT, bucket, key string) []byte {
	object, err := p.s3.GetObject(context.Background(), bucket, key, minio.GetObjectOptions{})
	require.NoError(t, err)
	defer object.Close() // only read

	body, err := io.ReadAll(object)
	require.NoError(t, err)
	return body
}

func eventually(t *testing.T, check func(*assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, check, 5*time.Minute, time.Second)
}
