package uploads

import (
	"net/http"

	"gostore/chapter10/apiservice/erasure"
	"gostore/common/budget"
	"gostore/common/httpd"
)

// requestMemory is how many bytes a request needs to receive a body. The buffers for whole pieces
// do not count: their number is fixed, and all requests share them.
const requestMemory = 384 << 10

// Cost returns what a request needs to store a body in pieces. length is -1 if it is unknown.
func Cost(length int64) budget.Cost {
	return budget.Cost{Bytes: requestMemory, Short: length >= 0 && length <= erasure.MaxSmall}
}

// withMemory lets a request wait until it has the memory for its body.
func withMemory(next httpd.Handler) httpd.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		release, err := budget.Take(r.Context(), Cost(r.ContentLength))
		if err != nil {
			return err
		}
		defer release()

		return next(w, r)
	}
}
