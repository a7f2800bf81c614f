package suite

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// twoStoresOnOneBroker runs two stores with different values of ES_INDEX on the same exchanges. Neither may store
// or remove anything on the data services of the other.
func twoStoresOnOneBroker(t *testing.T, s *Store) {
	var first *Store
	if maintaining().has(s.chapter) {
		// Until they are bound, the second store's empty disks look like our own. Then they seem to be down.
		first = s.Collected(t, "UPLOAD_AGE=1ms", "DEAD_AGE=2s")
	} else {
		first = s.Another(t, func(*cluster.Config) {})
	}
	held := first.putOnAll(t)
	second := s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, prefixOf(first)) })
	theirs := second.putOnAll(t)
	Eventually(t, 2*recoveryTimeout, func() error { return first.checkServices(t, second) })
	stored := func() []string { // its own maintenance writes the counter at any time
		return slices.DeleteFunc(second.allFiles(t), func(path string) bool { return !strings.Contains(path, "/objects/") })
	}
	second.AwaitJournal(t)
	files := stored()
	for range 10 {
		name := NewName()
		held[name] = NewBody(1000)
		first.Put(t, name, held[name])
	}
	first.AwaitJournal(t)
	require.Equal(t, files, stored())
	if maintaining().has(s.chapter) {
		first.RequireGone(t, first.PutOrphan(t, second)) // files removed by mistake would be gone by now
	}
	require.NoError(t, first.GetAll(t, held))
	require.NoError(t, second.GetAll(t, theirs))

	data := second.Cluster.Data[0].URL()
	stranger := http.Header{"Gostore-Store": {"metadata/stranger"}, "Gostore-Format": {"3"}}
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete} {
		RequireError(t, http.StatusConflict, second.SendWith(t, method, data+"/objects/x", stranger, nil))
	}
	RequireError(t, http.StatusConflict, second.SendWith(t, http.MethodDelete, data+"/objects/x", nil, nil))
}

// prefixOf returns the RABBITMQ_PREFIX setting of a store.
func prefixOf(s *Store) string {
	env := s.Cluster.API[0].Env
	return env[slices.IndexFunc(env, func(setting string) bool { return strings.HasPrefix(setting, "RABBITMQ_PREFIX=") })]
}

// putOnAll puts objects until every data service has a file, and returns the objects.
func (s *Store) putOnAll(t *testing.T) map[string][]byte {
	t.Helper()
	held := map[string][]byte{}
	for _, p := range s.Cluster.Data {
		for len(s.ObjectFiles(t, p)) == 0 {
			name := NewName()
			held[name] = NewBody(1000)
			s.Put(t, name, held[name])
		}
	}
	return held
}

// checkServices returns nil if every API service has logged exactly one warning about each data service of the other
// store, saying that it ignores that data service.
func (s *Store) checkServices(t *testing.T, other *Store) error {
	for _, api := range s.Cluster.API {
		log, err := os.ReadFile(api.LogFile())
		require.NoError(t, err)
		for _, p := range other.Cluster.Data {
			if n := strings.Count(string(log), "another store\" address="+p.Address+" "); n != 1 {
				return fmt.Errorf("%s says %d times that it ignores %s", api.Name, n, p.Address)
			}
		}
	}
	return nil
}
