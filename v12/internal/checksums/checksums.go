// Package checksums has the algorithms of the checksums that S3 clients may send.
package checksums

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"hash/crc32"

	"github.com/cespare/xxhash/v2"
	"github.com/minio/crc64nvme"
	"github.com/zeebo/xxh3"
)

// Algorithms starts checksums, by the last part of their header's name.
//
//nolint:gochecknoglobals // never changes
var Algorithms = map[string]func() hash.Hash{
	"Crc32":     func() hash.Hash { return crc32.NewIEEE() },
	"Crc32c":    func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
	"Crc64nvme": func() hash.Hash { return crc64nvme.New() },
	"Md5":       md5.New,
	"Sha1":      sha1.New,
	"Sha256":    sha256.New,
	"Sha512":    sha512.New,
	"Xxhash64":  func() hash.Hash { return xxhash.New() },
	"Xxhash3":   func() hash.Hash { return xxh3.New() },
	"Xxhash128": func() hash.Hash { return xxh3.New128() },
}
