package suite

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// awaitRepairs waits until every blob has all its shards, and the flipped bits are repaired. A storm
// cannot be repeated, so a failure prints all that is known about the blob.
func (w *weather) awaitRepairs(t *testing.T) {
	t.Helper()
	err := poll(stormTime, func() error {
		return errors.Join(w.checkApart(t), w.checkNoSurplus(t), w.checkFlipped(t))
	})

	var blobErr *blobError
	if errors.As(err, &blobErr) {
		w.logBlob(t, blobOf(blobErr.files[0]))
	}
	require.NoError(t, err)
}

// logBlob logs what tells a loss from an orphan, and from a repair that does not finish.
func (w *weather) logBlob(t *testing.T, hexHash string) {
	for _, file := range w.shardsOnDisk(t)[hexHash] {
		size, err := blobSize(file)
		t.Logf("file %s: blob size %d, error %v", file, size, err)
	}
	if f, ok := w.flipped[hexHash]; ok {
		t.Logf("the storm has flipped a bit at offset %d of %s", f.offset, f.file)
	}

	t.Logf("versions that refer to it: %s", w.searchForBlob(t, w.IndexURL(), "blobs", hexHash))
	t.Logf("uploads that refer to it: %s", w.searchForBlob(t, w.IndexURL()+"-uploads", "blob", hexHash))

	report, err := w.Maintenance(t.Context())
	t.Logf("report: %+v, error %v", report, err)

	for _, p := range w.Cluster.All() {
		for _, line := range linesWith(p.LogFile(), hexHash) {
			t.Logf("%s: %s", p.Name, line)
		}
	}
}

// searchForBlob returns the response to a search for documents that list a blob in field, or the error.
func (s *Store) searchForBlob(t *testing.T, indexURL, field, hexHash string) string {
	// An entry is "HEX:SIZE", and ";" sorts right after ":".
	query := fmt.Appendf(nil, `{"query":{"range":{%q:{"gte":"%[2]s","lt":"%[2]s;"}}}}`, field, hexHash)
	header := http.Header{"Content-Type": {"application/json"}}

	got, err := s.DoWith(t.Context(), http.MethodPost, indexURL+"/_search", header, query)
	if err != nil {
		return err.Error()
	}
	return string(got.Body)
}

// linesWith returns the first lines of a log that contain text, or the error. It leaves out successful
// reads, because every scan has them.
func linesWith(file, text string) []string {
	const maxLines = 20 // a repair may fail in every count

	log, err := os.ReadFile(file)
	if err != nil {
		return []string{err.Error()}
	}

	var lines []string
	for line := range strings.SplitSeq(string(log), "\n") {
		isRead := strings.Contains(line, "method=GET") && strings.Contains(line, "status=200")
		if strings.Contains(line, text) && !isRead && len(lines) < maxLines {
			lines = append(lines, line)
		}
	}
	return lines
}
