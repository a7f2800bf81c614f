package upgrade

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// TestGoingBack starts a store with this release, and goes back to the first one of its minor
// release. That must read all objects, finish open uploads, write, look after the disks, and
// recover the metadata from a journal that this release has begun.
func TestGoingBack(t *testing.T) {
	commit := os.Getenv("BACK_TO")
	if commit == "" {
		t.Skip("it needs the repository's history: .ci/full upgrade")
	}

	// Going back is an upgrade in which the releases have swapped their roles.
	programs := releases{old: t.TempDir(), current: t.TempDir()}
	require.NoError(t, cluster.Build(t.Context(), chapter(t), programs.old))
	require.NoError(t, cluster.Build(t.Context(), extract(t, commit), programs.current))

	s := startStore(t, programs, nil)
	r := route{s.machines[0], s.machines[1]}
	s.awaitAtHome()
	s.writeEveryKind(r)

	s.withOpenUploads(r, func() {
		for _, m := range s.machines {
			s.upgrade(m)
		}
	})
	s.requireObjects(r.first)

	s.recoverMetadata()
	s.requireWritesGoHome(r)
	s.requireMaintenance(programs.current)
	s.requireObjects(r.last)
}

// withOpenUploads calls do while a tus upload and a multipart upload each lack their last part.
// Then it finishes both.
func (s *store) withOpenUploads(r route, do func()) {
	const twoParts = pieceSize + 1000

	multipart := newObject(way{name: "open-parts", upload: (*store).uploadParts}, twoParts)
	multipart.beforeLastPart = do

	tus := newObject(way{name: "open-tus", upload: (*store).uploadTus}, twoParts)
	tus.beforeLastPart = func() { require.NoError(s.t, s.write(r, multipart)) }

	require.NoError(s.t, s.write(r, tus))
}
