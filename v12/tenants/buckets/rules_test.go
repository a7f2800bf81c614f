package buckets

import (
	"encoding/xml"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
)

func parseRule(t *testing.T, status, content string) Rule {
	rule := Rule{Status: status}
	require.NoError(t, xml.Unmarshal([]byte("<Rule>"+content+"</Rule>"), &rule))
	return rule
}

// TestCovers checks that a rule deletes only below its prefix, and only while it is enabled.
func TestCovers(t *testing.T) {
	for _, test := range []struct {
		status, prefix, key string
		want                bool
	}{
		{"Enabled", "", "cat", true},
		{"Enabled", "logs/", "logs/", true},
		{"Enabled", "logs/", "logs/a", true},
		{"Enabled", "logs/", "logs", false},
		{"Enabled", "logs/", "Logs/a", false},
		{"Enabled", "logs/", "old/logs/", false},
		{"Disabled", "logs/", "logs/a", false},
		{"", "", "cat", false},
	} {
		prefix := ""
		if test.prefix != "" {
			prefix = "<Prefix>" + test.prefix + "</Prefix>"
		}

		for _, content := range []string{prefix, "<Filter>" + prefix + "</Filter>"} {
			assert.Equal(t, test.want, parseRule(t, test.status, content).Covers(test.key), "%+v %s", test, content)
		}
	}
}

// TestKept checks that a rule keeps exactly as many old versions as it says.
func TestKept(t *testing.T) {
	assert.Zero(t, Rule{}.Kept())

	for content, want := range map[string]int{
		"<NoncurrentDays>7</NoncurrentDays>":                     0,
		"<NewerNoncurrentVersions>1</NewerNoncurrentVersions>":   1,
		"<NewerNoncurrentVersions>100</NewerNoncurrentVersions>": MaxKept,
	} {
		rule := parseRule(t, "Enabled", "<NoncurrentVersionExpiration>"+content+"</NoncurrentVersionExpiration>")
		assert.Equal(t, want, rule.Kept(), content)
	}
}

// TestForUpload checks that the shortest of the matching rules ends an upload.
func TestForUpload(t *testing.T) {
	abort := func(status, prefix, days string) Rule {
		return parseRule(t, status, "<Prefix>"+prefix+"</Prefix><AbortIncompleteMultipartUpload>"+
			"<DaysAfterInitiation>"+days+"</DaysAfterInitiation></AbortIncompleteMultipartUpload>")
	}
	rules := Rules{
		{Status: "Enabled"},
		abort("Disabled", "", "1"),
		abort("Enabled", "a", "7"),
		abort("Enabled", "ab", "3"),
		abort("Enabled", "abc", "5"),
	}

	for key, want := range map[string]*Rule{"b": nil, "a": &rules[2], "ab": &rules[3], "abc": &rules[3]} {
		assert.Equal(t, want, rules.ForUpload(key), key)
	}
}

// TestRulesEndWithBucket checks that rules apply neither to another bucket, nor to a later one with
// the same name.
func TestRulesEndWithBucket(t *testing.T) {
	store := newStore(t, startIndex(t))
	first := Bucket{ID: "first", Created: time.Now()}
	second := Bucket{ID: "second", Created: first.Created}
	require.NoError(t, store.LifecycleOf("photos", first).Overwrite(t.Context(), Lifecycle{}))
	require.NoError(t, store.LifecycleOf("films", first).Overwrite(t.Context(), Lifecycle{}))

	names, err := store.WithLifecycle(t.Context(), map[string]Bucket{"photos": first, "films": second, "logs": first})
	require.NoError(t, err)
	assert.Equal(t, []string{"photos"}, names)
}

// TestLeftoverRules checks whose rules the sweep ends. Those of an existing bucket must stay,
// however large they are. So must all rules while the document of the buckets is missing, because
// it may come back.
func TestLeftoverRules(t *testing.T) {
	store := newStore(t, startIndex(t))
	prefix := strings.Repeat("<", 64<<10)
	rules := Rules{{ID: "large", Prefix: &prefix}}

	documents := map[string]*es.Document{
		"existing": store.LifecycleOf("photos", Bucket{ID: "second"}),
		"replaced": store.LifecycleOf("photos", Bucket{ID: "first"}),
		"deleted":  store.LifecycleOf("films", Bucket{ID: "first"}),
	}
	for _, document := range documents {
		require.NoError(t, document.Overwrite(t.Context(), Lifecycle{Rules: rules}))
	}
	require.NoError(t, store.RefreshListings(t.Context()))

	sweep := func() (kept []string) {
		require.NoError(t, store.EndLeftoverRules(t.Context()))
		for name, document := range documents {
			var lifecycle Lifecycle
			require.NoError(t, document.Load(t.Context(), &lifecycle))
			if len(lifecycle.Rules) > 0 {
				kept = append(kept, name)
			}
		}
		return kept
	}
	require.Len(t, sweep(), len(documents))

	err := store.Change(t.Context(), func(all map[string]Bucket) error {
		all["photos"] = Bucket{ID: "second", Created: time.Now()}
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, []string{"existing"}, sweep())
}
