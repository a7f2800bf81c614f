package suite

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/common/hash"
	"gostore/tools/cluster"
	"gostore/tools/gate"
)

// pieceFault is how one piece of an upload fails.
type pieceFault string

const (
	bodyBreaks    pieceFault = "the body breaks off"
	shardsRefused pieceFault = "the data services refuse it"
	recordRefused pieceFault = "its record is refused"
	recordLost    pieceFault = "the response to its record is lost"
	recordExists  pieceFault = "its record seems to be another request's"
	noteRefused   pieceFault = "its record is refused, and so are the notes for the collector"
)

// piecesPerUpload is enough for two pieces to be stored while a third arrives.
const piecesPerUpload = 3

// failedUpload is an upload of which one piece has failed.
type failedUpload struct {
	Upload
	fault  pieceFault
	failed int // the number of that piece, from 0
	offset int // as reported afterwards
}

func (u failedUpload) String() string { return fmt.Sprintf("piece %d: %s", u.failed, u.fault) }

func (u failedUpload) pieces() [][]byte { return slices.Collect(slices.Chunk(u.Body, MaxPiece)) }

// piecesFailAtEachStep fails each piece of an upload in each way, while the next piece is being stored. Then it lets
// the collector run. It must remove the pieces behind the failure, and nothing before the reported offset.
func piecesFailAtEachStep(t *testing.T, given *Store) {
	indexURL, setIndexFault := given.Gates.HTTP(t, given.Servers.URLs().Elasticsearch)
	s := given.faulty(t, gated{given.Servers, indexURL})
	random := rand.New(rand.NewPCG(Seed(), 0))

	var uploads []failedUpload
	faults := []pieceFault{bodyBreaks, shardsRefused, recordRefused, recordLost, recordExists, noteRefused}
	for _, fault := range faults {
		for failed := range piecesPerUpload {
			uploads = append(uploads, failedUpload{fault: fault, failed: failed})
		}
	}
	random.Shuffle(len(uploads), func(i, j int) { uploads[i], uploads[j] = uploads[j], uploads[i] })

	for i := range uploads {
		u := &uploads[i]
		s.awaitPuts(t)
		u.Upload = s.BeginUpload(t, newSparseBody(random))

		s.sendAndFail(t, *u, random, setIndexFault)
		s.heal()
		setIndexFault(nil)

		u.offset = s.Offset(t, s.API[1], u.Upload)
		u.checkOffset(t)
	}

	s.AwaitJournal(t)
	s.Hurry(t)
	for _, u := range uploads {
		s.requireLaterPiecesGone(t, u)
	}
	s.AwaitPasses(t, 1)
	for _, u := range uploads {
		s.requireUncertainPiecesStay(t, u)
	}

	s.restartWith(t, append(slices.Clone(s.Cluster.Data), s.Cluster.Maintenance), "ORPHAN_AGE=1h")
	s.awaitPuts(t)
	for _, u := range uploads {
		if u.offset < len(u.Body) {
			RequireError(t, http.StatusNotFound, s.Get(t, u.Name), u.String())
			s.RequirePatch(t, s.API[1], u.Upload, u.offset, len(u.Body))
		}
		s.RequireUploaded(t, u.Upload)
	}
}

// newSparseBody returns pieces that differ, but take little space on the disks. The last one is short.
func newSparseBody(random *rand.Rand) []byte {
	body := make([]byte, (piecesPerUpload-1)*MaxPiece+Wide+random.IntN(Stripe))
	for piece := range slices.Chunk(body, MaxPiece) {
		copy(piece, NewBody(Wide))
	}
	return body
}

// sendAndFail sends the whole upload in one request, which meets its fault.
func (s *faultyStore) sendAndFail(t *testing.T, u failedUpload, random *rand.Rand, setIndexFault func(gate.Fault)) {
	pieces := u.pieces()
	if u.fault == bodyBreaks {
		arrived := u.failed*MaxPiece + random.IntN(len(pieces[u.failed]))
		s.BreakOff(t, s.API[0], u.Upload, 0, arrived)
		s.AwaitOffset(t, s.API[1], u.Upload, arrived)
		return
	}

	// The fault waits until the next piece reaches a data service. None follows the last piece, and none is sent
	// before the first is stored.
	failing := hash.Of(pieces[u.failed])
	next := hash.Of(pieces[min(u.failed+1, len(pieces)-1)]).Hex()
	if u.failed == 0 && u.fault == shardsRefused {
		next = failing.Hex()
	}
	nextHasBegun := make(chan struct{})
	noteNext := sync.OnceFunc(func() { close(nextHasBegun) })
	awaitNext := func(r *http.Request) {
		select {
		case <-nextHasBegun:
		case <-r.Context().Done():
		}
	}

	slow := s.Cluster.Data[random.IntN(len(s.Cluster.Data))]
	slowPiece := hash.Of(pieces[random.IntN(len(pieces))]).Hex()
	s.set(func(p *cluster.Process, r *http.Request) (int, string) {
		if strings.Contains(r.URL.Path, next) {
			noteNext()
		}
		if u.fault == shardsRefused && strings.Contains(r.URL.Path, failing.Hex()) {
			awaitNext(r)
			return http.StatusInternalServerError, refusedByTest
		}
		if p == slow && strings.Contains(r.URL.Path, slowPiece) {
			return gate.Slow, ""
		}
		return 0, ""
	})

	// Only the record of the failing piece fails, so that nothing but the service stops the later ones.
	setIndexFault(func(r *http.Request, body string) (int, string) {
		isRecord := r.URL.Query().Get("op_type") == "create" && strings.Contains(r.URL.Path, "-uploads/")
		isNote := strings.HasSuffix(r.URL.Path, "_0")

		switch {
		case isRecord && isNote && u.fault == noteRefused:
			return http.StatusForbidden, "{}"
		case isRecord && !isNote && strings.Contains(body, failing.Hex()):
			awaitNext(r)
			return u.fault.ofRecord(), "{}"
		default:
			return 0, ""
		}
	})

	// The service may close the connection before it has read the body.
	got, err := s.DoWith(t.Context(), http.MethodPatch, s.API[0]+u.ID, PatchHeader(0), u.Body)
	if err == nil {
		require.GreaterOrEqual(t, got.Status, http.StatusBadRequest, u)
	}
	s.Offset(t, s.API[0], u.Upload) // waits for the end of the PATCH
}

// ofRecord returns what a gate.Fault does to the record of the piece.
func (f pieceFault) ofRecord() int {
	switch f {
	case recordLost:
		return gate.Lost
	case recordExists:
		return gate.Twice
	default:
		return http.StatusForbidden
	}
}

// checkOffset checks that the offset counts all pieces before the failure, and none behind it.
func (u failedUpload) checkOffset(t *testing.T) {
	start := u.failed * MaxPiece
	end := start + len(u.pieces()[u.failed])

	switch u.fault {
	case bodyBreaks:
		require.Less(t, u.offset, end, u)
	case recordLost, recordExists:
		require.Equal(t, end, u.offset, u)
	default:
		require.Equal(t, start, u.offset, u)
	}
}

// requireLaterPiecesGone checks that the pieces behind the failure were given up. Otherwise they would stay for a day.
func (s *faultyStore) requireLaterPiecesGone(t *testing.T, u failedUpload) {
	first := u.failed + 1
	if u.fault == noteRefused { // the next piece cannot be given up, but none after it may be stored
		first = min(first+1, piecesPerUpload)
	}
	for _, piece := range u.pieces()[first:] {
		s.RequireGone(t, piece)
	}
}

// requireUncertainPiecesStay checks the pieces that may have a record, and those that could not be given up. The log
// must name them.
func (s *faultyStore) requireUncertainPiecesStay(t *testing.T, u failedUpload) {
	var kept [][]byte
	switch u.fault {
	case recordRefused:
		kept = u.pieces()[u.failed : u.failed+1]
	case noteRefused:
		kept = u.pieces()[u.failed:min(u.failed+2, piecesPerUpload)]
	default:
	}

	for _, piece := range kept {
		require.NotEmpty(t, s.contentFiles(t, piece), u)
		AwaitLine(t, s.Cluster.API[0].LogFile(), "orphan="+hash.Of(piece).Hex())
	}
}

// uploadsStayInBudget sends many uploads of several pieces at once. Each may have three pieces in memory, but together
// they must fit into GOMEMLIMIT.
func uploadsStayInBudget(t *testing.T, s *Store) {
	const limitKiB = 256 << 10
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, fmt.Sprintf("GOMEMLIMIT=%dKiB", limitKiB)) })
	body := NewBody(piecesPerUpload * MaxPiece) // cannot be compressed, so its shards fill their buffers

	var uploads []Upload
	for range longOr(200, 20) {
		uploads = append(uploads, s.BeginUpload(t, body))
	}

	var clients errgroup.Group
	for _, u := range uploads {
		clients.Go(func() error {
			got, err := s.DoWith(t.Context(), http.MethodPatch, s.API[0]+u.ID, PatchHeader(0), body)
			if err == nil && got.Status != http.StatusNoContent {
				return fmt.Errorf("PATCH returns %d: %s", got.Status, got.Body)
			}
			return err
		})
	}
	require.NoError(t, clients.Wait())

	peak := PeakMemory(t, s.Cluster.API[0])
	t.Logf("%d uploads: a peak of %d MiB", len(uploads), peak>>10)
	require.Less(t, peak, limitKiB)
	s.RequireUploaded(t, uploads[0])
}
