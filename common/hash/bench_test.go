package hash

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func BenchmarkOf(b *testing.B) {
	for _, size := range []int{4 << 10, 1 << 20} {
		b.Run(fmt.Sprintf("%dKiB", size>>10), func(b *testing.B) {
			content := make([]byte, size)
			b.SetBytes(int64(size))
			for b.Loop() {
				Of(content)
			}
		})
	}
}

// BenchmarkReader measures hashing with a Reader. BenchmarkOf measures hashing alone.
func BenchmarkReader(b *testing.B) {
	for _, size := range []int{4 << 10, 1 << 20} {
		b.Run(fmt.Sprintf("%dKiB", size>>10), func(b *testing.B) {
			content := make([]byte, size)
			want := Of(content)
			buffer := make([]byte, 32<<10)
			discard := struct{ io.Writer }{io.Discard} // hides ReadFrom, which would ignore buffer

			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				r := NewReader(bytes.NewReader(content), want, int64(size))
				_, err := io.CopyBuffer(discard, r, buffer)
				require.NoError(b, err)
			}
		})
	}
}

func BenchmarkFromHeader(b *testing.B) {
	header := http.Header{"Digest": {"SHA-256=" + helloHash}}
	b.ReportAllocs()
	for b.Loop() {
		_, err := FromHeader(header)
		require.NoError(b, err)
	}
}

func BenchmarkParse(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		_, err := Parse(helloHash)
		require.NoError(b, err)
	}
}

func BenchmarkParseHex(b *testing.B) {
	hexHash := Of(nil).Hex()
	b.ReportAllocs()
	for b.Loop() {
		_, err := ParseHex(hexHash)
		require.NoError(b, err)
	}
}
