package hash

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// earlyEOF returns io.EOF with the last bytes. Unlike iotest.DataErrReader, it accepts an empty
// buffer.
type earlyEOF struct{ from *bytes.Reader }

func (e earlyEOF) Read(p []byte) (int, error) {
	n, err := e.from.Read(p)
	if e.from.Len() == 0 {
		err = io.EOF
	}
	return n, err
}

// TestReaderOfAnySource reads from sources that return few bytes at a time, or the last ones
// together with io.EOF. The result must be the same, and every further Read must repeat it.
func TestReaderOfAnySource(t *testing.T) {
	content := []byte("0123456789")
	tests := []struct {
		name     string
		wantHash Hash
		size     int64
		wantErr  error
	}{
		{name: "right", wantHash: Of(content), size: 10, wantErr: io.EOF},
		{name: "longer than size", wantHash: Of(content[:9]), size: 9, wantErr: io.EOF},
		{name: "wrong", wantHash: Of(nil), size: 10, wantErr: ErrMismatch},
		{name: "too short", wantHash: Of(content), size: 11, wantErr: io.ErrUnexpectedEOF},
	}

	for _, test := range tests {
		for behavior, source := range sourcesOf(content) {
			r := NewReader(source, test.wantHash, test.size)
			got, err := readAll(t, r)
			require.ErrorIs(t, err, test.wantErr, "Read returns %v instead of %v if the content is %s and the source %s",
				err, test.wantErr, test.name, behavior)

			if errors.Is(test.wantErr, io.EOF) {
				require.True(t, err == io.EOF, "Read wraps io.EOF, so callers do not recognize the end")
				require.Equal(t, content[:test.size], got, "bytes are lost if the source %s", behavior)
			} else {
				require.Less(t, len(got), int(test.size),
					"Read returns all bytes of wrong content if the source %s", behavior)
				require.ErrorIs(t, r.Err(), test.wantErr, "the error is not kept in r.err")
			}

			n, nextErr := r.Read(make([]byte, 4))
			require.Zero(t, n, "after %v, the next Read returns %d bytes", err, n)
			require.ErrorIs(t, nextErr, test.wantErr, "after %v, the next Read returns %v", err, nextErr)
		}
	}
}

// sourcesOf returns readers of content, by how they behave.
func sourcesOf(content []byte) map[string]io.Reader {
	return map[string]io.Reader{
		"returns all that is asked for":      bytes.NewReader(content),
		"returns one byte at a time":         iotest.OneByteReader(bytes.NewReader(content)),
		"returns its last bytes with io.EOF": earlyEOF{from: bytes.NewReader(content)},
	}
}

// readAll reads four bytes at a time. It returns them with the first error, even if that is io.EOF.
func readAll(t *testing.T, r io.Reader) ([]byte, error) {
	var got []byte
	buffer := make([]byte, 4)

	for {
		n, err := r.Read(buffer)
		got = append(got, buffer[:n]...)
		require.Less(t, len(got), 100, "Read returns more bytes than its source has")
		if err != nil {
			return got, err
		}
		require.Positive(t, n, "Read returns neither bytes nor an error")
	}
}

// TestReaderOfNothing checks that the first Read of empty content returns the result of the check.
func TestReaderOfNothing(t *testing.T) {
	results := map[Hash]error{
		Of(nil):         io.EOF,
		Of([]byte("a")): ErrMismatch,
	}

	for wantHash, wantErr := range results {
		r := NewReader(bytes.NewReader(nil), wantHash, 0)
		_, err := r.Read(make([]byte, 4))
		require.ErrorIs(t, err, wantErr, "the first Read of empty content does not return the result of checkHash")
	}
}

// TestReaderStaysFailed has a source that fails once and then works again. Read must not go on.
func TestReaderStaysFailed(t *testing.T) {
	content := []byte("0123456789")
	source := iotest.OneByteReader(bytes.NewReader(content))
	source = iotest.TimeoutReader(source) // only the second Read fails
	r := NewReader(source, Of(content), 10)

	for range 2 {
		_, err := io.ReadAll(r)
		require.ErrorIs(t, err, iotest.ErrTimeout, "Read does not keep returning the error of its source")
	}
}

// TestReaderStreams checks that Read passes bytes on as they come, and leaves those after size in
// the source.
func TestReaderStreams(t *testing.T) {
	content := make([]byte, 1<<20)
	source := bytes.NewReader(append(content, "next"...))
	r := NewReader(source, Of(content), int64(len(content)))

	_, err := r.Read(nil)
	require.NoError(t, err, "a Read into an empty buffer is treated as the end")

	_, err = io.ReadFull(r, make([]byte, 10))
	require.NoError(t, err)
	require.Greater(t, source.Len(), len(content)/2, "Read keeps the content in memory")

	_, err = io.Copy(io.Discard, r)
	require.NoError(t, err)
	require.Equal(t, len("next"), source.Len(), "Read takes more than size bytes from its source")
}

// TestWrappedEOFIsAFailure checks that only io.EOF itself is the end of the source. An error that
// wraps it comes from a broken connection, and the caller needs to see it.
func TestWrappedEOFIsAFailure(t *testing.T) {
	broken := fmt.Errorf("connection lost: %w", io.EOF)
	r := NewReader(iotest.ErrReader(broken), Of([]byte("abc")), 3)

	_, err := r.Read(make([]byte, 3))
	require.ErrorIs(t, err, broken, "Read does not return the error of the source")
	require.ErrorIs(t, r.Err(), broken, "Err takes a broken connection for the end")
}
