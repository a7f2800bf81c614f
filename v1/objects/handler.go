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

	"gostore/common/files"
	"gostore/common/httpd"
	"gostore/common/names"
)

// Handler serves /objects/NAME from the files in dir.
func Handler(dir *files.Dir) http.Handler {
	return httpd.Methods{
		http.MethodPut: func(w http.ResponseWriter, r *http.Request) error { return put(dir, w, r) },
		http.MethodGet: func(w http.ResponseWriter, r *http.Request) error { return get(dir, w, r) },
	}
}

// put streams the body to disk and returns when it is durable. If two PUTs of one name run at the
// same time, the one that ends last wins.
func put(dir *files.Dir, w http.ResponseWriter, r *http.Request) error {
	fileName, err := fileOf(r)
	if err != nil {
		return err
	}
	if err := httpd.NoPartialPut(r); err != nil {
		return err
	}

	body := httpd.NewBody(w, r)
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

	return httpd.Send(w, file, size)
}

// fileOf returns the file name of the object in a request's path.
func fileOf(r *http.Request) (string, error) {
	name, err := names.FromPath(r.URL.EscapedPath())
	if err != nil {
		return "", err
	}
	return names.File(name)
}
