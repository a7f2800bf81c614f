package journal

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// lastRound stops maintenance immediately after a PUT. The journal must have that PUT.
func lastRound(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	body := suite.NewBody(10)
	j.sync() // the next regular round is two seconds away
	j.Put(t, "name", body)
	require.NoError(t, j.Cluster.Maintenance.Whole().Stop())

	j.loseMetadata()
	j.recover()
	j.RequireObject(t, "name", body)
}

// absorbOne stores an object, and lets the newest segment absorb the one with that object, which it returns.
func (j journaled) absorbOne(name string, body []byte) pointer {
	j.AwaitSix(j.t)
	j.sync()
	j.Put(j.t, name, body)
	before := j.sync()
	small := j.pointer()

	// This is far more than the PUT has added, but too little for a checkpoint.
	j.elastic("PUT /@/_doc/ballast_1", fmt.Sprintf(`{"name":"ballast","version":1,"meta":{"a":"%50000s"}}`, ""))
	require.LessOrEqual(j.t, j.sync().Segments, before.Segments, "the list has grown")
	return small
}

// segmentsAreAbsorbed checks that the collector removes an absorbed segment, and that a recovery does not need it.
func segmentsAreAbsorbed(t *testing.T, s *suite.Store) {
	j := journaled{s.Collected(t), t}
	body := suite.NewBody(10)
	small := j.absorbOne("name", body)

	j.Put(t, "other", body)
	idle := j.sync()
	j.await(func(journalReport) bool { return len(j.filesOf(small)) == 0 })
	j.RequireNoUnexpected(t)
	require.Equal(t, idle.Segment, j.sync().Segment, "the removal has caused a segment")

	j.loseMetadata()
	j.recover()
	j.RequireObject(t, "name", body)
}

// absorbingSegmentIsLost destroys the newest segment. Those that it has absorbed must still have a name.
func absorbingSegmentIsLost(t *testing.T, s *suite.Store) {
	j := journaled{s.Collected(t), t}
	body := suite.NewBody(10)
	small := j.absorbOne("name", body)
	version := j.elastic(fmt.Sprint("GET /@-journal/_doc/(journal)_", j.pointer().Number), "")
	require.Regexp(t, `"blobs":\[[^\]]*`+small.Blob, version, "the absorbed segment is an orphan")

	j.Cluster.Maintenance.Whole().Kill()
	j.destroy(j.pointer())
	j.loseMetadata()
	require.Len(t, j.recover("--accept-loss").Unreadable, 1)
	j.RequireObject(t, "name", body)
}
