package journal

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/s3"
	"gostore/tests/suite"
)

// versionIDsAreNotReused loses a version, so that the next one gets its number. No request with the old ID may reach
// the new version. The IDs of all other versions must survive, however they were added.
func versionIDsAreNotReused(t *testing.T, s *suite.Store) {
	j := journaled{s.Maintained(t), t}
	b := s3.NewVersionedBucket(t, j.Store)
	u := b.Owner(t, 0)
	upload, parts := s3.BeginUpload(t, u, "/key", "in parts")
	kept := []string{
		s3.IDOf(u.Want(t, "200", "PUT /key", "")),
		s3.IDOf(u.Want(t, "200", "PUT /key", "small")),
		s3.IDOf(u.Want(t, "200", "PUT /key", "signed", "X-Amz-Content-Sha256", hash.Of([]byte("signed")).Hex())),
		s3.IDOf(u.Want(t, "200", "PUT /key", string(suite.NewBody(9<<20)))),
		s3.IDOf(u.Want(t, "200", "PUT /key", "",
			"X-Amz-Copy-Source", b.Name+"/key", "X-Amz-Metadata-Directive", "REPLACE")),
		s3.IDOf(u.Want(t, "200", "POST "+upload, parts)),
		s3.IDOf(u.Want(t, "204", "DELETE /key", "")),
	}
	j.sync()
	j.Cluster.Maintenance.Kill()
	lost := s3.IDOf(u.Want(t, "200", "PUT /key", "lost"))
	j.loseMetadata()
	j.recover()

	reused := s3.IDOf(u.Want(t, "200", "PUT /key", "other"))
	require.Equal(t, s3.NumberOf(lost), s3.NumberOf(reused))
	for _, id := range []string{lost, s3.NumberOf(lost)} {
		requireNoSuchVersion(t, b, id)
	}
	require.Equal(t, append(kept, reused), s3.ListVersions(t, b.Clients[1], b.Name))
	require.Equal(t, "other", string(u.Want(t, "200", "GET /key?versionId="+reused, "").Body))

	// Tags may outlive their version, because they can be in another shard of the index.
	u.Want(t, "200", "PUT /key?tagging", s3.OneTag)
	deletion := fmt.Sprintf(`{"delete":{"_id":"%s/key_%s"}}`+"\n", b.Name, s3.NumberOf(lost))
	require.NoError(t, j.Bulk(t.Context(), deletion))
	j.elastic("POST /@/_refresh", "")
	require.Equal(t, s3.NumberOf(lost), s3.NumberOf(s3.IDOf(u.Want(t, "200", "PUT /key", "untagged"))))
	require.NotContains(t, string(u.Want(t, "200", "GET /key?tagging", "").Body), "<Tag>")
}

// requireNoSuchVersion sends every kind of request that can name a version of the object "key".
func requireNoSuchVersion(t *testing.T, b *s3.Bucket, id string) {
	const refused = "404 NoSuchVersion"

	u := b.Owner(t, 0)
	path := "/key?versionId=" + id
	u.Want(t, refused, "GET "+path, "")
	u.Want(t, "404", "HEAD "+path, "")
	u.Want(t, refused, "GET "+path+"&attributes", "", "X-Amz-Object-Attributes", "ETag")
	u.Want(t, refused, "GET "+path+"&acl", "")
	u.Want(t, refused, "PUT "+path+"&acl", "", "X-Amz-Acl", "private")
	u.Want(t, refused, "GET "+path+"&tagging", "")
	u.Want(t, refused, "PUT "+path+"&tagging", s3.OneTag)
	u.Want(t, refused, "DELETE "+path+"&tagging", "")
	u.Want(t, refused, "PUT /copy", "", "X-Amz-Copy-Source", b.Name+path)
	u.Want(t, refused, "GET ?versions&key-marker=key&version-id-marker="+id, "")
	u.Want(t, refused, "DELETE "+path, "")
	u.Want(t, "200 NoSuchVersion", "POST ?delete",
		"<Delete><Object><Key>key</Key><VersionId>"+id+"</VersionId></Object></Delete>")
}
