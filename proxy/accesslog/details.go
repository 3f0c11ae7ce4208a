package accesslog

import (
	"net/netip"
	"time"
)

// Need is a bit set that says which groups of fields in [Details] a log format prints.
type Need byte

// The groups. Each costs time or memory for every connection, so it is collected only for a format that prints it.
const (
	NeedLocal Need = 1 << iota
	NeedProxyHeader
	NeedHandshake
	NeedCertificate
	NeedClientHello
	NeedUpstreamTimes
)

// Details are the properties of a connection that only the access log uses. They are handed over in upgrades, so fields may only be added,
// and must keep their meaning. Zero values mean "unknown".
type Details struct {
	Local       netip.AddrPort // NeedLocal: the address that accepted the connection.
	Destination netip.AddrPort // NeedProxyHeader: the address that the client dialled, according to the PROXY header.

	// NeedHandshake:
	Resumed  bool
	Curve    string // as OpenSSL names it
	Rejected string // Why the client's certificate was not accepted.

	// NeedCertificate: the certificate that the client has sent, even if it was rejected. The texts are as nginx prints them.
	Subject, Issuer, Serial, Fingerprint string
	NotBefore, NotAfter                  time.Time

	// NeedClientHello: from the client's ClientHello, with TLS passthrough.
	HelloServerName, HelloVersion string
	HelloALPN                     string // separated by commas

	// NeedUpstreamTimes: for the first endpoint that served the client.
	UpstreamAfter time.Duration // From the accept to the start of that attempt.
	FirstByteTime time.Duration // From the start of that attempt to the CONNACK.
}

// Needs reports whether the format of the log prints any of these groups.
func (l *Log) Needs(groups Need) bool { return l != nil && l.format.needs&groups != 0 }
