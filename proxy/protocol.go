package proxy

import (
	"slices"
	"time"
)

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
	// WebSocket is what routes take a request of Auto for that offers MQTT but goes to no broker. Routes for HTTP apply to it, and those
	// that refuse MQTTOverWebSocket.
	WebSocket Protocol = "websocket"
)

// mqttLinger is how long one direction of an MQTT connection may outlive the other. MQTT does not use half-close; the
// time is for bytes on their way.
const mqttLinger = 5 * time.Second

// protocol has what the rest of the package knows of a protocol, apart from its [handler]. Other code asks for these properties.
type protocol struct {
	name        Protocol
	framing     framing // nil unless it carries MQTT packets
	terminated  bool    // the framing ends in mqedge, and the endpoint gets plain MQTT
	forwardable bool    // it has header fields, in which a load balancer can name the client
	answers     bool    // a client over a limit is read up to its first message, so that it can be told
	opaque      bool    // the client may wait for the server to begin, and may close its side after its request
	requests    bool    // it carries HTTP requests
	calls       bool    // it may carry EMQX's hooks, which all other clients need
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

// terminatedWebSocket is the index in protocols for a client of [MQTTOverWebSocket] whose WebSocket ends in mqedge. The entry has no name of
// its own, because routes, filters, logs and metrics describe what the client speaks. So [protocolIndexOf] cannot find the entry, and it has
// this fixed place after all the others.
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

// protocolIndexOf takes an unknown protocol, as a later version could hand over, for TCP.
func protocolIndexOf(p Protocol) byte {
	return byte(max(slices.IndexFunc(protocols[:], func(known protocol) bool { return known.name == p }), 0))
}

func (p Protocol) properties() *protocol { return &protocols[protocolIndexOf(p)] }
