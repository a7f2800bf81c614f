package es_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/chapter12/es"
	"gostore/tools/gate"
)

// TestCreateAfterDiscarded creates a version whose predecessors a new primary does not have. A
// service that has never seen them must find the version, also if the writer's first response is
// lost. Without a gap, one request must do.
func TestCreateAfterDiscarded(t *testing.T) {
	direct := newServer(t)
	reader := direct.client(t)
	s, setFault := direct.behindProxy(t)
	writer := clientWithLog(t, es.Config{URL: s.url, Index: s.index, FormatAge: time.Hour}, io.Discard)

	for _, discarded := range []int64{0, 1, 5} {
		for _, firstResponse := range []int{passOn, gate.Lost} {
			name := fmt.Sprintf("%d discarded, fault %d", discarded, firstResponse)
			addVersion(t, reader, es.Metadata{Name: name})

			var requests atomic.Int64
			setFault(func(r *http.Request, _ string) (int, string) {
				if strings.Contains(r.URL.Path, s.index) && requests.Add(1) == 1 {
					return firstResponse, ""
				}
				return passOn, ""
			})

			version := es.Metadata{Name: name, Version: 2 + discarded}
			require.NoError(t, writer.Create(t.Context(), version), name)
			if discarded == 0 && firstResponse == passOn {
				require.EqualValues(t, 1, requests.Load())
			}

			latest, err := reader.Latest(t.Context(), name)
			require.NoError(t, err)
			require.Equal(t, version, latest, "a gap hides an acknowledged version")
			require.Len(t, listVersions(t, reader, name), 2)
		}
	}
}

// TestWouldHideBeyondGap has lost the versions 1 to 7 of an object, and a client has used the
// number 6 again. Version 7 would hide that write, although the first IDs show no object at all.
func TestWouldHideBeyondGap(t *testing.T) {
	s := newServer(t)
	client := s.client(t)
	s.send(t, http.MethodPut, "/@/_doc/x_6", `{"name":"x","version":6,"added":200}`)
	require.NoError(t, client.RefreshVersions(t.Context()))

	hides, err := client.Indices().WouldHide(t.Context(), es.Metadata{Name: "x", Version: 7, Added: 100})
	require.NoError(t, err)
	require.True(t, hides)
}
