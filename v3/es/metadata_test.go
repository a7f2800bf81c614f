package es

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/hash"
)

// FuzzDocument decodes arbitrary documents. If decodeVersion accepts one, its ID matches its name
// and version, and Blob returns either a valid hash or an error that names the document.
func FuzzDocument(f *testing.F) {
	emptyHash := hash.Of(nil).String()
	someHash := hash.Of([]byte("some")).String()
	seed := func(id, source string) { f.Add(id, []byte(source)) }

	seed("a_1", `{"name":"a","version":1,"size":4,"hash":"`+someHash+`","meta":{"A":"b"},"headers":{"Expires":"0"}}`)
	seed("a_1", `{"name":"a","version":1,"size":0,"hash":"`+emptyHash+`"}`)
	seed("a_1", `{"name":"a","version":1,"size":0,"hash":"`+someHash+`"}`)
	seed("a_1", `{"name":"a","version":1,"size":-1,"hash":"`+someHash+`"}`)
	seed("a_1", `{"name":"a","version":1,"size":4,"hash":"`+emptyHash+`"}`)
	seed("a_2", `{"name":"a","version":1,"size":4,"hash":"rubbish"}`)
	seed("7_1", `{"name":7,"version":"1","size":"23","hash":["a","b"]}`)
	seed("a_1", `{"name":"a","version":1e99}`)
	seed("_0", `null`)
	seed("a_-1", `{"name":"a","version":-1}`)
	seed("", ``)

	f.Fuzz(func(t *testing.T, id string, source []byte) {
		version, err := decodeVersion(id, source)
		if err != nil {
			require.Zero(t, version)
			return
		}
		require.Positive(t, version.Version)
		require.Equal(t, id, version.id())

		blobHash, err := version.BlobHash()
		if err != nil {
			require.Contains(t, err.Error(), "document")
			return
		}
		require.Equal(t, version.Hash, blobHash.String())

		if blobHash == hash.Of(nil) {
			require.Zero(t, version.Size)
		} else {
			require.Positive(t, version.Size)
		}
	})
}
