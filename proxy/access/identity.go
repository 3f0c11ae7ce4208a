package access

import "fmt"

// checkIdentity applies NeedsIdentity, MatchClientID and MatchUsername to the identity in the client's certificate.
func (p *Policy[U]) checkIdentity(c *Client, r *Request) error {
	identity := c.CommonName()
	// BeforeConnect means that the CONNECT packet has not arrived yet.
	mustMatchConnectPacket := (p.MatchClientID || p.MatchUsername) && (r.Protocol == "mqtt" || r.Protocol == "mqtt_ws") && !r.BeforeConnect
	// Plain HTTP on a TLS listener needs no identity, because it is only redirected to https.
	required := mustMatchConnectPacket || p.NeedsIdentity && c.Secure()
	switch {
	case identity == "" && required:
		return c.missingIdentity()
	case !mustMatchConnectPacket:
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
	case c.viaBalancer || c.peer.offloaded: // offloaded: the TLS details come from a PROXY header.
		return fmt.Errorf("%w: its load balancer did not report a verified client certificate", ErrNoIdentity)
	case c.peer.connInfo.TLS.Verified:
		return fmt.Errorf("%w: the certificate has no common name", ErrNoIdentity)
	}
	return fmt.Errorf("%w: it has sent no certificate", ErrNoIdentity)
}
