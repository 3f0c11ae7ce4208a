package certs

import (
	"cmp"
	"context"
	"crypto/fips140"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"
)

// Store holds the TLS settings of one listener. Its methods may be called concurrently.
type Store struct {
	options Options
	tickets *Tickets
	server  *tls.Config
	*reloader[material]
}

// Open loads all files. An error names the file and a remedy. The name is for logs and Status. If tickets is nil and there is no
// TicketKeysFile, the store creates its own keys, and no other store can resume its sessions.
func Open(name string, o Options, tickets *Tickets, log *slog.Logger) (*Store, error) {
	if err := o.check(); err != nil {
		return nil, fmt.Errorf("TLS of %s: %w", name, err)
	}
	s := &Store{options: o, tickets: tickets}
	if tickets == nil {
		const atDefaultInterval = 0
		s.tickets = NewTickets(atDefaultInterval)
	}
	if o.TicketKeysFile != "" {
		if err := createSecrets(o.TicketKeysFile); err != nil {
			return nil, fmt.Errorf("TLS of %s: %w", name, err)
		}
	}
	var err error
	if s.reloader, err = newReloader(name, log, o.files(), s.load); err != nil {
		return nil, fmt.Errorf("TLS of %s: %w", name, err)
	}
	s.server = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if o.Challenge != nil && isChallenge(hello) {
			return challengeConfig(hello, o.Challenge)
		}
		o.orderCurves(hello)
		config := s.current.Load().configFor(hello)
		if o.AcceptUnknownALPN && o.offersOnlyUnknownALPN(hello.SupportedProtos) {
			config = config.Clone()
			config.NextProtos = nil // Otherwise crypto/tls would refuse the client.
		}
		return config, nil
	}}
	s.refreshTicketKeys(time.Now())
	return s, nil
}

// ServerConfig returns the store's configuration for tls.Server. Each handshake uses the files that are loaded when it begins. All other
// fields of the configuration are empty, since versions, ALPN and so on are decided for each handshake.
//
// After a successful handshake, any client certificate has been verified, although ConnectionState.VerifiedChains may be empty.
func (s *Store) ServerConfig() *tls.Config { return s.server }

// Run reloads changed files and rotates ticket keys until ctx ends. Then it returns nil. It may be called once. Without Run, the store
// never changes.
func (s *Store) Run(ctx context.Context) error {
	s.run(ctx, s.refreshTicketKeys)
	return nil
}

// Status describes the files that new handshakes use.
func (s *Store) Status() Status {
	m := s.current.Load()
	now := time.Now()
	status := Status{
		Certificates: []CertificateStatus{},
		CAs:          m.caCount,
		CRLs:         append([]CRLStatus{}, m.crls...), // [] rather than null in JSON
		Exceptions:   s.options.exceptions(),
	}
	for _, chain := range m.chains {
		status.addChain(chain, now)
	}
	status.Expiries = slices.Concat(status.Expiries, m.caExpiries.Relevant(now), m.crlExpiries.Relevant(now))
	for i := range status.CRLs {
		status.CRLs[i].Expired = status.CRLs[i].expired(now)
	}
	s.fillStatus(&status)
	return status
}

// Invalid finds an expired or not yet valid certificate in the chains for a server name, or returns nil. It skips long-expired CAs that
// clients may not need.
func (s *Store) Invalid(serverName string, now time.Time) *Expiry {
	m := s.current.Load()
	for _, chain := range m.chains {
		if !m.chooser.prefers(serverName, chain.cert) {
			continue
		}
		for _, e := range chain.expiries {
			if !e.isObsolete(now) && (now.After(e.NotAfter) || e.isNotYetValid(now)) {
				return &e
			}
		}
	}
	return nil
}

// LacksName reports whether a client has asked for a host name that none of the certificates has. It is false for an IP address, which some
// clients send as the name.
func (s *Store) LacksName(serverName string) bool {
	chooser := s.current.Load().chooser
	isHostName := serverName != "" && net.ParseIP(serverName) == nil
	return isHostName && chooser != nil && !chooser.hasName(serverName)
}

// AsksForCertificate reports whether clients are asked for a certificate.
func (s *Store) AsksForCertificate() bool { return s.options.ClientAuth != None }

// UpdateTicketKeys applies changed ticket keys without waiting for Run.
func (s *Store) UpdateTicketKeys() { s.refreshTicketKeys(time.Now()) }

// Replace is called when a reload replaces previous, which may be nil, with s. It only logs the certificates that have changed, and
// warns if a CA has lost its CRL.
func (s *Store) Replace(previous *Store) {
	if previous == nil {
		return
	}
	logRenewals(s.log, s.name, previous.current.Load().chains, s.current.Load().chains)
	if s.options.ClientCRLFile == "" {
		return
	}
	if issuer, lost := s.current.Load().missingCRL(previous.current.Load()); lost {
		s.log.Warn("the client CRL of a CA was removed, so the certificates that it revoked are now accepted; restore the CRL if this is not intended",
			"name", s.name, "file", s.options.ClientCRLFile, "issuer", issuer)
	}
}

func (s *Store) refreshTicketKeys(now time.Time) {
	m := s.current.Load()
	m.setTicketKeys(m.tickets.at(now))
}

// material is the result of loading all files. Only the ticket keys change afterwards.
type material struct {
	config                  *tls.Config
	rsaKeyExchange          *tls.Config       // Signs nothing, for clients that accept only SHA-1 signatures. May be nil.
	ticketScope             []byte            // The client_auth mode and the CAs. Mixed into the ticket keys, so a change voids old tickets.
	clientPolicy            *clientCertPolicy // nil without client CAs
	tickets                 ticketKeys
	generation              uint64 // The generation of the ticket keys in config.
	chains                  []presentedChain
	chooser                 *chooser // nil without a certificate
	caCount                 int
	crls                    []CRLStatus
	caExpiries, crlExpiries Expiries
}

// ticketKeys is a source of session ticket keys. Its method returns the keys for a time, the encrypting key first, and a generation number
// that changes with them.
type ticketKeys interface {
	at(now time.Time) ([][32]byte, uint64)
}

func (m *material) configFor(hello *tls.ClientHelloInfo) *tls.Config {
	if m.rsaKeyExchange != nil && needsSHA1(hello) {
		return m.rsaKeyExchange
	}
	return m.config
}

func (s *Store) load(log *slog.Logger, inUse []presentedChain) (*material, []presentedChain, error) {
	o := s.options
	m := &material{tickets: s.tickets, config: &tls.Config{
		MinVersion: cmp.Or(o.MinVersion, tls.VersionTLS12),
		MaxVersion: o.MaxVersion,
		NextProtos: o.ALPN,
		ClientAuth: o.ClientAuth.mode(),

		CurvePreferences:       o.Curves,
		SessionTicketsDisabled: o.NoTickets,
	}}
	switch {
	case len(o.CipherSuites) > 0: // An empty, non-nil list would mean no suites.
		m.config.CipherSuites = o.CipherSuites
	case o.Legacy:
		m.config.CipherSuites = CipherSuites(DefaultSuites, LegacySuites)
	}
	if err := m.loadCertificates(s.loadablePairs(o.Certificates), inUse, log); err != nil { // ACME may not have issued some yet.
		return nil, nil, err
	}
	if err := m.loadClientPolicy(o); err != nil {
		return nil, nil, err
	}
	if s.reloader != nil { // nothing is in use yet while Open runs
		if issuer, lost := m.missingCRL(s.current.Load()); lost {
			return nil, nil, fmt.Errorf("%s no longer contains the CRL of %s, so revoked certificates would be accepted: restore the CRL, or reload mqedge if this is intended",
				o.ClientCRLFile, issuer)
		}
	}
	if o.Legacy && len(o.CipherSuites) == 0 {
		m.rsaKeyExchange = m.config.Clone()
		m.rsaKeyExchange.CipherSuites = rsaKeyExchangeSuites()
	}
	if o.TicketKeysFile != "" {
		fileSecrets, err := loadSecrets(o.TicketKeysFile)
		if err != nil {
			return nil, nil, err
		}
		m.tickets = fileSecrets
	}
	m.setTicketKeys(m.tickets.at(time.Now()))
	return m, m.chains, nil
}

func (m *material) loadCertificates(pairs []KeyPair, inUse []presentedChain, log *slog.Logger) error {
	all := make([]*tls.Certificate, len(pairs))
	for i, pair := range pairs {
		chain, err := pair.loadChain(log, inUse, forClients)
		if err != nil {
			return err
		}
		all[i] = chain.cert
		m.chains = append(m.chains, chain)
	}
	if len(all) == 0 {
		m.config.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, ErrNoCertificate }
		return nil
	}
	m.chooser = newChooser(all)
	m.config.GetCertificate = m.chooser.choose
	return nil
}

func (m *material) loadClientPolicy(o Options) error {
	m.ticketScope = []byte{byte(o.ClientAuth)}
	if o.ClientCAFile == "" {
		return nil
	}
	cas, err := loadAuthorities(o.Files, o.ClientCAFile)
	if err != nil {
		return err
	}
	policy := &clientCertPolicy{legacy: o.Legacy, keys: map[keyID]bool{}}
	for _, ca := range cas.certs {
		policy.keys[keyIDOf(ca)] = true
	}
	m.caCount = len(cas.certs)
	if o.ClientAuth != None {
		if fips140.Enabled() && cas.namesSize() > maxCANamesSizeInTLS {
			return fmt.Errorf("%s has too many CAs to list in a TLS handshake, and FIPS mode requires listing them: split the CAs over several listeners", o.ClientCAFile)
		}
		m.config.ClientCAs = cas.pool
		m.caExpiries = CAExpiries(o.ClientCAFile, cas.certs, o.ExpiryGrace, forClients)
		if lastToExpire := len(m.caExpiries) - 1; lastToExpire >= 0 {
			m.caExpiries[lastToExpire].required = o.ClientAuth == Require // Its expiry then locks all clients out.
		}
		m.ticketScope = append(m.ticketScope, cas.digest()...)
	}
	m.clientPolicy, m.config.VerifyConnection = policy, policy.verify
	if o.ClientAuth != None && (o.Legacy || o.ExpiryGrace > 0 || cas.needVerifier()) {
		// With these settings, crypto/tls only asks for the certificate, and policy.verify checks it.
		policy.verifier = newVerifier(cas, x509.ExtKeyUsageClientAuth, o.Legacy, o.ExpiryGrace)
		m.config.ClientAuth = o.ClientAuth.unverifiedMode()
		m.ticketScope = append(m.ticketScope, "verified by mqedge"...)
		if cas.namesSize() > maxCANamesSize {
			m.config.ClientCAs = nil // With a verifier, crypto/tls only uses ClientCAs to send their names.
		}
	}
	if o.ClientAuth != None {
		compact := newCompactTickets(m.config, cas, policy, o.Identity) // Tickets without whole certificates.
		m.config.WrapSession, m.config.UnwrapSession = compact.wrap, compact.unwrap
	}
	if o.ClientCRLFile == "" {
		return nil
	}
	revoked, err := loadRevocations(o.Files, o.ClientCRLFile, cas)
	if err != nil {
		return err
	}
	policy.revoked = revoked
	m.crls = revoked.lists
	m.crlExpiries = CRLExpiries(o.ClientCRLFile, m.crls, cas.certs, o.ExpiryGrace)
	return nil
}

// missingCRL returns the name of a CA that is still trusted, and that had a non-empty CRL in previous but has no CRL in m. This catches a
// CRL file that was truncated between two CRLs, or assembled without one of them. Such a file passes all other checks.
func (m *material) missingCRL(previous *material) (issuer string, lost bool) {
	for _, old := range previous.crls {
		sameIssuer := func(l CRLStatus) bool { return l.signer == old.signer }
		if old.Entries > 0 && m.clientPolicy.trusts(old.signer) && !slices.ContainsFunc(m.crls, sameIssuer) {
			return old.Issuer, true
		}
	}
	return "", false
}

func (m *material) setTicketKeys(keys [][32]byte, generation uint64) {
	if m.generation == generation {
		return
	}
	m.generation = generation
	bound := bindKeys(keys, m.ticketScope)
	m.config.SetSessionTicketKeys(bound)
	if m.rsaKeyExchange != nil {
		m.rsaKeyExchange.SetSessionTicketKeys(bound)
	}
}

// digest identifies the set of CAs, regardless of their order.
func (a *authorities) digest() []byte {
	var sums [][]byte
	for _, cert := range a.certs {
		sum := sha256.Sum256(cert.Raw)
		sums = append(sums, sum[:])
	}
	slices.SortFunc(sums, slices.Compare)
	return slices.Concat(slices.CompactFunc(sums, slices.Equal)...)
}
