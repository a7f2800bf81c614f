package suite

import (
	"encoding/binary"
	"os"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// UTF16 returns text as Windows PowerShell writes it to a file.
func UTF16(text string) []byte {
	var file []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		file = binary.LittleEndian.AppendUint16(file, unit)
	}
	return file
}

// pemFilesFromWindows restarts services with a certificate, a key and a CA as Windows saves them.
func pemFilesFromWindows(t *testing.T, s *Store) {
	files := issue(t, newCA(t, "ca"), "service", asIs)
	s = s.Another(t, func(cfg *cluster.Config) { cfg.TLS = files })

	withMark := func(text string) []byte { return []byte("\ufeff" + text) }
	for path, encode := range map[string]func(string) []byte{files.Cert: withMark, files.Key: UTF16, files.CA: UTF16} {
		text, err := os.ReadFile(path)
		require.NoError(t, err)

		withCRLF := strings.ReplaceAll(string(text), "\n", "\r\n")
		require.NoError(t, os.WriteFile(path, encode(withCRLF), 0o600))
	}

	for _, p := range []*cluster.Process{s.Cluster.Data[0], s.Cluster.API[0]} {
		require.NoError(t, p.Stop())
		require.NoError(t, p.Start())
		AwaitHealthy(t, p)
	}
	s.PutInTime(t, NewName(), NewBody(1000))
}
