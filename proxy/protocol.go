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
	// WebSocket is used only to match routes, and no listener has it. An Auto listener may forward a request for MQTT over WebSocket as
	// plain HTTP, instead of sending it to a broker. Such a request has this protocol. The routes for HTTP apply to it. The routes that
	// refuse MQTTOverWebSocket apply too, so that a client cannot get around them.
	WebSocket Protocol = "websocket"
)

// mqttLinger is how long one direction of an MQTT connection may stay open after the other direction has ended. MQTT does not use
// half-close, so this time only lets bytes that are on their way arrive.
const mqttLinger = 5 * time.Second

// protocol has the properties of a [Protocol]. Code outside the [handler] tests these properties instead of comparing names, so that a new
// protocol needs only its handler and an entry in protocols.
type protocol struct {
	name        Protocol
	framing     framing // How the client frames MQTT packets, or nil if the protocol carries no MQTT.
	terminated  bool    // mqedge terminates the WebSocket, and the endpoint gets plain MQTT.
	forwardable bool    // A load balancer can name the client in a header field, such as X-Forwarded-For.
	answers     bool    // A client that exceeds a limit is told so, in a response to its first message.
	opaque      bool    // mqedge does not parse the stream. The server may speak first, and the client may half-close.
	requests    bool    // The connection carries HTTP requests.
	calls       bool    // The connection carries gRPC calls. These may be EMQX's hooks, on which all logins depend.
}

// protocols are indexed by client.protocolIndex. [Auto] stands for a connection whose protocol is not known yet.
var protocols = [...]protocol{
	{name: TCP, opaque: true},
	{name: MQTT, framing: plainFraming{}, answers: true},
	{name: MQTTOverWebSocket, framing: webSocketFraming{}, forwardable: true, answers: true},
	{name: HTTP, forwardable: true, answers: true, requests: true},
	{name: GRPC, forwardable: true, calls: true},
	{name: Auto, forwardable: true, answers: true},
	terminatedWebSocket: {name: MQTTOverWebSocket, framing: webSocketFraming{}, terminated: true, forwardable: true, answers: true},
}

// terminatedWebSocket is the index of the last entry in protocols, for clients whose WebSocket mqedge terminates. That entry is also named
// [MQTTOverWebSocket], because routes, filters, logs and metrics describe what the client speaks. [protocolIndexOf] finds only the first
// entry with a name, so this one needs a constant.
const terminatedWebSocket = 6

// endpointFraming returns how MQTT packets travel between mqedge and the endpoint, or nil if the protocol carries none.
func (p *protocol) endpointFraming() framing {
	if p.terminated {
		return plainFraming{}
	}
	return p.framing
}

// reachesEndpointAsMQTT reports whether the endpoint speaks MQTT directly over TCP or TLS.
func (p *protocol) reachesEndpointAsMQTT() bool { return p.endpointFraming() == plainFraming{} }

// forwardsWebSocket reports whether the endpoint speaks MQTT over WebSocket.
func (p *protocol) forwardsWebSocket() bool { return p.endpointFraming() == webSocketFraming{} }

func (p *protocol) mqtt() bool { return p.framing != nil }

// protocolIndexOf returns the index of p in protocols. An unknown protocol counts as TCP, because a later version of mqedge could hand over
// a connection whose protocol this version does not know.
func protocolIndexOf(p Protocol) byte {
	return byte(max(slices.IndexFunc(protocols[:], func(known protocol) bool { return known.name == p }), 0))
}

func (p Protocol) properties() *protocol { return &protocols[protocolIndexOf(p)] }
