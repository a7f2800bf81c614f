package buckets

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/common/metrics"
)

// TestChangeKeepsUnknownFields gives all buckets a field of a later release. It must end only with
// its bucket.
func TestChangeKeepsUnknownFields(t *testing.T) {
	store := newStore(t, startIndex(t))
	document := store.Metadata.Document("buckets")

	const bucket = `{"ID":"1","Created":"2027-01-01T00:00:00Z","Policy":"p","Later":{"n":9007199254740993}}`
	stored := `{"buckets":{"same":` + bucket + `,"changed":` + bucket + `,"replaced":` + bucket + `}}`
	require.NoError(t, document.Overwrite(t.Context(), json.RawMessage(stored)))

	err := store.Change(t.Context(), func(all map[string]Bucket) error {
		changed := all["changed"]
		changed.Policy = ""
		all["changed"] = changed
		all["replaced"] = Bucket{ID: "2", Created: time.Now()}
		return nil
	})
	require.NoError(t, err)

	var content allBuckets
	require.NoError(t, document.Load(t.Context(), &content))
	require.JSONEq(t, bucket, string(content.Buckets["same"]))
	require.Contains(t, string(content.Buckets["changed"]), `"Later":{"n":9007199254740993}`)
	require.NotContains(t, string(content.Buckets["changed"]), "Policy")
	require.NotContains(t, string(content.Buckets["replaced"]), "Later")
}

// TestChangeChecksFormat raises the format after an API service has last checked it.
func TestChangeChecksFormat(t *testing.T) {
	cfg := es.Config{URL: startIndex(t), Index: "metadata", FormatAge: time.Hour}
	metadata, err := es.New(cfg, metrics.New(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer metadata.Close()

	raise, err := http.NewRequest(http.MethodPut, cfg.URL+"/metadata/_mapping", strings.NewReader(`{"_meta":{"format":3}}`))
	require.NoError(t, err)
	raise.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(raise)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())

	store := &Store{Metadata: metadata}
	err = store.Change(t.Context(), func(map[string]Bucket) error { return nil })
	require.ErrorIs(t, err, es.ErrTooNew)
}
