package signature

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"
)

// TestWrongServerClock checks that a server with a wrong clock neither blames a client whose clock is right, nor
// accepts a URL that has expired by the store's time.
func TestWrongServerClock(t *testing.T) {
	const far = 40 * 24 * time.Hour
	secrets := func(string) (string, bool) { return "secret", true }

	request := httptest.NewRequest(http.MethodGet, "http://store/bucket/key", nil)
	presigned := signer.PreSignV4(*request.Clone(t.Context()), "key", "secret", "", "us-east-1", 3600)
	request.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	signed := signer.SignV4(*request, "key", "secret", "", "us-east-1")

	verify := func(r *http.Request, serverAhead, storeAhead time.Duration) error {
		_, err := VerifyWithOffset(r, secrets, time.Now().Add(serverAhead), serverAhead-storeAhead)
		return err
	}
	require.NoError(t, verify(signed, far, 0))
	require.NoError(t, verify(signed, -far, 0))
	require.NoError(t, verify(signed, 0, far))
	require.ErrorContains(t, verify(signed, far, -far), "check the client's clock")

	require.NoError(t, verify(presigned, far, 0))
	require.ErrorContains(t, verify(presigned, 0, far), "expired")
}
