package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestRanges fails if the store no longer accepts the document that -ranges writes into its index.
func TestRanges(t *testing.T) {
	ci.Only(t)
	t.Setenv("STACK", "embedded")
	const store = "s3:../../v12"

	printed, r := measure(t, optionsFor(t, "-ranges", "-volume", "1MiB", store))

	require.Contains(t, printed, "4 real pieces of 12800")
	for _, object := range []string{"128MiB", "100GiB"} {
		for _, length := range []string{"4KiB", "1MiB"} {
			require.Regexp(t, fmt.Sprintf(`\| %s +\| +%s \| +\S*v12 \| +[\d.]+ \|`, object, length), printed)
		}
	}
	require.Len(t, r.Ranges, 4)
	require.Len(t, r.Ranges[0].Rounds, 2, "the warm-up does not count")
}

// shiftedObject reads the large object from the wrong place, unless shift is 0.
type shiftedObject struct {
	shift int64
}

func (s shiftedObject) ReadAt(buffer []byte, offset int64) (int, error) {
	largeObject{}.contentAt(buffer, offset+s.shift)
	return len(buffer), nil
}

// shiftedTarget returns a target that responds to each GET with a range of a shiftedObject.
func shiftedTarget(t *testing.T, shift int64) *target {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		object := io.NewSectionReader(shiftedObject{shift}, 0, largeObject{}.size())
		w.Header().Set("Content-Type", "binary/octet-stream")
		http.ServeContent(w, r, "", time.Now(), object)
	}))
	t.Cleanup(server.Close)

	endpoint := &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}
	core, err := newS3Core(endpoint, credentials.NewStaticV4("key", "secret", ""), options{})
	require.NoError(t, err)
	return &target{name: "fake", client: &s3Client{core: core, bucket: "bucket"}}
}

// TestWrongRangeFailsRun fails if a store could pass with bytes from the wrong place. That is easy
// to miss in an object that is mostly zeros.
func TestWrongRangeFailsRun(t *testing.T) {
	o := optionsFor(t, "-ranges", "s3:fake")
	runner := rangeRunner{o: o, objects: []rangedObject{newLargeObject(o.volume)}, progress: newProgress()}
	defer runner.progress.done()

	runner.targets = []*target{shiftedTarget(t, 0)}
	_, err := runner.run(t.Context())
	require.NoError(t, err)

	for _, shift := range []int64{1, counterInterval, pieceSize} {
		runner.targets = []*target{shiftedTarget(t, shift)}
		_, err := runner.run(t.Context())
		require.ErrorContains(t, err, "differs from the original", "shifted by %d", shift)
	}
}

func TestRangesNeedChaptersOverS3(t *testing.T) {
	for _, name := range []string{"v12", "minio", "http://localhost:9000"} {
		_, err := parse([]string{"-ranges", "s3:v12", name})
		require.ErrorContains(t, err, "chapters over S3", name)
	}

	_, err := parse([]string{"-ranges", "SCAN_INTERVAL=1s s3:v12"})
	require.NoError(t, err)
}

// TestRangeRow checks that a faster and cheaper store has a speed above 1, and CPU time below 1.
func TestRangeRow(t *testing.T) {
	result := rangeResult{Size: 100 << 30, Length: shortRange, Rounds: roundTimings{
		{{Seconds: 0.002, CPU: 0.001}, {Seconds: 0.040, CPU: 0.010}},
		{{Seconds: 0.004, CPU: 0.003}, {Seconds: 0.040, CPU: 0.010}},
		{{Seconds: 0.001, CPU: 0.002}, {Seconds: 0.030, CPU: 0.040}},
	}}

	row := result.row(0, &target{name: "v12", processes: []process{{}}})

	require.Equal(t, []string{"100GiB", "4KiB", "v12", "2.00", "20.0", "10.0–30.0", "2.00", "0.10"}, row)
}
