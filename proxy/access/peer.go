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

// Peer holds what is known about a client before its first request: its address and TLS details. They come from the socket, a load
// balancer's PROXY header, or the TLS handshake. A Peer may be copied.
type Peer struct {
	connInfo   proxyheader.Header // The addresses and TLS details. Destination is unset while socket is set.
	socket     Socket             // nil after Detach, or once a PROXY header has given the addresses
	offloaded  bool               // connInfo.TLS comes from a load balancer
	serverName string             // the SNI, with TLS passthrough

	remoteSocket bool // The socket's peer is on another host, whatever its PROXY header says.

	identityErr error // why its verified certificate has no identity; nil if it has one, or if there is no certificate
}

// NewPeer returns the peer of a socket.
func NewPeer(s Socket) Peer {
	source := unmap(s.Peer())
	return Peer{connInfo: proxyheader.Header{Source: source}, socket: s, remoteSocket: !IsLocal(source.Addr())}
}

// Addr returns the address in the PROXY header, or else that of the socket's peer.
func (p *Peer) Addr() netip.AddrPort { return p.connInfo.Source }

// Offloaded reports whether a load balancer has described the TLS connection in its PROXY header.
func (p *Peer) Offloaded() bool { return p.offloaded }

// UseHeader takes the addresses and TLS details from a PROXY header. Call it only if [Policy.SendsHeader] is true for the peer.
//
// A load balancer that passes TLS through may send only the server name. If mqedge terminates TLS, that name is ignored, because mqedge's
// own handshake gives more details.
func (p *Peer) UseHeader(h proxyheader.Header, terminatesTLS bool) {
	if !h.Source.IsValid() {
		return
	}
	p.offloaded = h.TLS.Version != "" || h.TLS.ServerName != "" && !terminatesTLS
	if !p.offloaded {
		h.TLS = proxyheader.TLS{}
	}
	p.connInfo, p.socket = h, nil
}

// UseTLS adds the result of mqedge's TLS handshake. It does nothing if a load balancer has terminated the client's TLS, because the
// handshake was then the load balancer's. identityErr says why a verified certificate has no identity, and may be nil.
func (p *Peer) UseTLS(t proxyheader.TLS, identityErr error) {
	if !p.offloaded {
		p.connInfo.TLS, p.identityErr = t, identityErr
	}
}

// UseServerName adds the server name from the ClientHello, with TLS passthrough.
func (p *Peer) UseServerName(name string) { p.serverName = name }

// Detach copies the local address from the socket and drops the socket, so that the peer can be kept after the connection is set up.
// [NewPeer] does not look that address up, because it takes a system call.
func (p *Peer) Detach() {
	if p.socket != nil {
		p.connInfo.Destination, p.socket = unmap(p.socket.Local()), nil
	}
}

// localAddr returns the address that the client has connected to.
func (p *Peer) localAddr() netip.AddrPort {
	if p.socket != nil {
		return unmap(p.socket.Local())
	}
	return p.connInfo.Destination
}

func unmap(ap netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port()) }

// SavedPeer is a detached peer in the handover state of an upgrade. Fields may only be added, because the other process may be another
// version.
type SavedPeer struct {
	Header     proxyheader.Header
	Offloaded  bool
	ServerName string

	RemoteSocket bool
}

// Save returns the peer, which must be detached.
func (p *Peer) Save() SavedPeer {
	return SavedPeer{p.connInfo, p.offloaded, p.serverName, p.remoteSocket}
}

// Restore returns the peer that was saved.
func (s SavedPeer) Restore() Peer {
	return Peer{connInfo: s.Header, offloaded: s.Offloaded, serverName: s.ServerName, remoteSocket: s.RemoteSocket}
}
