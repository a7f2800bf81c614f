package trust

import (
	"crypto/tls"
	"net"

	"gostore/common/service"
)

// ForPeers returns the TLS of a port that only the store may call, or nil if it needs none. Other
// programs call it at the address advertised. Its errors are in env.
func (t *Trust) ForPeers(env *service.Env, listen service.Address, advertised string) *tls.Config {
	if !listen.IsSet() || t.files.CA != "" {
		return t.fromCA.Mutual
	}

	switch {
	case isLoopback(listen.String()) && isLoopback(advertised):
		return nil
	case len(t.Keys) == 0:
		env.Invalidf("other machines can reach %s, so it needs the store's key: "+
			"set ACCOUNTS_KEY, the same for all programs, or use only localhost", listen)
		return nil
	case isLoopback(advertised): // others would call it without a certificate
		env.Invalidf("ADVERTISE_ADDRESS=%s is on loopback, but LISTEN_ADDRESS=%s is not: "+
			"advertise the machine's name, or listen on localhost", advertised, listen)
		return nil
	}

	// Our programs check no names, but curl does.
	host, _, _ := net.SplitHostPort(advertised) // env has reported an error
	identity, err := t.Keys.Issue([]string{host})
	if err != nil {
		env.Invalidf("the certificate for %s: %w", advertised, err)
		return nil
	}

	return &tls.Config{
		Certificates: []tls.Certificate{identity.Certificate},
		ClientAuth:   tls.RequireAndVerifyClientCert,
		ClientCAs:    t.ownCAs,
	}
}

// ForClients returns the TLS of the ports that clients call, or nil if TLS_CERT is not set. It asks
// them for no certificate. Its errors are in env.
func (t *Trust) ForClients(env *service.Env) *tls.Config {
	if t.files.CA != "" || t.files == (Files{}) {
		return t.fromCA.Public
	}
	if t.files.Cert == "" || t.files.Key == "" {
		env.Invalidf("set both TLS_CERT and TLS_KEY, or neither")
		return nil
	}

	cert, err := service.LoadKeyPair(t.files.Cert, t.files.Key)
	if err != nil {
		env.Invalidf(`TLS_CERT=%s, TLS_KEY=%s: %w ("gostore-admin certificate" writes such files)`,
			t.files.Cert, t.files.Key, err)
		return nil
	}

	t.Expiries = []service.Expiry{env.WatchExpiry("TLS_CERT", cert.Certificate)}
	return &tls.Config{Certificates: []tls.Certificate{cert}}
}

// PeerHealthTLS is the [service.HealthTLS] of a port from ForPeers.
func PeerHealthTLS(env *service.Env, listen, advertised service.Address) *tls.Config {
	t := Read(env)
	if t.IsPlain(listen.String()) && t.IsPlain(advertised.String()) {
		return nil
	}
	return t.Peers
}

// ClientHealthTLS is the [service.HealthTLS] of a port from ForClients.
func ClientHealthTLS(env *service.Env, _, _ service.Address) *tls.Config {
	if Read(env).ForClients(env) == nil {
		return nil
	}

	// The certificate may be from any CA and for any name. The request has no secret.
	return &tls.Config{InsecureSkipVerify: true}
}
