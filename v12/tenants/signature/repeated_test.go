package signature

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Without a secret, a client must not make us copy a long header once for each time that it names it.
func TestSignedHeaderIsRepeated(t *testing.T) {
	now := time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)

	for _, names := range []string{"long;long", "long;other;LONG"} {
		r := newRequest(t, http.MethodGet, "")
		r.Header.Set("X-Amz-Date", now.Format(timeFormat))
		r.Header.Set("Authorization", algorithm+" Credential=alice/20261224/us-east-1/s3/aws4_request, "+
			"Signature=0, SignedHeaders=host;x-amz-date;"+names)

		_, err := Verify(r, secrets, now)
		require.Equal(t, "SignatureDoesNotMatch", code(err))
		require.ErrorContains(t, err, "signed twice")
	}
}
