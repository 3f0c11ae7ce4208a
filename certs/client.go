package certs

import (
	"cmp"
	"context"
	"crypto/fips140"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"time"

	"github.com/mqedge/mqedge/internal/filecache"
)

// clientSessions is the size of a ClientStore's TLS session cache, which holds one session for each server name.
const clientSessions = 256

// ClientOptions are the settings of a [ClientStore]. With the zero value, the system's CAs verify servers, and no client certificate is
// sent.
type ClientOptions struct {
	CAFile            string // PEM; empty: the system's CAs
	CertFile, KeyFile string // PEM; the client certificate, if any
	ServerName        string // sent and verified instead of the name given to ClientConfig; may also match the certificate's CN

	// Legacy accepts what OpenSSL accepts and crypto/tls rejects: cipher suites with CBC and SHA-256 or with RSA key exchange, and
	// certificates that are signed with SHA-1 by a CA of CAFile or have a negative serial number. The latter needs
	// GODEBUG=x509negativeserial=1.
	Legacy bool

	// Files caches the parsed CAFile. It may be nil.
	Files *filecache.Cache
}

// ClientStore holds the TLS settings of connections to one upstream. Its methods may be called concurrently.
type ClientStore struct {
	options ClientOptions
	*reloader[clientMaterial]
}

// clientMaterial is the result of loading all files of a [ClientStore].
type clientMaterial struct {
	cas      *authorities // nil: the system's
	policy   *endpointCertPolicy
	cert     *tls.Certificate // nil: none
	sessions tls.ClientSessionCache

	chain      presentedChain // Describes cert for Status.
	caExpiries Expiries
}

// OpenClient loads all files. An error names the file and a remedy. The name is for logs and Status.
func OpenClient(name string, o ClientOptions, log *slog.Logger) (*ClientStore, error) {
	err := checkFIPS(o.Legacy)
	if err != nil {
		return nil, fmt.Errorf("TLS to %s: %w", name, err)
	}
	s := &ClientStore{options: o}
	if s.reloader, err = newReloader(name, log, []string{o.CAFile, o.CertFile, o.KeyFile}, s.load); err != nil {
		return nil, fmt.Errorf("TLS to %s: %w", name, err)
	}
	return s, nil
}

// ClientConfig returns a new configuration for tls.Client, which the caller owns. Call it for each connection, so that new CAs apply. The
// server name is a host without a port; ClientOptions.ServerName takes precedence. Configurations with the same server name share sessions
// until the files change.
func (s *ClientStore) ClientConfig(serverName string) *tls.Config {
	m := s.current.Load()
	config := &tls.Config{
		MinVersion:         tls.VersionTLS12,
		ServerName:         cmp.Or(s.options.ServerName, serverName),
		ClientSessionCache: m.sessions,
	}
	if m.cas != nil {
		config.RootCAs = m.cas.pool
	}
	if m.cert != nil {
		config.GetClientCertificate = s.clientCertificate
	}
	if s.options.Legacy {
		config.CipherSuites = CipherSuites(DefaultSuites, LegacySuites)
	}
	m.policy.applyTo(config)
	return config
}

// clientCertificate returns the certificate even if the server asks for one from other CAs. A server's error about a wrong certificate is
// more helpful than its error about a missing one.
func (s *ClientStore) clientCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return s.current.Load().cert, nil
}

// Run reloads changed files until ctx ends. Then it returns nil. It may be called once. Without Run, the store never changes.
func (s *ClientStore) Run(ctx context.Context) error {
	s.run(ctx, nil /* afterPoll */)
	return nil
}

// Status describes the files that new connections use.
func (s *ClientStore) Status() Status {
	m := s.current.Load()
	now := time.Now()
	status := Status{Certificates: []CertificateStatus{}, CRLs: []CRLStatus{}}
	if m.cert != nil {
		status.addChain(m.chain, now)
	}
	if m.cas != nil {
		status.CAs = len(m.cas.certs)
		status.Expiries = append(status.Expiries, m.caExpiries.Relevant(now)...)
	}
	if s.options.Legacy {
		status.Exceptions = []string{legacyException}
	}
	s.fillStatus(&status)
	return status
}

func (s *ClientStore) pair() KeyPair {
	return KeyPair{CertFile: s.options.CertFile, KeyFile: s.options.KeyFile}
}

// load reads all files. It starts an empty session cache, because a resumed session would still use the old certificate.
func (s *ClientStore) load(log *slog.Logger, inUse []presentedChain) (*clientMaterial, []presentedChain, error) {
	m := &clientMaterial{sessions: tls.NewLRUClientSessionCache(clientSessions)}
	const noExpiryGrace = 0
	var chains []presentedChain
	var err error
	if s.options.CAFile != "" {
		if m.cas, err = loadAuthorities(s.options.Files, s.options.CAFile); err != nil {
			return nil, nil, err
		}
		m.caExpiries = CAExpiries(s.options.CAFile, m.cas.certs, noExpiryGrace, forEndpoints)
	}
	if s.options.CertFile != "" || s.options.KeyFile != "" {
		if m.chain, err = s.pair().loadChain(log, inUse, forEndpoints); err != nil {
			return nil, nil, err
		}
		m.cert, chains = m.chain.cert, []presentedChain{m.chain}
		s.warnIfLacksClientAuth(m.cert, log)
	}
	m.policy = &endpointCertPolicy{legacy: s.options.Legacy, commonName: s.options.ServerName != ""}
	if (m.policy.legacy || m.policy.commonName) && !fips140.Enabled() { // mqedge's own verifier does not enforce the FIPS restrictions.
		m.policy.verifier = newVerifier(m.cas, x509.ExtKeyUsageServerAuth, m.policy.legacy, noExpiryGrace)
	}
	return m, chains, nil
}

// warnIfLacksClientAuth checks a renewed certificate. It skips the first load, for which the check of the configuration has already warned.
func (s *ClientStore) warnIfLacksClientAuth(cert *tls.Certificate, log *slog.Logger) {
	if opening := s.reloader == nil; opening {
		return
	}
	if err := CheckClientUsage(s.options.CertFile, []*x509.Certificate{cert.Leaf}); err != nil {
		log.Warn("changed client certificate is not meant for clients", "name", s.name, "error", err)
	}
}
