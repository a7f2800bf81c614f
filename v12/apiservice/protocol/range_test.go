package protocol

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/httpd"
)

// TestPartOf checks the boundaries of ranges in an object of 100 bytes, and that only a valid range can get a 416.
func TestPartOf(t *testing.T) {
	const etag = `"ours"`
	whole, outside := part{0, 100, false}, part{}
	for _, test := range []struct {
		asked, ifRange string
		want           part
	}{
		{"", "", whole}, {"", etag, whole},
		{"bytes=0-99", "", part{0, 100, true}}, {"bytes=0-", "", part{0, 100, true}}, {"bytes=0-98", "", part{0, 99, true}},
		{"bytes=99-", "", part{99, 100, true}}, {"bytes=99-99", "", part{99, 100, true}}, {"bytes=5-100", "", part{5, 100, true}},
		{"bytes=5-9223372036854775807", "", part{5, 100, true}}, {"bytes=-99999999999999999999", "", part{0, 100, true}},
		{"bytes=-99", "", part{1, 100, true}}, {"bytes=-100", "", part{0, 100, true}}, {"bytes=-101", "", part{0, 100, true}},
		{"bytes=100-", "", outside}, {"bytes=100-100", "", outside}, {"bytes=200-300", "", outside}, {"bytes=-0", "", outside},
		{"bytes=5", "", whole}, {"bytes=x-5", "", whole}, {"bytes=5-x", "", whole}, {"bytes=-x", "", whole}, {"0-5", "", whole},
		{"bytes=1-2-3", "", whole}, {"bytes=--5", "", whole}, {"bytes=5-4", "", whole}, {"bytes=0-,5-", "", whole},
		{"bytes=200-150", "", whole}, {"bytes=200-x", "", whole}, {"bytes=200-300,0-5", "", whole},
		{"bytes=5-9", etag, part{5, 10, true}}, {"bytes=200-", etag, outside},
		{"bytes=5-9", `"another"`, whole}, {"bytes=200-", `"another"`, whole},
	} {
		header := http.Header{}
		for name, value := range map[string]string{"Range": test.asked, "If-Range": test.ifRange} {
			if value != "" {
				header.Set(name, value)
			}
		}
		got, err := partOf(header, etag, 100)
		if test.want == outside {
			require.Equal(t, http.StatusRequestedRangeNotSatisfiable, httpd.AsError(err).Status, "%v gets no 416 for 100 bytes", header)
			continue
		}
		require.NoError(t, err, "%v is an error for 100 bytes", header)
		require.Equal(t, test.want, got, "%v selects %+v of 100 bytes instead of %+v", header, got, test.want)
	}
}
