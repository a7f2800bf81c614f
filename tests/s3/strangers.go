package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
	"github.com/stretchr/testify/require"

	"gostore/common/hash"
	"gostore/tests/suite"
)

const strangersLimit = 10 << 20

// idleStrangersTakeNoQuota begins every kind of write whose length nobody has signed, and sends only
// a little. The owner must get the rest of the quota, and the stranger must not exceed it afterwards.
// Maintenance does not run.
func idleStrangersTakeNoQuota(t *testing.T, s *suite.Store) {
	s = s.Quiet(t)
	b := NewBucket(t, s)
	u := b.Owner(t, 0)
	SetQuota(t, s, b.Name, strangersLimit)
	b.awaitLimit(t, strangersLimit)

	for _, size := range []int{500_000, strangersLimit - 1<<20} { // in memory, and in pieces
		for _, request := range b.unsignedWrites(t, u, size) {
			b.displace(t, u, request)
		}
	}

	room := strangersLimit - b.usedAt(t, s.API[0])
	u.Want(t, "200", "PUT /owner", string(suite.NewBody(room)))
}

// displace sends the start of a stranger's request, and lets the owner reserve nearly all of the quota.
func (b *Bucket) displace(t *testing.T, owner User, request *http.Request) {
	const sent = 20_000

	s := owner.Store
	before := b.usedAt(t, s.API[0])

	finish := sendStart(t, s, request, sent)
	b.awaitUsed(t, before+sent, request)

	// The owner has signed the hash, so the length counts before the bytes have arrived.
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	reserved := strangersLimit - before - 2*sent
	body := bytes.NewReader(make([]byte, reserved))
	signed := owner.request(ctx, http.MethodPut, "/owner", body, "X-Amz-Content-Sha256", hash.Of([]byte("any")).Hex())
	finishOwner := sendStart(t, s, signed, 1)
	b.awaitUsed(t, before+sent+reserved, request)

	requireExceeded(t, finish())

	hangUp()
	finishOwner()
	suite.Eventually(t, time.Minute, func() error {
		// A piece that was stored counts until the next count.
		if left := b.usedAt(t, s.API[0]) - before; left > sent {
			return fmt.Errorf("%d bytes stay taken after %s %s", left, request.Method, request.URL)
		}
		return nil
	})
}

// awaitUsed waits until about so many bytes of the quota are taken, during a request.
func (b *Bucket) awaitUsed(t *testing.T, want int, during *http.Request) {
	const margin = 8 << 10 // the fields of a form do not count, and its reader reads ahead

	suite.Eventually(t, time.Minute, func() error {
		used := b.usedAt(t, b.store.API[0])
		if used < want-margin || used > want {
			return fmt.Errorf("%d bytes are taken instead of %d, during %s %s", used, want, during.Method, during.URL)
		}
		return nil
	})
}

// unsignedWrites returns a request of each kind that announces a length without signing it.
func (b *Bucket) unsignedWrites(t *testing.T, u User, size int) []*http.Request {
	s := u.Store
	body := suite.NewBody(size)
	put := func(address string, header http.Header) *http.Request {
		return newPlainRequest(t, http.MethodPut, address, header, body)
	}
	presign := func(r *http.Request) *http.Request {
		return signer.PreSignV4(*r, u.Key, u.Secret, "", "us-east-1", 3600)
	}

	multipart, _ := BeginUpload(t, u, "/film")
	resumable := b.openTus(t, "resumable", size, 0)
	form := u.newForm(fmt.Sprintf(`, ["content-length-range", 0, %d]`, size)).encode(string(body))
	ofForm := http.Header{"Content-Type": {"multipart/form-data; boundary=" + boundary}}
	inHeader := put(u.URL+"/key", http.Header{"X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}})

	return []*http.Request{
		presign(put(u.URL+"/key", http.Header{})),
		presign(put(u.URL+"/key", http.Header{"Content-Length": {strconv.Itoa(size)}})), // it can be used many times
		presign(put(u.URL+multipart+"&partNumber=1", http.Header{})),
		put(u.presignV2(http.MethodPut, nil), http.Header{}),
		signer.SignV4(*inHeader, u.Key, u.Secret, "", "us-east-1"),
		newPlainRequest(t, http.MethodPost, u.URL, ofForm, []byte(form)),
		newPlainRequest(t, http.MethodPatch, s.API[0]+resumable.ID, suite.PatchHeader(0), body),
		put(suite.ObjectURL(s.API[0], b.Name+"/key"), http.Header{"Digest": {"SHA-256=" + hash.Of(body).String()}}),
	}
}

// sendStart sends a request with the first size bytes of its body. finish sends a little more, and
// returns the response. It does not send all, or a reset could overtake the response.
func sendStart(t *testing.T, s *suite.Store, request *http.Request, size int64) (finish func() suite.Answer) {
	const more = 10_000

	source := request.Body
	body, sender := io.Pipe()
	context.AfterFunc(request.Context(), func() { _ = sender.Close() }) // never fails
	request.Body = body
	request.GetBody = nil

	answered := make(chan suite.Answer, 1)
	go func() { answered <- answerTo(s, request) }()
	_, _ = io.CopyN(sender, source, size) // the response says what went wrong

	return func() suite.Answer {
		_, _ = io.CopyN(sender, source, more) // likewise
		return <-answered
	}
}

// usedAt returns how many bytes of the bucket's quota are taken, according to an API service.
func (b *Bucket) usedAt(t *testing.T, api string) int {
	got := b.createTus(t, api, "too-large", 1<<30)
	found := regexp.MustCompile(`\((\d+) bytes\) of its quota`).FindSubmatch(got.Body)
	require.NotNil(t, found, "%s", got.Body)

	used, err := strconv.Atoi(string(found[1]))
	require.NoError(t, err)
	return used
}
