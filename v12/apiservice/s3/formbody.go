package s3

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"

	"gostore/common/httpd"
)

// The signature of a form is in its fields, so we have to read them from anyone.
const (
	// maxFieldsSize limits the bytes before the file, and again those after it.
	maxFieldsSize = 20 << 10

	// fieldsTimeout is for all fields before the file together.
	fieldsTimeout = stallTimeout

	// maxHeaderItems limits the lines and parameters in the header of a part. Package multipart puts
	// them into maps, where they take 25 times their size.
	maxHeaderItems = 300

	// maxReadAhead limits how much of a header can arrive uncounted, together with the part before.
	maxReadAhead = 512
)

// formBody is the body of a form. It limits what comes before and after the file, but not the file.
type formBody struct {
	source io.Reader

	inFile      bool
	bytesLeft   int  // outside the file
	inHeader    bool // of a part
	headerItems int
}

func (b *formBody) Read(p []byte) (int, error) {
	if b.inFile {
		return b.source.Read(p)
	}
	if b.bytesLeft == 0 {
		return 0, io.EOF
	}

	// The last Read may have gone beyond the header. If so, the caller does not ask for more of it.
	if b.inHeader && b.headerItems > maxHeaderItems {
		return 0, errors.New("a part has too many headers")
	}

	limit := min(len(p), b.bytesLeft, maxReadAhead)
	n, err := b.source.Read(p[:limit])
	b.bytesLeft -= n
	b.headerItems += bytes.Count(p[:n], []byte("\n"))
	b.headerItems += bytes.Count(p[:n], []byte(";"))
	return n, err
}

// leadingFields reads a form up to its file. Unlike httpd.Body, it never extends the deadline.
type leadingFields struct{ body io.Reader }

func (f leadingFields) Read(p []byte) (int, error) {
	n, err := f.body.Read(p)
	switch {
	case err == nil || err == io.EOF:
		return n, err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return n, httpd.Errorf(http.StatusRequestTimeout, "the fields before the file took more than %v", fieldsTimeout)
	default:
		return n, httpd.Errorf(http.StatusBadRequest, "the body broke off: %v", err)
	}
}
