package broker

import (
	"net/netip"
	"time"
)

// Client is what a node knows of a connected MQTT client.
type Client struct {
	ID string
	// Addr is the source address in the PROXY header. If there is no such address, it is the TCP peer's address.
	Addr netip.AddrPort

	ProxyVersion     int            // 1 or 2; 0 without a header
	ProxySource      netip.AddrPort // invalid if the header has no addresses
	ProxyDestination netip.AddrPort // invalid if ProxySource is
	TLVs             TLVs

	Username        string
	CleanSession    bool
	ProtocolVersion byte   // 3, 4 (MQTT 3.1.1) or 5
	Keepalive       uint16 // seconds, as the client asked

	SessionExpiry time.Duration // How long the session will outlive this connection.
}

// TLVs are the extensions of a PROXY v2 header that are relevant to an MQTT broker. Missing ones are empty.
type TLVs struct {
	Authority  string // the server name that the client requested (SNI)
	ALPN       string
	SSL        bool // the client used TLS; the fields below are only set then
	SSLVersion string
	SSLCipher  string
	CN         string // common name of the client's certificate
	Verify     uint32 // 0 if the client sent a certificate and it was verified
}

// EventKind is the kind of an [Event].
type EventKind int

const (
	Connected    EventKind = iota // a CONNECT was accepted; CONNACK is about to be sent
	Disconnected                  // a connected client has disconnected; Err is nil after a DISCONNECT from it
	Refused                       // a connection ended before a CONNECT was accepted; only Client.Addr and the PROXY fields are set
)

func (k EventKind) String() string {
	switch k {
	case Connected:
		return "connected"
	case Disconnected:
		return "disconnected"
	default:
		return "refused"
	}
}

// Event reports to Options.OnEvent that a client has connected, has disconnected or was refused.
type Event struct {
	Kind   EventKind
	Client Client
	Err    error
}
