// Package rs encodes a blob as six shards, and reconstructs the blob from any four of them. It
// works in memory only, starts no goroutines, and knows nothing about services.
//
// # Stripes, blocks, shards
//
// A blob is cut into stripes of 512 KiB. If compression to a zstd frame (RFC 8878) saves more than
// an eighth of a stripe, the stripe is stored compressed, otherwise raw. It is then cut into four
// consecutive data blocks, from which two parity blocks are computed. Shard i consists of block i
// of every stripe: shards 0 to 3 contain data, 4 and 5 parity.
//
//	blob     | stripe 0                              | stripe 1 …
//	         | block 0 | block 1 | block 2 | block 3 |
//	shard 0    block 0                                 block 0 …
//	   …
//	shard 3                                  block 3   block 3 …
//	shard 4    parity of blocks 0 to 3                 parity …
//	shard 5    parity of blocks 0 to 3                 parity …
//
// Each block is a quarter of the encoded stripe, rounded up, and zeros pad the data. Blocks of a
// raw stripe have 128 KiB, except in the last stripe, which can be shorter. To save requests, a
// block has at least 4 KiB, or the whole stripe if that is shorter. So a short stripe fills only
// the first data blocks, and the others are zeros. An empty blob has no stripes. Shards that are
// all zeros because the blob is so short are not stored; see IsPadding.
//
// # The shard file, version 4
//
// Numbers are unsigned and big-endian.
//
//	offset  bytes
//	     0      4  "gors"
//	     4      1  version: 4
//	     5      1  shard: 0 to 5
//	     6      1  data shards: 4
//	     7      1  parity shards: 2
//	     8      4  block size: 131072
//	    12      8  blob size in bytes, below 2^63
//	    20     32  SHA-256 of the blob
//	    52      4  checksum: CRC-32C of bytes 0 to 51
//	    56         for each stripe: the block and its 4-byte checksum
//	               the table, for each stripe:
//	            4  length of the encoded stripe; the highest bit is 1 if it is raw
//	            8  strong checksum: XXH3 of the encoded stripe, without padding, 64 bits
//	            4  checksum of the table
//
// A header with other constants belongs to another version and is rejected. A reader needs the
// table to find a stripe. The table is at the end of the file, because the lengths are only known
// after the whole blob has been encoded. The size of the table follows from the blob's size.
//
// Different zstd encoders compress the same stripe to different bytes. A reader that mixed valid
// blocks of two encodings would decode garbage. So readers use only shards with equal tables, and
// the strong checksum proves that a stripe belongs to that encoding.
//
// The checksum of a block is a CRC-32C. Its start value, the first argument of crc32.Update and of
// zlib's crc32, is not 0 but (checksum of the header + number of the stripe) mod 2^32. So a block
// is valid in one place only. The checksum of the table is computed as if the table were one more
// block after the last.
//
// The seed of the XXH3 is the first 8 bytes of the SHA-256, as a number, XOR the number of the
// stripe.
//
// Byte k of the parity blocks is computed from byte k of the data blocks, in the field GF(2^8) with
// the polynomial 0x11d. That is the default of klauspost/reedsolomon and of its model, Backblaze's
// library:
//
//	parity 0 = 1b·d0 + 1c·d1 + 12·d2 + 14·d3
//	parity 1 = 1c·d0 + 1b·d1 + 14·d2 + 12·d3
//
// # Why two checksums
//
// Reed-Solomon can repair blocks only if it knows which ones are wrong. The checksums tell it.
// CRC-32C is in the standard library, has its own CPU instruction, and takes a tenth of the time of
// SHA-256. It always detects up to 3 flipped bits, damage within 32 bits, and a block of another
// stripe or shard. It misses one in 2^32 of all other errors. The strong checksum of the stripe,
// which every GET verifies, misses one in 2^64 of those. Neither protects against somebody who
// writes four shard files with valid checksums. The SHA-256 does. PUTs, repairs, and GETs of blobs
// up to 12 KiB verify it, and the client gets it too. MinIO puts 32 bytes of HighwayHash before
// each block. Ceph's BlueStore keeps 4 bytes of CRC-32C for each 4 KiB in its metadata.
package rs
