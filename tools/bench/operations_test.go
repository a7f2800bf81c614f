package main

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
)

// TestOperations fails if chapter 12 no longer responds to a case as the benchmark expects.
func TestOperations(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")

	printed, r := measure(t, optionsFor(t, "-operations", "all", "s3:../../v12"))

	require.Len(t, r.Operations, len(allOperations()))
	for _, result := range r.Operations {
		require.Regexp(t, `\| `+result.Operation+`\b[^|]*\| +[\d.]+ \|`, printed)
		if !result.Waits {
			require.Len(t, result.Rounds, 2, "the warm-up does not count")
		}
	}
}

// TestAllS3OperationsAreTimed fails if chapter 12 gets an operation, and the benchmark no case.
func TestAllS3OperationsAreTimed(t *testing.T) {
	for file, pattern := range map[string]string{
		"s3.go":       `"[A-Z]+ /[^"]*": +\{"(\w+)"`, // supportedOperations
		"settings.go": `\{"\w+", "(\w+)", "\w+"\}`,   // missingSettingOperations
	} {
		source, err := os.ReadFile("../../v12/apiservice/s3/" + file)
		require.NoError(t, err)

		served := regexp.MustCompile(pattern).FindAllSubmatch(source, -1)
		require.NotEmpty(t, served, "the table in %s has changed its form", file)

		for _, match := range served {
			name := string(match[1])
			isTimed := slices.ContainsFunc(allOperations(), func(c operationCase) bool { return c.name == name })
			require.True(t, isTimed, "add a case for %s", name)
		}
	}
}

// TestWrongResponseFailsRun fails if a store could be fast by doing nothing.
func TestWrongResponseFailsRun(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	lazy := targetAt(t, server)

	for operation, want := range map[string]string{
		"PutObject":    `"Content-Length: 3000\r" occurs 0 times`,
		"GetObject":    "differ from the original",
		"DeleteObject": "unexpected status 200",
		"ListObjects":  `"<Contents>" occurs 0 times instead of 10`,
	} {
		o := optionsFor(t, "-operations", operation, "minio")
		callers := []*caller{newCaller(t.Context(), lazy, inputsFor(o.volume))}
		runner := operationRunner{o: o, callers: callers, progress: &progress{}}

		at := slices.IndexFunc(o.operations, func(c operationCase) bool { return c.name == operation })
		_, err := runner.runRounds(t.Context(), o.operations[at])
		require.ErrorContains(t, err, want, operation)
	}
}

// TestWarmUpAddsMissingRefreshes fails if a new Elasticsearch is timed cold, or if a warm one delays
// every run.
func TestWarmUpAddsMissingRefreshes(t *testing.T) {
	for done, want := range map[int]int64{warmRefreshes - 3: 3, warmRefreshes + 1: 0} {
		var listings atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("list-type") {
				listings.Add(1)
				printTo(w, "<Contents>")
				return
			}
			printTo(w, `{"nodes": {"a": {"indices": {"refresh": {"total": %d}}}}}`, done)
		}))
		t.Cleanup(server.Close)

		chapter := targetAt(t, server)
		chapter.api = &cluster.Process{}
		chapter.metadata = server.URL + "/metadata"

		runner := operationRunner{o: options{volume: defaultVolume}, progress: &progress{}}
		require.NoError(t, runner.warmUpIndex(newCaller(t.Context(), chapter, inputs{})))
		require.Equal(t, want, listings.Load())
	}
}

// targetAt returns a target whose S3 API is a test server.
func targetAt(t *testing.T, server *httptest.Server) *target {
	endpoint := &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}
	core, err := newS3Core(endpoint, credentials.NewStaticV4("key", "secret", ""), options{})
	require.NoError(t, err)
	return &target{name: "fake", client: &s3Client{core: core, bucket: "bucket"}}
}

func TestSelectOperations(t *testing.T) {
	o := optionsFor(t, "-operations", "HeadB,admin rew", "s3:v12", "minio")
	require.Len(t, o.operations, 2)
	require.Equal(t, "HeadBucket", o.operations[0].name)
	require.Equal(t, "admin rewind", o.operations[1].name)

	for want, args := range map[string][]string{
		"no operation begins with":  {"-operations", "Rename", "minio"},
		"chapters over S3":          {"-operations", "all", "v12"},
		"one measurement at a time": {"-operations", "all", "-jobs", "all", "minio"},
	} {
		_, err := parse(args)
		require.ErrorContains(t, err, want)
	}
}

// TestOperationRow checks that a faster store has a ratio above 1, and none without a peer.
func TestOperationRow(t *testing.T) {
	result := operationResult{Operation: "GetObject", Input: "small", Rounds: roundTimings{
		{{Seconds: 0.002}, {Seconds: 0.004}},
		{{Seconds: 0.001}, {Seconds: 0.004}},
		{{Seconds: 0.003}, {Seconds: 0.003}},
	}}
	require.Equal(t, []string{"GetObject, small", "2.00", "4.00", "2.00", "1.00–4.00"}, result.row())

	result = operationResult{Operation: "tus POST", Rounds: roundTimings{{{Seconds: 0.002}, {}}}}
	require.Equal(t, []string{"tus POST", "2.00", "–", "", ""}, result.row())
}
