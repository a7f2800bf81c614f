package gc

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter10/rs"
)

// TestTooManyUnexpected checks both sides of each limit. Expected orphans must go in any case, or the disks fill up.
func TestTooManyUnexpected(t *testing.T) {
	for name, test := range map[string]struct {
		unexpected, expected, total int
		force                       int64
		stay                        bool
	}{
		"half deleted, and a failed PUT": {1, 500, 1001, 0, false},
		"all deleted":                    {0, 1000, 1000, 0, false},
		"a tenth":                        {100, 5, 1000, 0, false},
		"more than a tenth":              {100, 5, 999, 0, true},
		"more than a tenth, but only 99": {99, 5, 198, 0, false},
		"half":                           {10, 5, 20, 0, false},
		"more than half":                 {10, 5, 19, 0, true},
		"all, but only 9":                {9, 0, 9, 0, false},
		"forced":                         {10, 5, 19, 10, false},
		"more than forced":               {10, 5, 19, 9, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				left := test.total - test.unexpected - test.expected
				s := newStore(left)
				c := s.collector()
				c.cfg.Force = test.force
				s.add(test.unexpected, unexpected)
				require.NoError(t, c.pass(t.Context()), "the pass fails although nothing is wrong")
				time.Sleep(orphanAge)
				s.add(test.expected, expected)
				if err := c.pass(t.Context()); test.stay {
					require.ErrorIs(t, err, errGarbageRemains, "the error for too many orphans does not wrap errGarbageRemains")
					require.ErrorContains(t, err, fmt.Sprintf("MAINTENANCE_FORCE=%d ", test.unexpected),
						"the pass does not return the error of c.checkUnexpectedLimit")
					require.ErrorIs(t, c.pass(t.Context()), errGarbageRemains, "the unexpected orphans are gone in the next pass")
					left += test.unexpected
				} else {
					require.NoError(t, err, "the pass fails although nothing is wrong")
				}
				require.Equal(t, rs.Shards*left, s.count(),
					"the pass does not keep exactly the unexpected orphans if they are too many")
			})
		})
	}
}

// TestUnexpectedMustAge checks that running PUTs neither lose their content nor stop the collector. Each pass has a new
// collector, as with -once.
func TestUnexpectedMustAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(0)
		s.add(1, unexpected)
		require.NoError(t, s.collector().pass(t.Context()), "the pass fails although nothing is wrong")
		time.Sleep(orphanAge - time.Millisecond)
		s.add(200, unexpected)
		require.NoError(t, s.collector().pass(t.Context()), "the pass fails although nothing is wrong")
		require.Equal(t, rs.Shards*201, s.count(), "an unexpected orphan is removed before it is old enough")

		time.Sleep(time.Millisecond)
		require.NoError(t, s.collector().pass(t.Context()), "the pass fails although nothing is wrong")
		require.Equal(t, rs.Shards*200, s.count(), "an orphan that is old enough stays: does the pass call c.finishPass?")

		time.Sleep(orphanAge)
		require.ErrorContains(t, s.collector().pass(t.Context()), "200 of 200 blobs", "the error of c.checkUnexpectedLimit is lost")
		require.Equal(t, rs.Shards*200, s.count(), "unexpected orphans are removed although they are too many")
	})
}

// TestUnexpectedStayForUploadAge gives an operator time to notice that the metadata has lost a few versions.
func TestUnexpectedStayForUploadAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore(10)
		s.add(1, unexpected)
		c := s.collector()
		c.cfg.UploadAge = 24 * time.Hour
		for _, pause := range []time.Duration{c.cfg.UploadAge - time.Second, time.Second} {
			require.NoError(t, c.pass(t.Context()))
			require.Equal(t, rs.Shards*11, s.count(), "an unexpected orphan is removed before UPLOAD_AGE")
			time.Sleep(pause)
		}
		require.NoError(t, c.pass(t.Context()))
		require.Equal(t, rs.Shards*10, s.count())
	})
}
