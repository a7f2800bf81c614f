// Package certfiles writes the three files with which RabbitMQ, Elasticsearch and curl belong to the
// store: ca.pem, cert.pem and key.pem.
package certfiles

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gostore/chapter12/trust"
	"gostore/common/service"
)

// Set has the contents of the three files, in PEM.
type Set struct {
	CA   []byte
	Cert []byte
	Key  []byte
}

// Issue returns the files for a machine with some host names or IP addresses.
func Issue(keys trust.Keys, hosts []string) (Set, error) {
	identity, err := keys.Issue(hosts)
	if err != nil {
		return Set{}, err
	}

	key, err := x509.MarshalPKCS8PrivateKey(identity.Certificate.PrivateKey)
	if err != nil {
		return Set{}, fmt.Errorf("encode the key: %w", err)
	}

	set := Set{Key: encode("PRIVATE KEY", key)}
	for _, cert := range identity.Certificate.Certificate {
		set.Cert = append(set.Cert, encode("CERTIFICATE", cert)...)
	}
	for _, ca := range identity.CAs {
		set.CA = append(set.CA, encode("CERTIFICATE", ca.Raw)...)
	}
	return set, nil
}

func encode(kind string, content []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content})
}

// Load returns copies of the operator's own files, in UTF-8.
func Load(files trust.Files) (Set, error) {
	ca, caErr := service.ReadPEM(files.CA)
	cert, certErr := service.ReadPEM(files.Cert)
	key, keyErr := service.ReadPEM(files.Key)
	return Set{CA: ca, Cert: cert, Key: key}, errors.Join(caErr, certErr, keyErr)
}

// Hosts returns the names and addresses in the certificate that a directory has now, if any.
func Hosts(dir string) ([]string, error) {
	path := filepath.Join(dir, "cert.pem")
	text, err := service.ReadPEM(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	block, _ := pem.Decode(text)
	if block == nil {
		return nil, fmt.Errorf("%s has no certificate: move it away", path)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: move it away", path, err)
	}

	hosts := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts, nil
}
