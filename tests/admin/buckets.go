package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

const (
	modeHeader  = "X-Amz-Object-Lock-Mode"
	untilHeader = "X-Amz-Object-Lock-Retain-Until-Date"
	holdHeader  = "X-Amz-Object-Lock-Legal-Hold"

	governance = "GOVERNANCE"
	compliance = "COMPLIANCE"
)

// bucket is a bucket for the commands rewind and "lock extend". Its owner uses only the first API service, which sees
// each change of the settings immediately.
type bucket struct {
	s3.User
	t    *testing.T
	name string
}

// newBucket returns a bucket without versioning.
func newBucket(t *testing.T, s *suite.Store) bucket {
	b := s3.NewBucket(t, s)
	return bucket{User: b.Owner(t, 0), t: t, name: b.Name}
}

func newVersionedBucket(t *testing.T, s *suite.Store) bucket {
	b := newBucket(t, s)
	b.setVersioning("Enabled")
	return b
}

func (b bucket) setVersioning(status string) {
	b.Want(b.t, "200", "PUT ?versioning", "<VersioningConfiguration><Status>"+status+"</Status></VersioningConfiguration>")
}

// setDefault enables object lock. A mode of "" stands for no default retention.
func (b bucket) setDefault(mode string, days int) {
	var rule string
	if mode != "" {
		rule = fmt.Sprintf("<Rule><DefaultRetention><Mode>%s</Mode><Days>%d</Days></DefaultRetention></Rule>", mode, days)
	}

	b.Want(b.t, "200", "PUT ?object-lock",
		"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"+rule+"</ObjectLockConfiguration>")
}

func pathOf(key string) string { return "/" + s3utils.EncodePath(key) }

// put stores an object, and returns the path of its version.
func (b bucket) put(key, body string, header ...string) string {
	b.t.Helper()
	return pathOf(key) + "?versionId=" + s3.IDOf(b.Want(b.t, "200", "PUT "+pathOf(key), body, header...))
}

// hide deletes an object, and returns the path of the delete marker.
func (b bucket) hide(key string) string {
	b.t.Helper()
	return pathOf(key) + "?versionId=" + s3.IDOf(b.Want(b.t, "204", "DELETE "+pathOf(key), ""))
}

// remove removes a version permanently.
func (b bucket) remove(path string) {
	b.t.Helper()
	b.Want(b.t, "204", "DELETE "+path, "")
}

// view is what a client reads under a key, apart from times, IDs and locks. It is zero if there is no object.
type view struct {
	body   string
	header string
	tags   string
}

func (b bucket) read(key string) view {
	b.t.Helper()

	got, err := b.Do(b.t.Context(), http.MethodGet, pathOf(key), "", "X-Amz-Checksum-Mode", "ENABLED")
	require.NoError(b.t, err)
	if got.Status == http.StatusNotFound {
		return view{}
	}
	suite.RequireStatus(b.t, http.StatusOK, got, key)

	var lines []string
	for name, values := range got.Header {
		for _, prefix := range []string{"Etag", "Content-", "Cache-", "X-Amz-Meta-", "X-Amz-Checksum-", "X-Amz-Tagging"} {
			if strings.HasPrefix(name, prefix) {
				lines = append(lines, fmt.Sprint(name, values))
			}
		}
	}
	slices.Sort(lines)

	tags := b.Want(b.t, "200", "GET "+pathOf(key)+"?tagging", "")
	return view{body: string(got.Body), header: strings.Join(lines, "\n"), tags: string(tags.Body)}
}

// versions returns the versions in the index as "KEY NUMBER", even those that clients do not see.
func (b bucket) versions() []string {
	var versions []string
	for _, version := range b.Store.StoredVersions(b.t) {
		if rest, ok := strings.CutPrefix(version, b.name+"/"); ok {
			versions = append(versions, rest)
		}
	}
	return versions
}

// lockOf returns the mode of a version's retention, and in how many days that ends.
func (b bucket) lockOf(path string) string {
	b.t.Helper()

	header := b.Want(b.t, "200", "HEAD "+path, "").Header
	if header.Get(modeHeader) == "" {
		return "none"
	}

	until, err := time.Parse(time.RFC3339, header.Get(untilHeader))
	require.NoError(b.t, err)
	return fmt.Sprintf("%s %.0f", header.Get(modeHeader), time.Until(until).Hours()/24)
}

// lockedFor returns the headers that ask for a retention.
func lockedFor(mode string, days int) []string {
	return []string{modeHeader, mode, untilHeader, inDays(days)}
}

func inDays(days int) string { return time.Now().UTC().AddDate(0, 0, days).Format(time.RFC3339) }

// moment returns a time between all earlier writes and all later ones. Its zone is not that of the store.
func moment(t *testing.T) string {
	now := time.Now().Truncate(time.Millisecond)
	suite.Eventually(t, time.Minute, func() error {
		if time.Since(now) < time.Millisecond {
			return fmt.Errorf("the millisecond %v has not passed", now)
		}
		return nil
	})

	return now.In(time.FixedZone("", 8*60*60)).Format(time.RFC3339Nano)
}

// tally is a number of keys or versions, with their bytes.
type tally struct{ Count, Bytes int }

// rewound is the JSON of the command rewind.
type rewound struct {
	Keys []struct{ Key, Action, Doubt string }

	UndoTime         string
	DefaultRetention string
	Restored, Hidden tally
	Unchanged        int
	Warnings         []string
	Error            string

	code int // of its exit
}

// actions returns what has happened to the listed keys. A question mark stands for a doubt.
func (r rewound) actions() map[string]string {
	actions := map[string]string{}
	for _, key := range r.Keys {
		actions[key.Key] = key.Action
		if key.Doubt != "" {
			actions[key.Key] += "?"
		}
	}
	return actions
}

// rewind runs the command, which may fail.
func (b bucket) rewind(to string, flags ...string) rewound {
	b.t.Helper()

	var result rewound
	result.code = b.start(&result, b.rewindArgs(to, flags...)).wait()
	return result
}

func (b bucket) rewindArgs(to string, flags ...string) []string {
	return append([]string{"rewind", b.name, "--to", to}, flags...)
}

// running is a command with --json that has been started.
type running struct {
	*cluster.Cmd
	t      *testing.T
	result any

	stdout bytes.Buffer
	stderr bytes.Buffer
}

func (b bucket) start(result any, args []string) *running {
	r := &running{t: b.t, result: result}
	r.Cmd = b.Store.Cluster.Admin(b.t.Context(), append(args, "--json")...)
	r.Stdout = &r.stdout
	r.Stderr = &r.stderr

	require.NoError(b.t, r.Start())
	return r
}

// wait decodes the result, and returns the exit code.
func (r *running) wait() int {
	r.t.Helper()

	code := cluster.ExitCode(r.Wait())
	require.NoError(r.t, json.Unmarshal(r.stdout.Bytes(), r.result), "%s%s", &r.stdout, &r.stderr)
	return code
}

// adds returns a function that matches the requests to Elasticsearch that create a version of a key.
func adds(key string) func(r *http.Request, body string) bool {
	return func(r *http.Request, body string) bool {
		return strings.HasSuffix(r.URL.Path, "/_bulk") && strings.Contains(body, "/"+key+"_")
	}
}
