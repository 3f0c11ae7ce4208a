package accesslog

import (
	"net/netip"
	"time"
)

// Record is what is known of a connection or an HTTP request when it ends. Zero values mean "unknown" and are omitted, except for
// Status, ConnackCode, the byte counts, the times, MQTTKeepalive if MQTTVersion is set, and DisconnectCode if DisconnectBy is set.
type Record struct {
	// RemoteAddr is the peer of the TCP connection, which may be a load balancer.
	RemoteAddr netip.AddrPort
	// ProxyProtocolAddr is the client according to the PROXY header from RemoteAddr.
	ProxyProtocolAddr netip.Addr
	ProxyProtocolPort uint16
	// ForwardedAddr is the client according to X-Forwarded-For or Forwarded from a trusted peer.
	ForwardedAddr netip.Addr

	Time        time.Time // when it ended; printed in its own time zone
	SessionTime time.Duration
	Listener    string
	ID          uint64   // The number of the connection within its listener.
	Details     *Details // nil unless the format needed them when the connection began

	// Status is as in nginx: 200 served, 400 invalid data from the client, 403 not allowed, 500 a problem of this
	// host, 502 no endpoint could be reached, 503 over a limit.
	Status int
	Reason string // why the connection ended
	Error  string // in plain words, if the client was not served

	BytesSent     uint64 // to the client
	BytesReceived uint64 // from the client

	Attempts              []Attempt // in the order tried
	UpstreamBytesSent     uint64    // to the endpoints that served
	UpstreamBytesReceived uint64    // from the endpoints that served

	TLSProtocol    string // as nginx names it: TLSv1.3
	TLSCipher      string
	ServerName     string // SNI
	ClientCN       string // common name of the client's certificate
	ALPN           string
	ClientVerified bool // the client sent a certificate, and it was verified

	MQTTClientID  string
	MQTTUsername  string
	MQTTVersion   string // 3.1, 3.1.1 or 5
	MQTTKeepalive uint16 // seconds
	ConnackCode   int    // reason code of the CONNACK; -1 = none was seen

	DisconnectBy   string // client or broker, if one of them sent DISCONNECT
	DisconnectCode byte   // The reason code in that packet.

	// Only in the record of an HTTP request:
	Method      string
	Host        string
	Path        string        // without the query, which may have secrets
	HTTPVersion string        // HTTP/1.1
	AnswerTime  time.Duration // until the endpoint's response header; 0 = there was none
}

// Attempt is an endpoint that was tried for a connection.
type Attempt struct {
	Addr        string
	Name        string `json:",omitempty"` // "" for none
	Node        string `json:",omitempty"` // "" if it is not known
	ConnectTime time.Duration
	Failed      bool          // it did not serve the connection; "-" is printed as the connect time
	Lasted      time.Duration `json:",omitempty"` // how long it took to fail; 0 = unknown

	// The bytes to and from this endpoint. They are set only if a live move has taken the client to the next endpoint.
	BytesSent, BytesReceived uint64 `json:",omitempty"`
}
