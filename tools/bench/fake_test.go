package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"gostore/common/hash"
)

// fakeS3 implements PutObject and GetObject. It checks announced digests.
type fakeS3 struct {
	*httptest.Server

	mu       sync.Mutex
	objects  map[string][]byte // by path
	unsigned int               // PUTs of objects without an announced digest
	puts     int
	broken   bool // answer GETs with wrong bytes
}

func newFakeS3(t *testing.T) *fakeS3 {
	f := &fakeS3{objects: map[string][]byte{}}
	f.Server = httptest.NewServer(http.HandlerFunc(f.answer))
	t.Cleanup(f.Close)
	return f
}

func (f *fakeS3) answer(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(err) // net/http logs it
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case r.Method == http.MethodGet:
		f.get(w, r.URL.Path)
	case f.acceptable(r, body):
		f.objects[r.URL.Path] = body
	default:
		w.WriteHeader(http.StatusBadRequest)
	}
}

func (f *fakeS3) acceptable(r *http.Request, body []byte) bool {
	f.puts++
	announced := r.Header.Get("X-Amz-Content-Sha256")
	if announced == "UNSIGNED-PAYLOAD" {
		f.unsigned++
		return true
	}
	return announced == hash.Of(body).Hex()
}

func (f *fakeS3) get(w http.ResponseWriter, path string) {
	content := f.objects[path]
	if f.broken {
		content = make([]byte, len(content))
	}
	w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
	w.Header().Set("ETag", `"0"`)
	_, _ = w.Write(content) // the client notices
}
