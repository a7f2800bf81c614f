package s3

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gostore/common/hash"
	"gostore/tests/suite"
)

// silence is an empty reader that takes its time.
type silence time.Duration

func (s silence) Read([]byte) (int, error) {
	time.Sleep(time.Duration(s)) // the speed of the client
	return 0, io.EOF
}

// s3BodyPauses pauses for 45 s in the middle of each kind of body. Neither the API service nor a data service may
// give up.
func s3BodyPauses(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	upload, _ := BeginUpload(t, owner, "/parts", "part")
	large := string(suite.NewBody(3 << 20))

	var sending sync.WaitGroup
	send := func(want, request, body string, header ...string) {
		r := owner.pausingRequest(t, request, body, header...)
		sending.Go(func() { assert.Equal(t, want, outcome(answerTo(s, r)), request) })
	}

	send("200", "PUT /small", "body")
	send("200", "PUT /unsigned", large)
	send("200", "PUT /signed", large, "X-Amz-Content-Sha256", hash.Of([]byte(large)).Hex())
	send("200", "PUT "+upload+"&partNumber=2", large)
	send("200", "POST ?delete", deleteKey)
	sending.Wait()

	for _, key := range []string{"unsigned", "signed"} {
		b.RequireBody(t, key, large)
	}
}

// s3FormPauses is s3BodyPauses for a form.
func s3FormPauses(t *testing.T, s *suite.Store) {
	b := NewBucket(t, s)
	owner := b.Owner(t, 0)
	nobody := User{Store: s, URL: owner.URL}
	large := string(suite.NewBody(3 << 20))

	form := owner.newForm("").encode(large)
	r := nobody.pausingRequest(t, http.MethodPost, form, "Content-Type", "multipart/form-data; boundary="+boundary)
	assert.Equal(t, "204", outcome(answerTo(s, r)))
	b.RequireBody(t, "in/file", large)
}

// pausingRequest returns a request such as "PUT /key" that pauses in the middle of its body.
func (u User) pausingRequest(t *testing.T, request, body string, header ...string) *http.Request {
	method, path, _ := strings.Cut(request, " ")
	before := strings.NewReader(body[:len(body)/2])
	after := strings.NewReader(body[len(body)/2:])
	r := u.request(t.Context(), method, path, io.MultiReader(before, silence(45*time.Second), after), header...)
	r.ContentLength = int64(len(body))
	return r
}
