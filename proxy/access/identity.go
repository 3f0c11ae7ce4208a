package access

import "fmt"

// checkIdentity applies NeedsIdentity, MatchClientID and MatchUsername to the identity in the client's certificate.
func (p *Policy[U]) checkIdentity(c *Client, r *Request) error {
	identity := c.CommonName()
	mustMatchConnect := (p.MatchClientID || p.MatchUsername) && (r.Protocol == "mqtt" || r.Protocol == "mqtt_ws") && !r.BeforeConnect
	// NeedsIdentity exempts a client without TLS, because all that a TLS listener does with such a client is to redirect it.
	needsIdentity := mustMatchConnect || p.NeedsIdentity && c.Secure()
	switch {
	case identity == "" && needsIdentity:
		return c.missingIdentity()
	case !mustMatchConnect:
		return nil
	case p.MatchClientID && r.ClientID != identity:
		return fmt.Errorf("%w: the client id is not %q", ErrIdentityMismatch, identity)
	case p.MatchUsername && r.Username != identity:
		return fmt.Errorf("%w: the user name is not %q", ErrIdentityMismatch, identity)
	}
	return nil
}

// missingIdentity returns ErrNoIdentity with its cause.
func (c *Client) missingIdentity() error {
	switch {
	case c.peer.identityErr != nil:
		return fmt.Errorf("%w: %w", ErrNoIdentity, c.peer.identityErr)
	case c.viaForwarder || c.peer.offloaded:
		return fmt.Errorf("%w: its load balancer did not report a verified client certificate", ErrNoIdentity)
	case c.peer.connInfo.TLS.Verified:
		return fmt.Errorf("%w: the certificate has no common name", ErrNoIdentity)
	}
	return fmt.Errorf("%w: it has sent no certificate", ErrNoIdentity)
}
