package buckets

import (
	"fmt"
	"strings"

	"gostore/chapter12/es"
)

// The headers of a version that was uploaded in parts.
const (
	// PartSizesHeader has the sizes of the parts with repeat counts, such as 8388608x9999,17x1.
	PartSizesHeader = "X-Amz-Mp-Parts"
	// PartChecksumsHeader names the algorithm if the version's last piece has the parts' checksums.
	PartChecksumsHeader = "X-Amz-Mp-Checksums"
)

// PartSizes returns the sizes of a version's parts, or nil if it was not uploaded in parts.
func PartSizes(version es.Metadata) []int64 {
	var sizes []int64
	for run := range strings.SplitSeq(version.Headers[PartSizesHeader], ",") {
		var size int64
		var count uint16
		if _, err := fmt.Sscanf(run, "%dx%d", &size, &count); err != nil {
			return nil
		}

		for range count {
			sizes = append(sizes, size)
		}
	}
	return sizes
}
