package proxy

import (
	"slices"
	"time"
)

// Protocol is what a listener expects its clients to speak. It determines how much of a client's stream mqedge reads and understands.
type Protocol string

const (
	// MQTT streams begin with a CONNECT packet, which is read and checked before an endpoint is picked.
	MQTT Protocol = "mqtt"
	// MQTTOverWebSocket streams begin with an HTTP upgrade, which mqedge accepts. WebSocket frames then carry the MQTT packets.
	MQTTOverWebSocket Protocol = "mqtt_ws"
	// TCP streams are relayed without being interpreted.
	TCP Protocol = "tcp"
	// GRPC connections carry calls, each of which is balanced separately.
	GRPC Protocol = "grpc"
	// HTTP connections carry requests, each of which is balanced separately.
	HTTP Protocol = "http"
	// Auto detects the protocol of each connection from its first bytes. It can detect all the protocols above except TCP.
	Auto Protocol = "auto"
	// WebSocket is used only to match routes. An Auto listener may proxy a WebSocket request that offers MQTT to a web application. Such a
	// request matches the routes for HTTP, and also the routes that refuse MQTTOverWebSocket, so that it cannot bypass them.
	WebSocket Protocol = "websocket"
)

// mqttLinger is how long one direction of an MQTT connection may stay open after the other direction has ended. MQTT does not use
// half-close, so this time only lets bytes that are on their way arrive.
const mqttLinger = 5 * time.Second

// protocolProperties describes a [Protocol]. Shared code tests these properties instead of comparing names, so that a new protocol needs
// only its [handler] and an entry in protocols.
type protocolProperties struct {
	name               Protocol
	framing            framing // How the client frames MQTT packets, or nil if the protocol carries no MQTT.
	unwrapsWebSocket   bool    // mqedge terminates the WebSocket, and the endpoint gets plain MQTT.
	mayHaveHTTPHeaders bool    // So a load balancer can send the client's address, for example in X-Forwarded-For.
	canReportLimit     bool    // A client that exceeds a limit is told so, in a response to its first message.
	isRawTCP           bool    // mqedge does not parse the stream. The server may speak first, and the client may half-close.
	isHTTP             bool
	isGRPC             bool // The calls may be EMQX's hooks, on which all logins depend.
}

// protocols are indexed by client.protocolIndex. [Auto] stands for a connection whose protocol is not known yet.
var protocols = [...]protocolProperties{
	{name: TCP, isRawTCP: true},
	{name: MQTT, framing: plainFraming{}, canReportLimit: true},
	{name: MQTTOverWebSocket, framing: webSocketFraming{}, mayHaveHTTPHeaders: true, canReportLimit: true},
	{name: HTTP, mayHaveHTTPHeaders: true, canReportLimit: true, isHTTP: true},
	{name: GRPC, mayHaveHTTPHeaders: true, isGRPC: true},
	{name: Auto, mayHaveHTTPHeaders: true, canReportLimit: true},
	terminatedWebSocket: {
		name: MQTTOverWebSocket, framing: webSocketFraming{}, unwrapsWebSocket: true, mayHaveHTTPHeaders: true, canReportLimit: true,
	},
}

// terminatedWebSocket is the index of the last entry in protocols, for clients whose WebSocket mqedge terminates. That entry is also named
// [MQTTOverWebSocket], because routes, filters, logs and metrics describe what the client speaks. [protocolIndexOf] finds only the first
// entry with a name, so this one needs a constant.
const terminatedWebSocket = 6

// endpointFraming returns how MQTT packets travel between mqedge and the endpoint, or nil if the protocol carries none.
func (p *protocolProperties) endpointFraming() framing {
	if p.unwrapsWebSocket {
		return plainFraming{}
	}
	return p.framing
}

// reachesEndpointAsMQTT reports whether the endpoint speaks MQTT directly over TCP or TLS.
func (p *protocolProperties) reachesEndpointAsMQTT() bool {
	return p.endpointFraming() == plainFraming{}
}

// forwardsWebSocket reports whether the endpoint speaks MQTT over WebSocket.
func (p *protocolProperties) forwardsWebSocket() bool {
	return p.endpointFraming() == webSocketFraming{}
}

func (p *protocolProperties) mqtt() bool { return p.framing != nil }

// protocolIndexOf returns the index of p in protocols. An unknown protocol counts as TCP, because a later version of mqedge could hand over
// a connection whose protocol this version does not know.
func protocolIndexOf(p Protocol) byte {
	return byte(max(slices.IndexFunc(protocols[:], func(known protocolProperties) bool { return known.name == p }), 0))
}

func (p Protocol) properties() *protocolProperties { return &protocols[protocolIndexOf(p)] }
