// Package objects serves objects over HTTP. Each object is a file.
//
//	PUT      /objects/NAME   stores the body as NAME, replacing an earlier object
//	GET/HEAD /objects/NAME   returns the object
package objects

import (
	"errors"
	"io/fs"
	"net/http"
	"strconv"
	"time"

	"gostore/common/files"
	"gostore/common/hash"
	"gostore/common/httpd"
	"gostore/common/names"
)

// peerTimeout is how long an API service may pause while it sends or receives a body. The API
// service waits minutes for its own client, and then ends this request itself. So this timeout
// matters only if the machine of the API service is down.
const peerTimeout = 30 * time.Minute

// Handler serves /objects/NAME from the files in dir.
func Handler(dir *files.Dir) http.Handler {
	return httpd.Methods{
		http.MethodPut: func(w http.ResponseWriter, r *http.Request) error { return put(dir, w, r) },
		http.MethodGet: func(w http.ResponseWriter, r *http.Request) error { return get(dir, w, r) },
	}
}

// put streams the body to disk and returns when it is durable. If two PUTs of one name run at the
// same time, the one that ends last wins.
//
// If there is no space, put responds with 507 before it accepts a byte of the body.
func put(dir *files.Dir, w http.ResponseWriter, r *http.Request) error {
	fileName, err := fileOf(r)
	if err != nil {
		return err
	}

	body := httpd.NewBodyWithin(w, r, peerTimeout)
	return dir.Save(fileName, body, r.ContentLength)
}

// get handles GET and HEAD. The error is a 404 if there is no such object.
func get(dir *files.Dir, w http.ResponseWriter, r *http.Request) error {
	fileName, err := fileOf(r)
	if err != nil {
		return err
	}

	file, size, err := dir.Open(fileName)
	if errors.Is(err, fs.ErrNotExist) {
		return httpd.Errorf(http.StatusNotFound, "there is no such object")
	}
	if err != nil {
		return err
	}
	defer file.Close() // opened for reading

	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	if r.Method == http.MethodHead {
		return nil
	}

	return httpd.SendWithin(w, file, size, peerTimeout)
}

// fileOf returns the file name of the object in a request's path.
func fileOf(r *http.Request) (string, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", err
	}
	if _, err := hash.ParseHex(name); err != nil {
		return "", err
	}
	return name, nil
}
