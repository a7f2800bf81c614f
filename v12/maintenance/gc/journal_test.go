package gc

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/rs"
	"gostore/common/httpd"
)

// TestRemovalsWaitForTheJournal lets the journal fail after a pass has confirmed an orphan. If it removed it, a
// recovery would bring back a version without its blob. But full disks must not stop the collector.
func TestRemovalsWaitForTheJournal(t *testing.T) {
	for _, test := range []struct {
		epoch int64
		err   error
		left  int
	}{{0, nil, 0}, {0, errors.New("down"), 1}, {7, nil, 1}, {0, httpd.Errorf(http.StatusInsufficientStorage, "full"), 0}} {
		s := newStore(0)
		s.add(1, expected)
		c := s.collector()
		c.syncJournal = func(context.Context) (int64, error) {
			if s.asked["referenced now"] == 0 {
				return 0, nil
			}
			return test.epoch, test.err
		}
		require.Equal(t, test.left > 0, c.pass(t.Context()) != nil, "%v", test)
		require.Equal(t, test.left*rs.Shards, s.count(), "%v", test)
	}
}
