package hash

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// earlyEOF returns io.EOF with the last bytes. Unlike iotest.DataErrReader, it accepts an empty buffer.
type earlyEOF struct{ from *bytes.Reader }

func (e earlyEOF) Read(p []byte) (int, error) {
	n, err := e.from.Read(p)
	if e.from.Len() == 0 {
		err = io.EOF
	}
	return n, err
}

// TestReaderOfAnySource reads from sources that return few bytes at a time, or the last ones together with io.EOF. The
// result must be the same, and every further Read must repeat it.
func TestReaderOfAnySource(t *testing.T) {
	content := []byte("0123456789")
	for source, wrap := range map[string]func(*bytes.Reader) io.Reader{
		"returns all that is asked for":      func(r *bytes.Reader) io.Reader { return r },
		"returns one byte at a time":         func(r *bytes.Reader) io.Reader { return iotest.OneByteReader(r) },
		"returns its last bytes with io.EOF": func(r *bytes.Reader) io.Reader { return earlyEOF{r} },
	} {
		for _, test := range []struct {
			content string
			want    Hash
			size    int64
			err     error
		}{
			{"right", Of(content), 10, io.EOF},
			{"longer than size", Of(content[:9]), 9, io.EOF},
			{"wrong", Of(nil), 10, ErrMismatch},
			{"too short", Of(content), 11, io.ErrUnexpectedEOF},
		} {
			r := NewReader(wrap(bytes.NewReader(content)), test.want, test.size)
			got, err := readAll(t, r)
			require.ErrorIs(t, err, test.err, "Read returns %v instead of %v if the content is %s and the source %s",
				err, test.err, test.content, source)
			if errors.Is(test.err, io.EOF) {
				require.True(t, err == io.EOF, "Read wraps io.EOF, so callers do not recognize the end")
				require.Equal(t, content[:test.size], got, "bytes are lost if the source %s", source)
			} else {
				require.Less(t, len(got), int(test.size), "Read returns all bytes of wrong content if the source %s", source)
				require.ErrorIs(t, r.Err(), test.err, "the error is not kept in r.err")
			}
			n, again := r.Read(make([]byte, 4))
			require.True(t, n == 0 && errors.Is(again, test.err), "after %v, the next Read returns %d, %v", err, n, again)
		}
	}
}

// readAll reads four bytes at a time, and returns the error that ends it.
func readAll(t *testing.T, r io.Reader) (got []byte, err error) {
	for p := make([]byte, 4); err == nil; {
		var n int
		n, err = r.Read(p)
		require.True(t, n > 0 || err != nil, "Read returns neither bytes nor an error")
		got = append(got, p[:n]...)
		require.Less(t, len(got), 100, "Read returns more bytes than its source has")
	}
	return got, err
}

// TestReaderOfNothing checks that the first Read of empty content returns the result of the check.
func TestReaderOfNothing(t *testing.T) {
	for want, result := range map[Hash]error{Of(nil): io.EOF, Of([]byte("a")): ErrMismatch} {
		_, err := NewReader(bytes.NewReader(nil), want, 0).Read(make([]byte, 4))
		require.ErrorIs(t, err, result, "the first Read of empty content does not return the result of check")
	}
}

// TestReaderStaysFailed has a source that fails once and then works again. Read must not go on.
func TestReaderStaysFailed(t *testing.T) {
	content := []byte("0123456789")
	r := NewReader(iotest.TimeoutReader(iotest.OneByteReader(bytes.NewReader(content))), Of(content), 10)
	for range 2 {
		_, err := io.ReadAll(r)
		require.ErrorIs(t, err, iotest.ErrTimeout, "Read does not keep returning the error of its source")
	}
}

// TestReaderStreams checks that Read passes bytes on as they come, and leaves those after size in the source.
func TestReaderStreams(t *testing.T) {
	content := make([]byte, 1<<20)
	source := bytes.NewReader(append(content, "next"...))
	r := NewReader(source, Of(content), int64(len(content)))
	_, err := r.Read(nil)
	require.NoError(t, err, "a Read into an empty buffer is taken for the end")
	_, err = io.ReadFull(r, make([]byte, 10))
	require.NoError(t, err)
	require.Greater(t, source.Len(), len(content)/2, "Read keeps the content in memory")
	_, err = io.Copy(io.Discard, r)
	require.NoError(t, err)
	require.Equal(t, len("next"), source.Len(), "Read takes more than size bytes from its source")
}
