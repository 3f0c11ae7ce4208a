package proxy

import (
	"cmp"
	"crypto/tls"

	"github.com/mqedge/mqedge/certs"
	"github.com/mqedge/mqedge/proxy/reason"
)

// keepChains stores what later CRLs need to know of the client's certificate, if the listener has a CRL.
func (c *conn) keepChains(state tls.ConnectionState) error {
	store := c.setup.settings.Certificates
	if store == nil {
		return nil
	}
	chains, err := store.Chains(state)
	if err != nil {
		return &refusal{reason: reason.TLSFailed, status: 400, err: err}
	}
	c.setChains(chains)
	return nil
}

func (c *conn) setChains(chains *certs.Chains) {
	if chains == nil {
		return
	}
	x := c.ensureExtra()
	c.mu.Lock() // Revoked may read it
	x.chains = chains
	c.mu.Unlock()
}

// checkRevoked applies a CRL that has come since the handshake began. The reconciler may have searched the connections already, before
// this one had its chains.
func (c *conn) checkRevoked() error {
	if (servedConn{c}).Revoked() {
		return &refusal{reason: reason.Revoked, status: 403}
	}
	return nil
}

func (c servedConn) Revoked() bool {
	c.mu.Lock()
	chains := c.readExtra().chains
	c.mu.Unlock()
	if chains == nil {
		return false
	}
	s := cmp.Or(c.listener.nextSettings(), c.listener.settings.Load())
	return s.Certificates != nil && s.Certificates.Revoked(chains)
}
