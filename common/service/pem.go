package service

import (
	"crypto/tls"
	"fmt"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ReadPEM returns a PEM file in UTF-8, with Unix line breaks and without byte order marks. The file
// may be in UTF-16.
func ReadPEM(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return nil, fmt.Errorf("decode %s: %w", path, err)
	}

	// A chain that was joined with cat has a mark before each block, and package pem skips those.
	cleaner := strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n")
	return []byte(cleaner.Replace(string(text))), nil
}

// LoadKeyPair is like [tls.LoadX509KeyPair], but reads the files with ReadPEM.
func LoadKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}

	key, err := ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
