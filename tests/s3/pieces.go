package s3

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/common/requestid"
	"gostore/tests/encoding"
	"gostore/tests/suite"
	"gostore/tools/cluster"
)

// photoSize is more than a small object, and less than a piece.
const photoSize = 3 << 20

func pieceTests() []suite.Test {
	return []suite.Test{
		{Name: "S3RequestsPerPiece", Run: s3RequestsPerPiece, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3OnePieceNeedsNoRecords", Run: s3OnePieceNeedsNoRecords, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3PieceWithoutBuffer", Run: s3PieceWithoutBuffer, Needs: suite.OwnStore},
		{Name: "S3PieceKeepsEncoding", Run: s3PieceKeepsEncoding, Needs: suite.OwnStore | suite.Simulated},
		{Name: "S3RefusedPiece", Run: s3RefusedPiece, Needs: suite.OwnStore | suite.Simulated},
	}
}

// s3RequestsPerPiece counts the requests to data services for each way to send a piece.
func s3RequestsPerPiece(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	s.AwaitSix(t)

	uploadID, err := b.Clients[0].NewMultipartUpload(t.Context(), b.Name, "film", minio.PutObjectOptions{})
	require.NoError(t, err)
	part := "/film?partNumber=1&uploadId=" + uploadID

	puts := []struct {
		path     string
		size     int
		hasHash  bool
		requests int
	}{
		{"/smallest", 1<<20 + 1, false, suite.Shards},
		{"/largest", suite.MaxPiece, false, suite.Shards},
		{"/signed", photoSize, true, suite.Shards},
		{part, 5 << 20, false, suite.Shards},
		{part, 5 << 20, true, suite.Shards},
		{"/pack", 2*suite.MaxPiece + photoSize, false, (3 + 1) * suite.Shards}, // one lease for the version
	}

	var ids []string
	for _, put := range puts {
		body := suite.NewBody(put.size)
		announced := "UNSIGNED-PAYLOAD"
		if put.hasHash {
			announced = hash.Of(body).Hex()
		}

		got := owner.Want(t, "200", "PUT "+put.path, string(body), "X-Amz-Content-Sha256", announced)
		ids = append(ids, got.Header.Get(requestid.Header))

		if put.path != part {
			stored := s.Get(t, b.Name+put.path)
			require.Equal(t, hash.Of(body), hash.Of(stored.Body), put.path)
			require.Equal(t, "SHA-256="+hash.Of(body).String(), stored.Header.Get("Digest"), put.path)
		}
	}

	logs := finalDataLogs(t, s)
	for i, put := range puts {
		require.Equal(t, put.requests, strings.Count(logs, "request_id="+ids[i]), "%+v", put)
	}
}

// finalDataLogs stops the data services, so that their logs are complete, and returns the logs.
func finalDataLogs(t *testing.T, s *suite.Store) string {
	var logs []byte
	for _, p := range s.Cluster.Data {
		require.NoError(t, p.Stop())

		log, err := os.ReadFile(p.LogFile())
		require.NoError(t, err)
		logs = append(logs, log...)
	}
	return string(logs)
}

// s3OnePieceNeedsNoRecords checks that a photo without a hash takes as many requests to
// Elasticsearch as a small PUT.
func s3OnePieceNeedsNoRecords(t *testing.T, s *suite.Store) {
	s, set := s.Interfere(t)
	owner := NewBucket(t, s).Owner(t, 0)
	photo := string(suite.NewBody(photoSize))

	var reads, writes atomic.Int64
	set(func(r *http.Request, _ string) (int, string) {
		switch {
		case !isForClient(r):
		case r.Method == http.MethodGet:
			reads.Add(1)
		default:
			writes.Add(1)
		}
		return 0, ""
	})

	betweenChecks(t, s, func() error {
		began := time.Now()
		owner.Want(t, "200", "PUT /other", "body") // does the checks that are due

		reads.Store(0)
		writes.Store(0)
		owner.Want(t, "200", "PUT /"+suite.NewName(), photo)
		require.EqualValues(t, 1, writes.Load(), "only the version is written")

		var checks int64
		if !s.IsSimulated() { // on a slow machine, checks fall into every attempt
			checks = 2 * int64(time.Since(began)/time.Second)
		}
		if got := reads.Load(); got < 1 || got > 1+checks {
			return fmt.Errorf("a photo takes %d reads instead of 1, and up to %d checks", got, checks)
		}
		return nil
	})
}

// s3PieceWithoutBuffer lets a slow client hold the only buffer. Then a photo without a hash needs
// the spool, and one with a hash does not.
func s3PieceWithoutBuffer(t *testing.T, s *suite.Store) {
	spool := t.TempDir()
	s = s.Another(t, func(cfg *cluster.Config) { cfg.Env = append(cfg.Env, "SPOOL_DIR="+spool, "GOMEMLIMIT=128MiB") })
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	photos := map[string][]byte{}
	for _, key := range []string{"slow", "spooled", "signed"} {
		photos[key] = suite.NewBody(photoSize)
	}

	finishSlow := owner.begin(t, "PUT /slow", string(photos["slow"]))
	owner.Want(t, "200", "PUT /spooled", string(photos["spooled"]))

	require.NoError(t, os.Remove(spool))
	signed := photos["signed"]
	require.Contains(t, owner.wantUnavailable(t, string(signed)), "SPOOL_DIR")
	owner.Want(t, "200", "PUT /signed", string(signed), "X-Amz-Content-Sha256", hash.Of(signed).Hex())
	suite.RequireStatus(t, http.StatusOK, finishSlow())

	for key, photo := range photos {
		s.RequireObject(t, b.Name+"/"+key, photo)
	}
}

// s3PieceKeepsEncoding puts a piece that is stored in another encoding, with only half of its
// shards at home. The other homes accept ours at first, but must end up with the stored encoding.
func s3PieceKeepsEncoding(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	body := suite.NewText(photoSize)
	raw := encoding.Uncompressed(t, s, body)
	_, files, _ := s.PutShards(t, body)

	encoding.Write(t, files, raw, 0, 1, 2)
	for shard := 3; shard < suite.Shards; shard++ {
		require.NoError(t, os.Remove(files[shard]))
		s.PlantShard(t, s.OwnerOf(t, files[shard-3]), body, shard, raw[shard])
	}
	s.RequireLocated(t, body, suite.Shards) // until the data services have noticed the files

	NewBucket(t, s).Owner(t, 0).Want(t, "200", "PUT /text", string(body))

	for shard, file := range files {
		stored, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, hash.Of(raw[shard]).Hex(), hash.Of(stored).Hex(), "shard %d has a new encoding", shard)
	}
}

// s3RefusedPiece checks that a wrong body leaves no shard, and that a right one needs the write
// quorum. Too few data services are a reason to try again, also once they are known to be dead.
func s3RefusedPiece(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	owner := NewBucket(t, s).Owner(t, 0)
	photo := string(suite.NewBody(photoSize))
	before := s.ObjectFiles(t, s.Cluster.Data...)

	otherHash := hash.Of([]byte("other")).Hex()
	owner.Want(t, "400 XAmzContentSHA256Mismatch", "PUT /photo", photo, "X-Amz-Content-Sha256", otherHash)
	owner.Want(t, "400 BadDigest", "PUT /photo", photo, "Content-Md5", "AAAAAAAAAAAAAAAAAAAAAA==")
	require.Equal(t, before, s.ObjectFiles(t, s.Cluster.Data...))

	for _, p := range s.Cluster.Data[:3] {
		p.Kill()
	}
	suite.Eventually(t, time.Minute, func() error {
		message := owner.wantUnavailable(t, photo)
		if !strings.Contains(message, "3 data services are alive") {
			return fmt.Errorf("they are not known to be dead: %s", message)
		}
		return nil
	})
	owner.Want(t, "404 NoSuchKey", "GET /photo", "")
}

// wantUnavailable sends a PUT of /photo that must get a 503, and returns the message. It sends the
// body only if the store asks for it: otherwise a reset could overtake the response.
func (u User) wantUnavailable(t *testing.T, body string) string {
	t.Helper()
	transport := u.Store.HTTP.Transport.(*http.Transport).Clone()
	transport.ExpectContinueTimeout = time.Minute
	defer transport.CloseIdleConnections()

	request := u.request(t.Context(), http.MethodPut, "/photo", strings.NewReader(body), "Expect", "100-continue")
	response, err := transport.RoundTrip(request)
	require.NoError(t, err)
	defer response.Body.Close() // ignore the error: ReadAll reads the whole body

	message, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusServiceUnavailable, response.StatusCode, "%s", message)
	return string(message)
}
