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
	b := newBucket(t, s)
	owner := b.owner(t, 0)
	nobody := user{store: s, url: owner.url}
	upload, _ := beginUpload(t, owner, "/parts", "part")
	large := string(suite.NewBody(3 << 20))

	var sending sync.WaitGroup
	send := func(u user, want, request, body string, header ...string) {
		method, path, _ := strings.Cut(request, " ")
		before := strings.NewReader(body[:len(body)/2])
		after := strings.NewReader(body[len(body)/2:])
		r := u.request(t.Context(), method, path, io.MultiReader(before, silence(45*time.Second), after), header...)
		r.ContentLength = int64(len(body))
		sending.Go(func() { assert.Equal(t, want, outcome(answerTo(s, r)), request) })
	}

	send(owner, "200", "PUT /small", "body")
	send(owner, "200", "PUT /unsigned", large)
	send(owner, "200", "PUT /signed", large, "X-Amz-Content-Sha256", hash.Of([]byte(large)).Hex())
	send(owner, "200", "PUT "+upload+"&partNumber=2", large)
	send(owner, "200", "POST ?delete", deleteKey)
	form := owner.newForm("").encode(large)
	send(nobody, "204", http.MethodPost, form, "Content-Type", "multipart/form-data; boundary="+boundary)
	sending.Wait()

	for _, key := range []string{"unsigned", "signed", "in/file"} {
		b.requireBody(t, key, large)
	}
}
