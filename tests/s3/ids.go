package s3

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// idOf returns the version ID in a response.
func idOf(got suite.Answer) string { return got.Header.Get("X-Amz-Version-Id") }

// numberOf returns a version ID without the fingerprint that chapter 12 appends.
func numberOf(id string) string {
	number, _, _ := strings.Cut(id, "-")
	return number
}

func numbersOf(ids []string) (numbers []string) {
	for _, id := range ids {
		numbers = append(numbers, numberOf(id))
	}
	return numbers
}

// versionIDsAreNotReused loses a version, so that the next one gets its number. No request with the old ID may reach
// the new version. The IDs of all other versions must survive, however they were added.
func versionIDsAreNotReused(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := newVersionedBucket(t, j.Store)
	u := b.owner(t, 0)
	upload, parts := beginUpload(t, u, "/key", "in parts")
	kept := []string{
		idOf(u.want(t, "200", "PUT /key", "")),
		idOf(u.want(t, "200", "PUT /key", "small")),
		idOf(u.want(t, "200", "PUT /key", "signed", "X-Amz-Content-Sha256", hash.Of([]byte("signed")).Hex())),
		idOf(u.want(t, "200", "PUT /key", string(suite.NewBody(9<<20)))),
		idOf(u.want(t, "200", "PUT /key", "",
			"X-Amz-Copy-Source", b.name+"/key", "X-Amz-Metadata-Directive", "REPLACE")),
		idOf(u.want(t, "200", "POST "+upload, parts)),
		idOf(u.want(t, "204", "DELETE /key", "")),
	}
	j.sync()
	j.Cluster.Maintenance.Kill()
	lost := idOf(u.want(t, "200", "PUT /key", "lost"))
	j.loseMetadata()
	j.recover()

	reused := idOf(u.want(t, "200", "PUT /key", "other"))
	require.Equal(t, numberOf(lost), numberOf(reused))
	for _, id := range []string{lost, numberOf(lost)} {
		requireNoSuchVersion(t, b, id)
	}
	require.Equal(t, append(kept, reused), listVersions(t, b.clients[1], b.name))
	require.Equal(t, "other", string(u.want(t, "200", "GET /key?versionId="+reused, "").Body))

	// Tags may outlive their version, because they can be in another shard of the index.
	u.want(t, "200", "PUT /key?tagging", oneTag)
	deletion := fmt.Sprintf(`{"delete":{"_id":"%s/key_%s"}}`+"\n", b.name, numberOf(lost))
	require.NoError(t, j.Bulk(t.Context(), deletion))
	j.elastic("POST /@/_refresh", "")
	require.Equal(t, numberOf(lost), numberOf(idOf(u.want(t, "200", "PUT /key", "untagged"))))
	require.NotContains(t, string(u.want(t, "200", "GET /key?tagging", "").Body), "<Tag>")
}

// requireNoSuchVersion sends every kind of request that can name a version of the object "key".
func requireNoSuchVersion(t *testing.T, b *testBucket, id string) {
	const refused = "404 NoSuchVersion"

	u := b.owner(t, 0)
	path := "/key?versionId=" + id
	u.want(t, refused, "GET "+path, "")
	u.want(t, "404", "HEAD "+path, "")
	u.want(t, refused, "GET "+path+"&attributes", "", "X-Amz-Object-Attributes", "ETag")
	u.want(t, refused, "GET "+path+"&acl", "")
	u.want(t, refused, "PUT "+path+"&acl", "", "X-Amz-Acl", "private")
	u.want(t, refused, "GET "+path+"&tagging", "")
	u.want(t, refused, "PUT "+path+"&tagging", oneTag)
	u.want(t, refused, "DELETE "+path+"&tagging", "")
	u.want(t, refused, "PUT /copy", "", "X-Amz-Copy-Source", b.name+path)
	u.want(t, refused, "GET ?versions&key-marker=key&version-id-marker="+id, "")
	u.want(t, refused, "DELETE "+path, "")
	u.want(t, "200 NoSuchVersion", "POST ?delete",
		"<Delete><Object><Key>key</Key><VersionId>"+id+"</VersionId></Object></Delete>")
}
