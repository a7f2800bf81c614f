package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/encoding"
	"gostore/tests/s3"
	"gostore/tests/suite"
)

// repairAnyCut loses all shards of objects that were stored in every way, in a bucket with COMPLIANCE and a full quota.
// Their files must bring back exactly those shards, without a new version.
func repairAnyCut(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)
	removeAll(t, s.ObjectFiles(t, s.Cluster.Data...)) // AwaitSix has stored them

	b := newVersionedBucket(t, s)
	b.setDefault(compliance, 30)

	bodies := b.storeInEveryWay()
	s3.SetQuota(t, s, b.name, 1)
	versions := s.StoredVersions(t)

	shards := s.ObjectFiles(t, s.Cluster.Data...)
	removeAll(t, shards)

	for name, body := range bodies {
		args := repairArgs(t, name, body)
		run(t, s, yes("blobs repaired: +[1-9]"), args...)
		s.RequireObject(t, name, body)
		run(t, s, yes("blobs repaired: +0\nshards written: +0"), args...)
	}

	require.ElementsMatch(t, shards, s.ObjectFiles(t, s.Cluster.Data...))
	require.Equal(t, versions, s.StoredVersions(t))
	require.Equal(t, "COMPLIANCE 30", b.lockOf("/parts"))
	b.Want(t, "206", "GET /copy?partNumber=2", "", "X-Amz-Checksum-Mode", "ENABLED")
}

// storeInEveryWay returns the bodies of new objects, by name. Each has one version, and a blob of its own.
func (b bucket) storeInEveryWay() map[string][]byte {
	const minPart = 5 << 20
	bodies := map[string][]byte{}
	newBody := func(key string, size int) string {
		body := newSparseBody(size)
		bodies[b.name+"/"+key] = body
		return string(body)
	}

	b.put("empty", newBody("empty", 0))
	b.put("tiny", newBody("tiny", 10))
	b.put("small", newBody("small", suite.Wide))
	b.put("pieces", newBody("pieces", suite.MaxPiece+1))

	signed := newBody("signed", suite.MaxPiece+1)
	b.put("signed", signed, "X-Amz-Content-Sha256", hash.Of([]byte(signed)).Hex())

	// The second and the third part are the same blob.
	parts := newBody("parts", 3*minPart+7+100)
	upload, complete := s3.BeginUpload(b.t, b.User, "/parts",
		parts[:minPart+7], parts[minPart+7:2*minPart+7], parts[2*minPart+7:3*minPart+7], parts[3*minPart+7:])
	b.Want(b.t, "200", "POST "+upload, complete)

	// Only the copy is repaired. Its last blob has the checksums of the parts.
	copied := newBody("copy", minPart+200)
	b.putWithChecksums("/source", copied[:minPart], copied[minPart:])
	b.Want(b.t, "200", "PUT /copy", "", "X-Amz-Copy-Source", b.name+"/source")

	tus := uploadInTwoPieces(b.t, b.Store)
	bodies[tus.Name] = tus.Body

	return bodies
}

// firstPiece is where uploadInTwoPieces cuts its object.
const firstPiece = 7<<20 + 1

// uploadInTwoPieces stores an object of 9 MiB through tus.
func uploadInTwoPieces(t *testing.T, s *suite.Store) suite.Upload {
	upload := s.BeginUpload(t, newSparseBody(9<<20))
	s.RequirePatch(t, s.API[0], upload, 0, firstPiece)
	s.RequirePatch(t, s.API[0], upload, firstPiece, len(upload.Body))
	return upload
}

// newSparseBody returns some random bytes and then zeros, which take little space.
func newSparseBody(size int) []byte {
	body := make([]byte, size)
	copy(body, suite.NewBody(1000))
	return body
}

// putWithChecksums uploads an object in parts, with an algorithm that the client has chosen.
func (b bucket) putWithChecksums(path string, parts ...string) {
	begun := b.Want(b.t, "200", "POST "+path+"?uploads", "", "X-Amz-Checksum-Algorithm", "CRC32C")
	upload := path + "?uploadId=" + s3.Field(begun, "UploadId")

	var list strings.Builder
	for i, part := range parts {
		header := b.Want(b.t, "200", fmt.Sprintf("PUT %s&partNumber=%d", upload, i+1), part).Header
		fmt.Fprintf(&list, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag><ChecksumCRC32C>%s</ChecksumCRC32C></Part>",
			i+1, header.Get("ETag"), header.Get("X-Amz-Checksum-Crc32c"))
	}
	b.Want(b.t, "200", "POST "+upload, "<CompleteMultipartUpload>"+list.String()+"</CompleteMultipartUpload>")
}

// repairArgs returns the command that repairs version 1 of an object from a new file.
func repairArgs(t *testing.T, name string, content []byte) []string {
	file := filepath.Join(t.TempDir(), "original")
	require.NoError(t, os.WriteFile(file, content, 0o600))
	return []string{"repair", name, "1", file}
}

// repairRefuses makes the mistakes of a bad day. None may write a shard, not even of a piece that is right.
func repairRefuses(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	upload := uploadInTwoPieces(t, s)
	name, body := upload.Name, upload.Body

	removeAll(t, s.ObjectFiles(t, s.Cluster.Data...))
	refuse := func(reason string, args []string) {
		t.Helper()
		run(t, s, no(reason), args...)
		require.Empty(t, s.ObjectFiles(t, s.Cluster.Data...))
	}

	wrong := bytes.Clone(body)
	wrong[len(wrong)-1]++
	refuse(fmt.Sprint("nothing was changed: the file differs.* from offset ", firstPiece), repairArgs(t, name, wrong))
	refuse("9437183 bytes instead of 9437184", repairArgs(t, name, body[1:]))
	refuse("9437185 bytes instead of 9437184", repairArgs(t, name, slices.Concat(body, []byte{0})))
	refuse("has no version 1.*at-risk", repairArgs(t, "mistyped", body))
	refuse("not a regular file", []string{"repair", name, "1", t.TempDir()})

	s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], name), nil)
	ofMarker := repairArgs(t, name, nil)
	ofMarker[2] = "2"
	refuse("deletes the object", ofMarker)

	const listless = `{"index":{"_id":"listless_1"}}` + "\n" +
		`{"name":"listless","version":1,"size":%d,"hash":%q,"pieces":2}` + "\n"
	require.NoError(t, s.Bulk(t.Context(), fmt.Sprintf(listless, len(body), hash.Of(body))))
	refuse("no valid list of pieces.*upload the file as a new version", repairArgs(t, "listless", body))

	s.Send(t, http.MethodDelete, suite.ObjectURL(s.API[0], name)+"?version=1", nil)
	refuse("has been removed: upload the file as a new version", repairArgs(t, name, body))
	s.RequireNoTemp(t)
}

// repairEndsLoss loses objects to missing shards, corrupt ones, and those of another encoding. After the command the
// store must become healthy by itself, and keep the shards although a removed version has given up the same blob.
func repairEndsLoss(t *testing.T, s *suite.Store) {
	s = s.Collected(t)
	damages := map[string]func(body []byte, files [suite.Shards]string){
		"missing": func(_ []byte, files [suite.Shards]string) { removeAll(t, files[:3]) },
		"corrupt": func(_ []byte, files [suite.Shards]string) {
			for _, file := range files[1:4] {
				require.NoError(t, suite.Flip(file, 100))
			}
		},
		"mixed": func(body []byte, files [suite.Shards]string) {
			encoding.Write(t, files, encoding.Uncompressed(t, s, body), 0, 2, 4)
		},
		"leftover": func(body []byte, files [suite.Shards]string) {
			removeAll(t, files[:])
			raw := encoding.Uncompressed(t, s, body)
			for shard := range 3 { // away from their homes
				s.PlantShard(t, s.OwnerOf(t, files[shard+1]), body, shard, raw[shard])
			}
		},
	}

	bodies := map[string][]byte{}
	for name, damage := range damages {
		body := suite.NewText(suite.Stripe + 1000)
		bodies[name] = body
		s.PutSix(t, name, body)
		s.PutAndRemove(t, body)
		damage(body, s.ShardFiles(body))
	}
	run(t, s, yes(""), "scan")
	await(t, s, no(`(?s)gostore-admin repair.*(\nlost +1 +"\w+"){4}`), "at-risk")

	for name, body := range bodies {
		out, err := s.Cluster.Admin(t.Context(), append(repairArgs(t, name, body), "--json")...).Output()
		require.NoError(t, err, "%s: %s", name, out)

		var got struct{ Repaired, Shards int }
		require.NoError(t, json.Unmarshal(out, &got))
		require.Equal(t, 1, got.Repaired, name)
		require.GreaterOrEqual(t, got.Shards, 3, name)
	}
	await(t, s, yes("^healthy"), "status")

	s.AwaitPasses(t, 3)
	s.RequireNoUnexpected(t)
	for _, p := range s.Cluster.Data[:2] {
		require.NoError(t, p.Stop())
	}
	for name, body := range bodies {
		s.RequireObject(t, name, body)
	}
}

func removeAll(t *testing.T, files []string) {
	for _, file := range files {
		require.NoError(t, os.Remove(file))
	}
}

// repairWithFourDisks runs the command while two disks are down. It must need no more of them than a PUT, and
// write only the piece that is lost.
func repairWithFourDisks(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	s.AwaitSix(t)
	upload := uploadInTwoPieces(t, s)

	files := s.ShardFiles(upload.Body[firstPiece:])
	removeAll(t, files[:])
	for _, p := range s.Cluster.Data[:2] {
		require.NoError(t, p.Stop())
	}

	args := repairArgs(t, upload.Name, upload.Body)
	run(t, s, yes("blobs intact: +1\nblobs repaired: +1\nshards written: +6"), args...)
	s.RequireObject(t, upload.Name, upload.Body)

	require.NoError(t, s.Cluster.Data[2].Stop())
	run(t, s, no("needs 4 data services"), args...)
}

// repairOnFullDisks repairs an object on disks that are full for clients.
func repairOnFullDisks(t *testing.T, s *suite.Store) {
	s = s.WithReserve(t)
	require.NoError(t, s.Cluster.Maintenance.Stop())
	body := suite.NewBody(1 << 20)
	name, files, _ := s.PutShards(t, body)

	removeAll(t, files[:])
	suite.LeaveFree(t, suite.Reserve*3/4, s.Cluster.Data...)
	suite.RequireStatus(t, http.StatusInsufficientStorage, s.PutRefused(t, "another", suite.NewBody(1<<20)))

	run(t, s, yes("shards written: +6"), repairArgs(t, name, body)...)
	s.RequireObject(t, name, body)
}
