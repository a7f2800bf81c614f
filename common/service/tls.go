package service

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
)

// TLS holds the TLS configurations of a service. Without TLS, all of them are nil.
type TLS struct {
	Public  *tls.Config // for servers that accept all clients
	Mutual  *tls.Config // for servers that only accept clients with a certificate from the store's own CA
	Peers   *tls.Config // for clients of data services, whose certificates come from the store's own CA
	Servers *tls.Config // for clients of RabbitMQ and Elasticsearch, which may use a public CA

	Expiries []Expiry // of TLS_CERT and TLS_CA
}

// RemindIfOff logs what it means for a data service to run without TLS.
func (t TLS) RemindIfOff(log *slog.Logger) {
	if t.Mutual == nil {
		log.Info("without TLS_CERT, TLS_KEY and TLS_CA this data service trusts everyone who can reach it")
	}
}

// TLS reads the PEM files in TLS_CERT, TLS_KEY and TLS_CA. If none is set, there is no TLS. Err
// returns an error if only some are set, or if the CA has not issued the certificate, because other
// services would refuse it.
func (e *Env) TLS() TLS {
	cert := e.Optional("TLS_CERT", "PEM file with this service's certificate; without it there is no TLS")
	key := e.Optional("TLS_KEY", "PEM file with the key of TLS_CERT")
	ca := e.Optional("TLS_CA", "PEM file with the certificate of the store's CA")
	if cert == "" && key == "" && ca == "" {
		return TLS{}
	}
	return e.LoadTLS(cert, key, ca)
}

// LoadTLS is like TLS, for a program that has read the three settings itself.
func (e *Env) LoadTLS(certFile, keyFile, caFile string) TLS {
	configs, err := readTLS(certFile, keyFile, caFile)
	if err != nil {
		e.invalid = append(e.invalid, err)
	}

	e.expiries = configs.Expiries
	return configs
}

// RefuseTLS makes the TLS settings invalid, so that an operator who asks for TLS does not get plain
// HTTP.
func (e *Env) RefuseTLS() {
	if e.lookup("TLS_CERT") != "" || e.lookup("TLS_KEY") != "" || e.lookup("TLS_CA") != "" {
		e.Invalidf("TLS begins in chapter 2: unset TLS_CERT, TLS_KEY and TLS_CA")
	}
}

// readTLS builds the TLS configurations from three PEM files.
func readTLS(certFile, keyFile, caFile string) (TLS, error) {
	if certFile == "" || keyFile == "" || caFile == "" {
		return TLS{}, errors.New("TLS_CERT, TLS_KEY and TLS_CA must all be set, or none of them")
	}

	cert, err := LoadKeyPair(certFile, keyFile)
	if err != nil {
		return TLS{}, fmt.Errorf("TLS_CERT=%s, TLS_KEY=%s: %w", certFile, keyFile, err)
	}

	caPEM, err := ReadPEM(caFile)
	if err != nil {
		return TLS{}, fmt.Errorf("TLS_CA: %w", err)
	}
	ownCA := x509.NewCertPool()
	if ok := ownCA.AppendCertsFromPEM(caPEM); !ok {
		return TLS{}, fmt.Errorf("TLS_CA=%s has no certificate in PEM", caFile)
	}

	if err := verifyCertificate(cert, ownCA); err != nil {
		return TLS{}, fmt.Errorf("TLS_CERT=%s is not valid for TLS_CA=%s: %w", certFile, caFile, err)
	}

	allCAs := SystemCAs()
	allCAs.AppendCertsFromPEM(caPEM) // succeeds, as it did for ownCA

	certs := []tls.Certificate{cert}
	return TLS{
		Public:  &tls.Config{Certificates: certs},
		Peers:   &tls.Config{Certificates: certs, RootCAs: ownCA},
		Servers: &tls.Config{Certificates: certs, RootCAs: allCAs},
		Mutual:  &tls.Config{Certificates: certs, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ownCA},

		Expiries: []Expiry{firstExpiry("TLS_CERT", cert.Certificate), firstExpiry("TLS_CA", decodePEM(caPEM))},
	}, nil
}

// SystemCAs returns the CAs that the operating system trusts, or none if their file is missing.
func SystemCAs() *x509.CertPool {
	pool, err := x509.SystemCertPool()
	if err != nil {
		return x509.NewCertPool()
	}
	return pool
}

// verifyCertificate returns an error if cert is not valid now, or was not issued by the CA.
func verifyCertificate(cert tls.Certificate, ca *x509.CertPool) error {
	// The first certificate is the service's own. The others lead from it to the CA.
	intermediates := x509.NewCertPool()
	for _, encoded := range cert.Certificate[1:] {
		intermediate, err := x509.ParseCertificate(encoded)
		if err != nil {
			return err
		}
		intermediates.AddCert(intermediate)
	}

	_, err := cert.Leaf.Verify(x509.VerifyOptions{
		Roots:         ca,
		Intermediates: intermediates,
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}
