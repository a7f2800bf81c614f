package service

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
)

// TLS holds the TLS configurations of a service. Without TLS, all of them are nil.
type TLS struct {
	Public  *tls.Config // for servers that accept all clients
	Mutual  *tls.Config // for servers that only accept clients with a certificate from the store's own CA
	Peers   *tls.Config // for clients of data services, whose certificates come from the store's own CA
	Servers *tls.Config // for clients of RabbitMQ and Elasticsearch, which may use a public CA
}

// RemindIfOff logs what it means for a data service to run without TLS.
func (t TLS) RemindIfOff(log *slog.Logger) {
	if t.Mutual == nil {
		log.Info("without TLS_CERT, TLS_KEY and TLS_CA this data service trusts everyone who can reach it")
	}
}

// TLS reads the PEM files in TLS_CERT, TLS_KEY and TLS_CA. If none is set, there is no TLS. Err returns an error if
// only some are set, or if the CA has not issued the certificate, because other services would refuse it.
func (e *Env) TLS() TLS {
	cert := e.Optional("TLS_CERT", "PEM file with this service's certificate; without it there is no TLS")
	key := e.Optional("TLS_KEY", "PEM file with the key of TLS_CERT")
	ca := e.Optional("TLS_CA", "PEM file with the certificate of the store's CA")
	if cert == "" && key == "" && ca == "" {
		return TLS{}
	}

	configs, err := readTLS(cert, key, ca)
	if err != nil {
		e.invalid = append(e.invalid, err)
	}
	return configs
}

// RefuseTLS makes the TLS settings invalid, so that an operator who asks for TLS does not get plain HTTP.
func (e *Env) RefuseTLS() {
	if e.lookup("TLS_CERT")+e.lookup("TLS_KEY")+e.lookup("TLS_CA") != "" {
		e.Invalidf("TLS begins in chapter 2: unset TLS_CERT, TLS_KEY and TLS_CA")
	}
}

func readTLS(cert, key, ca string) (t TLS, err error) {
	if cert == "" || key == "" || ca == "" {
		return t, errors.New("TLS_CERT, TLS_KEY and TLS_CA must all be set, or none of them")
	}
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		return t, fmt.Errorf("TLS_CERT=%s, TLS_KEY=%s: %w", cert, key, err)
	}
	own, all := x509.NewCertPool(), x509.NewCertPool()
	if system, err := x509.SystemCertPool(); err == nil { // the file may be missing
		all = system
	}
	pem, err := os.ReadFile(ca)
	if err != nil {
		return t, fmt.Errorf("TLS_CA: %w", err)
	}
	if !own.AppendCertsFromPEM(pem) || !all.AppendCertsFromPEM(pem) {
		return t, fmt.Errorf("TLS_CA=%s has no certificate in PEM", ca)
	}
	if err := verify(pair, own); err != nil {
		return t, fmt.Errorf("TLS_CERT=%s is not valid for TLS_CA=%s: %w", cert, ca, err)
	}
	pairs := []tls.Certificate{pair}
	return TLS{
		Public:  &tls.Config{Certificates: pairs},
		Peers:   &tls.Config{Certificates: pairs, RootCAs: own},
		Servers: &tls.Config{Certificates: pairs, RootCAs: all},
		Mutual:  &tls.Config{Certificates: pairs, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: own},
	}, nil
}

// verify returns an error if the certificate is not valid now, or was not issued by the CA.
func verify(pair tls.Certificate, ca *x509.CertPool) error {
	chain := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		between, err := x509.ParseCertificate(der)
		if err != nil {
			return err
		}
		chain.AddCert(between)
	}
	_, err := pair.Leaf.Verify(x509.VerifyOptions{
		Roots: ca, Intermediates: chain, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err
}
