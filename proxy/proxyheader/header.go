// Package proxyheader reads and writes the header of the PROXY protocol, versions 1 and 2. A proxy sends this header at the start of a
// connection, so that the server learns the client's real address. mqedge reads the header from a load balancer in front of it, and writes
// the header to endpoints. Version 2 can also describe the client's [TLS] connection, including the common name of its certificate.
//
// Section numbers refer to https://www.haproxy.org/download/3.2/doc/proxy-protocol.txt.
package proxyheader

import "net/netip"

const (
	signatureV1 = "PROXY "
	signatureV2 = "\r\n\r\n\x00\r\nQUIT\n"
)

// Header is what a PROXY header says about a client. It is zero for a load balancer's own connection, such as a health check (section 2.2).
type Header struct {
	Source      netip.AddrPort // the client
	Destination netip.AddrPort // the address that the client dialled
	TLS         TLS
}
