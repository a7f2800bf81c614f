package conformance

import (
	"encoding/json"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// indexSettings are the descriptions of indices, by name.
type indexSettings map[string]struct {
	Settings struct {
		Index struct {
			Translog struct{ Durability string }
		}
	}
}

// durabilities leaves out the indices that do not have the setting.
func (all indexSettings) durabilities() map[string]string {
	values := map[string]string{}
	for name, index := range all {
		if value := index.Settings.Index.Translog.Durability; value != "" {
			values[name] = value
		}
	}
	return values
}

// durability checks where an index gets translog.durability from, and where the server shows it.
func durability(t *testing.T, e *elasticsearch) {
	e.must(t, `PUT /@before`)
	e.must(t, `PUT /_index_template/@all {"index_patterns":["@*"],`+
		`"template":{"settings":{"translog.durability":"ASYNC"}}}`)
	e.must(t, `PUT /_index_template/@higher {"index_patterns":["@higher"],"priority":1000}`)

	e.must(t, `PUT /@plain`)
	e.must(t, `PUT /@written/_doc/1 {}`)
	e.must(t, `PUT /@higher`)
	e.must(t, `PUT /@own {"settings":{"translog.durability":"request"}}`)

	e.must(t, `PUT /@before/_block/write`)
	e.must(t, `PUT /@plain/_block/write`)
	e.must(t, `POST /@before/_split/@before-2 {"settings":{"index.number_of_shards":2}}`)
	e.must(t, `POST /@plain/_split/@plain-2 {"settings":{"index.number_of_shards":2}}`)
	e.must(t, `POST /@plain/_split/@own-2 {"settings":{"index.number_of_shards":2,`+
		`"index.translog.durability":"request"}}`)

	e.must(t, `PUT /@changed`)
	e.must(t, `PUT /@changed/_settings {"index.translog.durability":"request"}`)
	e.must(t, `PUT /@reset`)
	e.must(t, `PUT /@reset/_settings {"index.translog.durability":null}`)

	status, _ := e.send(t, `PUT /@own/_settings {"index.translog.durability":"never"}`)
	require.Equal(t, http.StatusBadRequest, status)

	want := map[string]string{
		"@plain": "ASYNC", "@written": "ASYNC", "@plain-2": "ASYNC",
		"@own": "request", "@own-2": "request", "@changed": "request",
	}

	var indices indexSettings
	require.NoError(t, json.Unmarshal(e.must(t, `GET /@*`), &indices))
	require.Equal(t, want, indices.durabilities())

	var state struct {
		Metadata struct{ Indices indexSettings }
	}
	answer := e.must(t, `GET /_cluster/state/nodes,metadata,routing_table,blocks/@*?filter_path=nodes,`+
		`metadata.cluster_coordination,routing_table,blocks,metadata.indices.*.settings.index.translog.durability`)
	require.NoError(t, json.Unmarshal(answer, &state))
	require.Equal(t, want, state.Metadata.Indices.durabilities())
}
