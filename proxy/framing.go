package proxy

import (
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// framing is how MQTT packets travel in a connection: as they are, or in the frames of a WebSocket.
type framing interface {
	// split separates the CONNECT packet, which has size bytes, from the bytes after it. Those are held until an endpoint accepts the client.
	split(received []byte, size int) (connect, held []byte)
	// nextByte returns the first byte of the first packet in held.
	nextByte(held []byte) (first byte, ok bool)
	// newFollower returns a follower, which tracks the packet boundaries in the stream. To save an allocation it may return spare, which
	// must point to a zero value.
	newFollower(spare *mqtt.Follower) livemove.Packets
	// unframe strips any framing from b. b must be the start of a stream, and fromClient says whether the client or the endpoint sent it.
	unframe(b []byte, fromClient bool) []byte
	// frameFirst frames a CONNECT packet for the endpoint.
	frameFirst(packet []byte) []byte
	// frameLast frames the last packet for the client. packet may be nil. A WebSocket also gets a close frame with closeCode.
	frameLast(packet []byte, closeCode uint16) []byte
}

const sentByClient, sentByEndpoint = true, false

// plainFraming is MQTT directly over TCP or TLS.
type plainFraming struct{}

func (plainFraming) split(received []byte, size int) (connect, held []byte) {
	return received[:size:size], received[size:]
}

func (plainFraming) nextByte(held []byte) (byte, bool) {
	if len(held) == 0 {
		return 0, false
	}
	return held[0], true
}

func (plainFraming) newFollower(spare *mqtt.Follower) livemove.Packets { return spare }

func (plainFraming) unframe(b []byte, _ bool) []byte { return b }

func (plainFraming) frameFirst(packet []byte) []byte { return packet }

func (plainFraming) frameLast(packet []byte, _ uint16) []byte { return packet }

// webSocketFraming is MQTT over WebSocket (MQTT 5.0 section 6).
type webSocketFraming struct{}

func (webSocketFraming) split(received []byte, size int) (connect, held []byte) {
	return ws.Split(received, size)
}

func (webSocketFraming) nextByte(held []byte) (byte, bool) { return ws.NextByte(held) }

func (webSocketFraming) newFollower(*mqtt.Follower) livemove.Packets { return new(ws.Follower) }

func (webSocketFraming) unframe(b []byte, fromClient bool) []byte {
	payload, _, _ := ws.NewDecoder(fromClient).Decode(b)
	return payload
}

func (webSocketFraming) frameFirst(packet []byte) []byte { return ws.AppendClientFrame(nil, packet) }

func (webSocketFraming) frameLast(packet []byte, closeCode uint16) []byte {
	if packet != nil {
		packet = ws.AppendFrame(nil, packet)
	}
	return ws.AppendClose(packet, closeCode)
}
