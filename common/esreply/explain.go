package esreply

import (
	"fmt"
	"strings"

	"gostore/common/httpd"
)

// diskHint is advice for an index that cannot be created, or that has a shard on no node.
// Elasticsearch does not name the disk in those errors.
const diskHint = "if all nodes are running, check the disk of Elasticsearch: above its high watermark, " +
	"by default 90 % full, it takes no new index"

// Explain returns the text of a refusal with the reason in its field caused_by, which may be nil.
// It adds a hint about the disk if that may help.
func Explain(refusal error, causedBy map[string]any) string {
	text := refusal.Error()
	if reason, ok := causedBy["reason"].(string); ok {
		text += fmt.Sprintf(": %.300q", reason)
	}

	signsOfFullDisk := []string{
		"missing shards",                      // a search
		"no_shard_available_action_exception", // a read by ID
		"unavailable_shards_exception",        // a write
		"index_create_block_exception",        // OpenSearch refuses the index itself
	}
	for _, sign := range signsOfFullDisk {
		if strings.Contains(text, sign) {
			return text + "; " + diskHint
		}
	}
	return text
}

// IndexHealth is the response to GET /_cluster/health/INDEX.
type IndexHealth struct {
	Status       string // a new index is yellow while its shards start, and red if they cannot
	ActiveShards int    `json:"active_shards"`
}

// Check returns a 503 if no node holds any shard of the index. If only some shards are missing, the
// others can still serve requests.
func (h IndexHealth) Check(index string) error {
	if h.Status == "red" && h.ActiveShards == 0 {
		return httpd.Unavailable("no Elasticsearch node holds the index %s; %s", index, diskHint)
	}
	return nil
}
