package journal

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/s3"
	"gostore/tests/suite"
)

// manyBucketsAreRecovered checks that the journal copes with a document of several megabytes.
func manyBucketsAreRecovered(t *testing.T, s *suite.Store) {
	j := journaled{s, t}
	u := s3.NewBucket(t, s).Owner(t, 0)
	s3.FillBuckets(t, s, 10_000)
	j.sync()

	j.loseMetadata()
	j.recover()
	listed := u.In("").Want(t, "200", "GET ", "")
	require.Equal(t, 10_000, strings.Count(string(listed.Body), "<Bucket>"))
}

// quotaSurvivesRecovery loses all indices, also the one with the last count. A full bucket must still
// refuse writes, and maintenance must count it again.
func quotaSurvivesRecovery(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewBucket(t, j.Store)
	b.Owner(t, 0).Want(t, "200", "PUT /key", "body")
	s3.SetQuota(t, j.Store, b.Name, 4)
	j.sync()

	j.loseMetadata()
	j.recover()
	ofRecovery := j.MaintenanceDocument(t, "quota-count")["began"]
	require.Equal(t, map[string]s3.Quota{b.Name: {Limit: 4, Used: 4}}, s3.Quotas(t, j.Store))

	suite.AwaitHealthy(t, j.Cluster.API...)
	b.Owner(t, 0).Want(t, "403 QuotaExceeded", "PUT /other", "x")
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if j.MaintenanceDocument(t, "quota-count")["began"] == ofRecovery {
			return errors.New("maintenance has not counted the bucket again")
		}
		return nil
	})
}

// rulesEndWithBucket deletes a bucket with rules, and creates it again. If its rules stay in the
// index or come back from the journal, every checkpoint carries them forever. Its quota must stay.
func rulesEndWithBucket(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewBucket(t, j.Store)
	u := b.Owner(t, 0)
	kept := s3.NewBucket(t, j.Store).Owner(t, 0)
	kept.Want(t, "200", "PUT ?lifecycle", s3.Configuration(s3.Rule("kept/", s3.AfterADay)))
	u.Want(t, "200", "PUT ?lifecycle", s3.Configuration(s3.Rule("ended/", s3.AfterADay)))
	s3.SetQuota(t, j.Store, b.Name, 4)
	j.sync()

	ended := j.rulesID(b.Name)
	require.Contains(t, j.document(ended), "ended/")
	u.Want(t, "204", "DELETE ", "")
	u.Want(t, "200", "PUT ", "")
	require.NotContains(t, j.document(ended), "ended/")

	// This is what a crash leaves, or an earlier release.
	leftover := "lifecycle:" + b.Name + ":earlier"
	j.elastic("PUT /@/_doc/"+leftover, `{"Rules":[{"ID":"leftover/"}]}`)
	j.sync()

	j.loseMetadata()
	j.recover()
	require.NotContains(t, j.document(ended), "ended/")

	j.RestartMaintenance(t, "ORPHAN_AGE=300ms") // so that a pass begins now
	suite.Eventually(t, suite.MaintenanceTimeout, func() error {
		if strings.Contains(j.document(leftover), "leftover/") {
			return errors.New("the sweep has not ended the rules of a deleted bucket")
		}
		return nil
	})

	u.Want(t, "404 NoSuchLifecycleConfiguration", "GET ?lifecycle", "")
	kept.Want(t, "200", "GET ?lifecycle", "")
	require.EqualValues(t, 4, s3.Quotas(t, j.Store)[b.Name].Limit)
}

// document returns the response to a GET of a document.
func (j journaled) document(id string) string {
	return j.elastic("GET /@/_doc/"+id, "")
}

// rulesID returns the ID of the document with the rules of a bucket.
func (j journaled) rulesID(bucket string) string {
	var got struct {
		Source struct {
			Buckets map[string]struct{ ID string }
		} `json:"_source"`
	}
	require.NoError(j.t, json.Unmarshal([]byte(j.document("buckets")), &got))
	return "lifecycle:" + bucket + ":" + got.Source.Buckets[bucket].ID
}

// initialBucketsAwaitRecovery starts API services on an empty Elasticsearch. They must create
// buckets only after the recovery, and only those that the journal does not have.
func initialBucketsAwaitRecovery(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	old := s3.NewVersionedBucket(t, j.Store)
	j.sync()

	for _, api := range j.Cluster.API {
		api.Kill()
	}
	j.loseMetadata()
	for i := range j.API {
		s3.RestartWithBuckets(t, j.Store, i, "added,"+old.Name)
	}
	j.awaitRefusal(old)
	require.NotContains(t, j.elastic("GET /_mget", `{"docs":[{"_index":"@","_id":"buckets"}]}`), "added")

	require.Empty(t, j.recover().OldIndex)
	suite.AwaitHealthy(t, j.Cluster.API...)
	s3.RootAt(t, j.Store, 0, "added").Want(t, "200", "GET ", "")
	require.Equal(t, "Enabled", s3.Field(old.Owner(t, 0).Want(t, "200", "GET ?versioning", ""), "Status"))
}
