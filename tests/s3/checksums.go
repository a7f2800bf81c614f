package s3

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash"
	"hash/crc32"
	"testing"

	"gostore/tests/suite"
)

// s3UnannouncedChecksum completes uploads with a checksum whose algorithm they have not announced. A wrong one must add
// no version, and a right one of either type must be accepted, whether or not the parts came with such checksums.
func s3UnannouncedChecksum(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	parts := []string{string(suite.NewBody(5 << 20)), "end"}
	encode := func(sum string) string { return base64.StdEncoding.EncodeToString([]byte(sum)) }

	for header, hasher := range map[string]hash.Hash{
		"X-Amz-Checksum-Crc32": crc32.NewIEEE(), "X-Amz-Checksum-Sha256": sha256.New(),
	} {
		sum := func(text string) string {
			hasher.Reset()
			hasher.Write([]byte(text))
			return string(hasher.Sum(nil))
		}
		full, composite := encode(sum(parts[0]+parts[1])), encode(sum(sum(parts[0])+sum(parts[1])))

		for i, test := range []struct {
			partsHaveIt bool
			right       string
		}{{false, full}, {false, composite + "-2"}, {true, full}, {true, composite}} {
			key := fmt.Sprint(header, i)
			upload, list := BeginUpload(t, u, "/"+key, parts...)
			for number, part := range parts {
				if test.partsHaveIt {
					u.Want(t, "200", fmt.Sprint("PUT ", upload, "&partNumber=", number+1), part, header, encode(sum(part)))
				}
			}

			for _, wrong := range []string{encode(sum("other")), encode(sum("other")) + "-2"} {
				u.Want(t, "400 BadDigest", "POST "+upload, list, header, wrong)
			}
			b.RequireBody(t, key, "")
			u.Want(t, "200", "POST "+upload, list, header, test.right)
			u.Want(t, "200", "POST "+upload, list, header, test.right)
		}
	}

	upload, list := BeginUpload(t, u, "/empty", "")
	u.Want(t, "400 BadDigest", "POST "+upload, list, "X-Amz-Checksum-Crc32", "AAAAAQ==")
	u.Want(t, "200", "POST "+upload, list, "X-Amz-Checksum-Crc32", "AAAAAA==")
	u.Want(t, "400 BadDigest", "POST "+upload, list, "X-Amz-Checksum-Crc64nvme", "AAAAAAAAAAE=")
}
