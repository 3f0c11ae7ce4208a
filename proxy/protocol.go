package proxy

import "slices"

// Protocol is how much of a client's stream the edge understands.
type Protocol string

const (
	// MQTT streams begin with a CONNECT packet, which is read and checked before an endpoint is picked.
	MQTT Protocol = "mqtt"
	// MQTTOverWebSocket streams begin with an HTTP upgrade, which the edge accepts, and continue as with MQTT.
	MQTTOverWebSocket Protocol = "mqtt_ws"
	// TCP streams are opaque.
	TCP Protocol = "tcp"
	// GRPC connections carry calls, each of which is balanced separately.
	GRPC Protocol = "grpc"
	// HTTP connections carry requests, each of which is balanced separately.
	HTTP Protocol = "http"
	// Auto finds out for each connection which of them it is, except TCP.
	Auto Protocol = "auto"
	// WebSocket is what routes take a client of Auto for that asks for a WebSocket, until it is known what for.
	WebSocket Protocol = "websocket"
)

// handler serves the connections of one protocol. Each has a file of its own. The methods run during the setup of the connection,
// except for finalPacket.
type handler interface {
	// read waits for the client's first message: CONNECT, the head of a request, or the preface of HTTP/2.
	read(c *conn) error
	// serve gets an access decision and hands the connection over. After an error the connection is refused.
	serve(c *conn) error
	// answer returns what tells the client of a refusal, or nil.
	answer(c *conn, r *refusal) []byte
	// finalPacket returns what tells a served client that its connection ends for an MQTT reason code or noDisconnect, or nil.
	finalPacket(c *conn, code byte) []byte
}

// protocol has all that the rest of the package knows of a protocol. Other code asks for these properties, never for the name.
type protocol struct {
	name Protocol
	handler
	forwardable bool   // it has header fields, in which a load balancer can name the client
	answers     bool   // a client over a limit is read up to its first message, so that it can be told
	opaque      bool   // the client may wait for the server to begin, and may close its side after its request
	mqtt        bool   // it carries MQTT packets
	calls       bool   // it may carry EMQX's hooks, which all other clients need
	stays       string // why [Mover.Next] does not move its connections; "" if it does
}

// protocols are indexed by conn.protocolIndex. [Auto] stands for a connection whose protocol is not known yet.
var protocols = [...]protocol{
	{name: TCP, handler: tcpHandler{}, opaque: true},
	{name: MQTT, handler: mqttHandler{plainFraming{}}, answers: true, mqtt: true},
	{name: MQTTOverWebSocket, handler: mqttHandler{webSocketFraming{}}, forwardable: true, answers: true, mqtt: true},
	{name: HTTP, handler: httpHandler{}, forwardable: true, answers: true, stays: staysRequests},
	{name: GRPC, handler: grpcHandler{}, forwardable: true, calls: true, stays: staysCalls},
	{name: Auto, handler: autoHandler{}, forwardable: true, answers: true},
}

// protocolIndexOf takes an unknown protocol, as a later version could hand over, for TCP.
func protocolIndexOf(p Protocol) byte {
	return byte(max(slices.IndexFunc(protocols[:], func(known protocol) bool { return known.name == p }), 0))
}

func (p Protocol) properties() *protocol { return &protocols[protocolIndexOf(p)] }

func (c *conn) protocol() *protocol { return &protocols[c.protocolIndex] }

func (c *conn) setProtocol(p Protocol) {
	c.mu.Lock() // Connections may read it
	c.protocolIndex = protocolIndexOf(p)
	c.mu.Unlock()
}

// silent is embedded by handlers whose protocol has no way to tell a client why its connection ends.
type silent struct{}

func (silent) answer(*conn, *refusal) []byte  { return nil }
func (silent) finalPacket(*conn, byte) []byte { return nil }
