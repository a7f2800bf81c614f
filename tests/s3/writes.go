package s3

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"gostore/tests/suite"
)

// keyRequest is a request to one key.
type keyRequest struct {
	method string
	match  string // the ETag that a PUT replaces; "" if the object must not exist
	etag   string // of the body of a PUT
}

// conditionalWrites is the sequential specification of a key. Its state is the ETag of the object, or "" without an
// object. The output of a write is "yes" if it was accepted.
func conditionalWrites() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			w, result := input.(keyRequest), output.(string)
			if w.match == state {
				return result == "yes", w.etag
			}
			return result == "", state
		},
	}
}

// s3ConditionalWrites replaces one object from many clients, through both API services. Each PUT names the ETag that
// its client has read. If two of them could succeed with the same ETag, a Terraform lock could have two
// owners.
func s3ConditionalWrites(t *testing.T, s *suite.Store) {
	const clients, requests = 32, 10
	first, bucket := NewClient(t, s, 0)
	second, _ := NewClient(t, s, 1)
	histories := make([][]porcupine.Operation, clients)
	start := time.Now()
	var working errgroup.Group
	for c := range clients {
		working.Go(func() (err error) {
			seen := ""
			for i := 0; i < requests && err == nil; i++ {
				client := []*minio.Core{first, second}[(c+i)%2]
				body := fmt.Appendf(nil, "%d of %d", i, c)
				w := keyRequest{http.MethodPut, seen, fmt.Sprintf("%x", md5.Sum(body))}
				if i%2 == 1 {
					w = keyRequest{method: http.MethodGet}
				}
				op := porcupine.Operation{ClientId: c, Input: w, Call: time.Since(start).Nanoseconds()}
				op.Output, err = w.do(t, client, bucket, body)
				op.Return = time.Since(start).Nanoseconds()
				if w.method == http.MethodGet { // not in the history: checking so many concurrent reads would take hours
					seen = op.Output.(string)
					continue
				}
				histories[c] = append(histories[c], op)
			}
			return err
		})
	}
	require.NoError(t, working.Wait())
	history := slices.Concat(histories...)
	accepted := slices.IndexFunc(history, func(op porcupine.Operation) bool {
		return op.Input.(keyRequest).match != "" && op.Output == "yes"
	})
	require.GreaterOrEqual(t, accepted, 0, "no object was replaced")
	require.Equal(t, porcupine.Ok, porcupine.CheckOperationsTimeout(conditionalWrites(), history, time.Minute))
}

func (w keyRequest) do(t *testing.T, client *minio.Core, bucket string, body []byte) (string, error) {
	var err error
	result := "yes"
	if w.method == http.MethodGet {
		var info minio.ObjectInfo
		info, err = client.StatObject(t.Context(), bucket, "key", minio.StatObjectOptions{})
		result = info.ETag
	} else {
		options := minio.PutObjectOptions{DisableMultipart: true}
		if w.match == "" {
			options.SetMatchETagExcept("*")
		} else {
			options.SetMatchETag(w.match)
		}
		_, err = client.Client.PutObject(t.Context(), bucket, "key", bytes.NewReader(body), int64(len(body)), options)
	}
	switch minio.ToErrorResponse(err).Code {
	case "PreconditionFailed", "NoSuchKey":
		return "", nil
	}
	return result, err
}
