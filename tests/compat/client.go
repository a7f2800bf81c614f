package compat

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
)

// request is a request to either API. Its path says to which.
type request struct {
	Line    string   `json:"request"` // such as "GET /bucket/key"
	Account string   `json:"account"`
	Header  []string `json:"header,omitempty"` // names and values in turn
}

// exchange is a request, and the response of a release.
type exchange struct {
	request
	Response facts `json:"response"`
}

// send signs a request, unless it is anonymous, and sends it to the first API service.
func (s store) send(r request, body []byte) suite.Answer {
	api := s.Cluster.API[0]
	method, path, _ := strings.Cut(r.Line, " ")
	url := api.URL() + path
	if !isNative(path) {
		url = strings.Replace(url, api.Address, api.S3, 1)
	}

	unsigned, err := http.NewRequest(method, url, nil)
	require.NoError(s.t, err)
	for field := range slices.Chunk(r.Header, 2) {
		unsigned.Header.Set(field[0], field[1])
	}
	unsigned.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")

	signed := signer.SignV4(*unsigned, r.Account, secret, "", "us-east-1")
	return s.SendWith(s.t, method, url, signed.Header, body)
}

func isNative(path string) bool {
	first := strings.Split(path, "/")[1]
	return slices.Contains([]string{"objects", "versions", "uploads"}, first)
}

// must sends a request of the owner, which has to succeed.
func (s store) must(line string, body []byte, header ...string) suite.Answer {
	got := s.send(request{Line: line, Account: owner, Header: header}, body)
	require.Less(s.t, got.Status, 300, "%s: %.500s", line, got.Body)
	return got
}

func (s store) putNative(name string, body []byte, header ...string) suite.Answer {
	header = append(header, "Digest", "SHA-256="+digest(body))
	return s.must("PUT /objects/"+name, body, header...)
}

func digest(body []byte) string {
	sum := sha256.Sum256(body)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// openUpload returns the path and the query of the only unfinished multipart upload.
func (s store) openUpload() string {
	list := xmlFacts(s.t, s.must("GET /plain?uploads", nil).Body)
	return "/plain/open?uploadId=" + list[".Upload.UploadId"]
}

// complete ends a multipart upload. parts is their list in XML.
func (s store) complete(upload, parts string) {
	got := s.must("POST "+upload, []byte("<CompleteMultipartUpload>"+parts+"</CompleteMultipartUpload>"))
	require.NotContains(s.t, string(got.Body), "<Error")
}

// awaitAccount waits until the store accepts the requests of an account.
func (s store) awaitAccount(key string) {
	suite.Eventually(s.t, suite.MaintenanceTimeout, func() error {
		got := s.send(request{Line: "GET /", Account: key}, nil)
		if got.Status != http.StatusOK {
			return fmt.Errorf("%d %s", got.Status, got.Body)
		}
		return nil
	})
}

// awaitHealthy waits until "admin status" says yes, and returns its output.
func (s store) awaitHealthy() (status []byte) {
	suite.Eventually(s.t, suite.MaintenanceTimeout, func() (err error) {
		status, err = s.tryAdmin("status")
		return err
	})
	return status
}

func (s store) admin(args ...string) {
	_, err := s.tryAdmin(args...)
	require.NoError(s.t, err)
}

// tryAdmin runs "admin --json" with the secret as its input. It returns the output even with an error.
func (s store) tryAdmin(args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := s.Cluster.Admin(s.t.Context(), append(args, "--json")...)
	cmd.Stdin = strings.NewReader(secret)
	cmd.Stderr = &stderr

	output, err := cmd.Output()
	if err != nil {
		return output, fmt.Errorf("admin %v: %w: %s%s", args, err, output, &stderr)
	}
	return output, nil
}
