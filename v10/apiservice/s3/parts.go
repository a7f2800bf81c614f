package s3

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"gostore/chapter10/es"
)

// formatSizes writes the sizes of parts with repeat counts, because nearly all are equal: 8388608x9999,17x1.
func formatSizes(sizes []int64) string {
	var runs []string
	for first := 0; first < len(sizes); {
		end := first
		for end < len(sizes) && sizes[end] == sizes[first] {
			end++
		}
		runs = append(runs, fmt.Sprintf("%dx%d", sizes[first], end-first))
		first = end
	}
	return strings.Join(runs, ",")
}

// partNumber returns the parameter partNumber.
func (r *request) partNumber() (int, error) {
	number, err := strconv.Atoi(r.query.Get("partNumber"))
	if err != nil || number < 1 || number > maxParts {
		return 0, refuse("InvalidArgument", "partNumber must be a number from 1 to %d", maxParts)
	}
	return number, nil
}

// selectPart sets the header Range to the range of a part. An object that was not uploaded in parts has one part.
func (r *request) selectPart(w http.ResponseWriter, m es.Metadata, number int) error {
	if r.Header.Get("Range") != "" {
		return refuse("InvalidRequest", "a request can have a range or a partNumber, not both")
	}
	from, size, count := int64(0), m.Size, 1
	if runs := m.Headers[partsHeader]; runs != "" {
		from, size, count = partOf(runs, number)
		w.Header().Set("X-Amz-Mp-Parts-Count", strconv.Itoa(count))
	}
	if number > count {
		return refuse("InvalidPartNumber", "the object has %d parts", count)
	}
	if size > 0 {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", from, from+size-1))
	}
	return nil
}

// partOf returns the offset and size of a part, and the number of parts.
func partOf(runs string, number int) (from, size int64, count int) {
	for run := range strings.SplitSeq(runs, ",") {
		var each int64
		var n int
		if _, err := fmt.Sscanf(run, "%dx%d", &each, &n); err != nil {
			return 0, 0, 0
		}
		if before := min(n, max(number-1-count, 0)); number > count {
			from, size = from+int64(before)*each, each
		}
		count += n
	}
	return from, size, count
}
