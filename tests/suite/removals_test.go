package suite

import (
	"net/http"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// TestKeeping checks that the model excuses only what maintenance may do. Each history starts with three PUTs.
func TestKeeping(t *testing.T) {
	type history = []porcupine.Operation
	op := func(method string, asked, got int64) porcupine.Operation {
		return porcupine.Operation{Input: Request{Method: method, Version: asked}, Output: result{got > 0, got, hash.Of(nil)}}
	}
	const put, get, del = http.MethodPut, http.MethodGet, http.MethodDelete
	for what, test := range map[string]struct {
		then history
		can  bool
	}{
		"an old version vanishes":       {history{op(get, 1, 1), op(get, 1, 0)}, true},
		"it comes back":                 {history{op(get, 1, 0), op(get, 1, 1)}, false},
		"it vanishes after newer ones":  {history{op(del, 3, 3), op(del, 2, 2), op(get, 0, 1), op(get, 0, 0)}, true},
		"a kept version vanishes":       {history{op(get, 2, 0)}, false},
		"deleted versions count":        {history{op(del, 3, 3), op(put, 0, 4), op(get, 2, 0)}, false},
		"a deleted version is read":     {history{op(del, 3, 3), op(get, 0, 3)}, false},
		"it hides the others":           {history{op(del, 3, 3), op(get, 0, 0)}, false},
		"its number is used again":      {history{op(del, 3, 3), op(put, 0, 3)}, false},
		"a marker is added and deleted": {history{op(del, 0, 4), op(get, 0, 0), op(del, 4, 4), op(get, 0, 3)}, true},
		"a marker is ignored":           {history{op(del, 0, 4), op(get, 0, 3)}, false},
		"a DELETE misses the object":    {history{op(del, 0, 0)}, false},
	} {
		all := append(history{op(put, 0, 1), op(put, 0, 2), op(put, 0, 3)}, test.then...)
		for i := range all {
			all[i].Call, all[i].Return = int64(2*i), int64(2*i+1)
		}
		require.Equal(t, test.can, porcupine.CheckOperations(keeping(2), all), what)
	}
}
