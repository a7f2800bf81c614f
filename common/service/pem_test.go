package service

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// TestReadPEM joins two files, as for a chain. A block that is skipped would cause no error.
func TestReadPEM(t *testing.T) {
	const block = "-----BEGIN CERTIFICATE-----\r\nYWJj\r-----END CERTIFICATE-----\r\n"
	const clean = "-----BEGIN CERTIFICATE-----\nYWJj\n-----END CERTIFICATE-----\n"

	for name, savedAs := range map[string]encoding.Encoding{
		"UTF-8":             unicode.UTF8,
		"UTF-8 with a mark": unicode.UTF8BOM,
		"UTF-16LE":          unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":          unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		file, err := savedAs.NewEncoder().String(block)
		require.NoError(t, err)
		path := filepath.Join(t.TempDir(), "chain.pem")
		require.NoError(t, os.WriteFile(path, []byte(file+file), 0o600))

		text, err := ReadPEM(path)
		require.NoError(t, err, name)
		require.Equal(t, clean+clean, string(text), name)
	}
}
