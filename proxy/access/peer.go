package access

import (
	"net/netip"

	"github.com/mqedge/mqedge/proxy/proxyheader"
)

// Socket is a client's TCP connection.
type Socket interface {
	Peer() netip.AddrPort
	Local() netip.AddrPort
}

// Peer is what a connection says about its client before any request. It may be copied.
type Peer struct {
	header     proxyheader.Header // without Destination while socket is set
	socket     Socket
	offloaded  bool   // header.TLS comes from a load balancer
	serverName string // of a TLS connection that is passed through

	unidentified error // why its verified certificate has no identity; nil if it has one, or if there is no certificate
}

// NewPeer returns the peer of a socket.
func NewPeer(s Socket) Peer {
	return Peer{header: proxyheader.Header{Source: unmap(s.Peer())}, socket: s}
}

// Addr returns the address in the PROXY header, or else that of the socket's peer.
func (p *Peer) Addr() netip.AddrPort { return p.header.Source }

// Offloaded reports whether a load balancer has described the TLS connection in its PROXY header.
func (p *Peer) Offloaded() bool { return p.offloaded }

// UseHeader takes the word of a peer for which [Policy.SendsHeader] is true. A load balancer that passes TLS through may send
// only the server name. That is ignored if TLS ends here, because the handshake says more.
func (p *Peer) UseHeader(h proxyheader.Header, tlsEndsHere bool) {
	if !h.Source.IsValid() {
		return
	}
	p.offloaded = h.TLS.Version != "" || h.TLS.ServerName != "" && !tlsEndsHere
	if !p.offloaded {
		h.TLS = proxyheader.TLS{}
	}
	p.header, p.socket = h, nil
}

// UseTLS adds the result of a handshake with mqedge, unless it was the handshake of a load balancer that has ended the client's TLS.
// unidentified says why a verified certificate has no identity, and may be nil.
func (p *Peer) UseTLS(t proxyheader.TLS, unidentified error) {
	if !p.offloaded {
		p.header.TLS, p.unidentified = t, unidentified
	}
}

// UseServerName adds the name in a ClientHello that is passed through.
func (p *Peer) UseServerName(name string) { p.serverName = name }

// Detach makes the peer independent of its socket, for decisions after the setup of the connection. Until then the local address
// is only looked up for a PROXY header, because that takes a system call.
func (p *Peer) Detach() {
	if p.socket != nil {
		p.header.Destination, p.socket = unmap(p.socket.Local()), nil
	}
}

func unmap(ap netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()) }

// SavedPeer is a detached peer on its way to another process. Fields are only ever added, because that may be another version.
type SavedPeer struct {
	Header     proxyheader.Header
	Offloaded  bool
	ServerName string
}

// Save returns the peer, which must be detached.
func (p *Peer) Save() SavedPeer { return SavedPeer{p.header, p.offloaded, p.serverName} }

// Restore returns the peer that was saved.
func (s SavedPeer) Restore() Peer {
	return Peer{header: s.Header, offloaded: s.Offloaded, serverName: s.ServerName}
}
