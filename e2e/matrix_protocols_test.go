package e2e

import (
	"bytes"
	"fmt"
	"net"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// protocol describes one protocol to the tests of the protocol matrix (matrix_test.go), which check each of mqedge's promises for every
// protocol.
type protocol struct {
	name        string
	key         string // The value of the listener's key "protocol" in the configuration.
	alpn        []string
	notDetected string // Why `protocol: auto` cannot serve this protocol, or "" if it can.

	fields      bool // The protocol has HTTP headers, in which a load balancer names the client instead of sending a PROXY header.
	terminated  bool // The listener has websocket.terminate, so the endpoint gets plain MQTT without the HTTP headers.
	requests    bool // One connection carries many requests or calls.
	multiplexed bool // One connection carries several requests or calls at the same time.

	talk  func(*peer) error                // It starts the client's side of the protocol on a TLS connection.
	serve func(*application, net.Listener) // It runs the endpoint's side of the protocol.

	halfOpen []string  // Inputs after the TLS handshake that leave the connection half open, such as part of a CONNECT.
	mistakes []mistake // Inputs after the TLS handshake that mqedge must refuse.

	// The status that a request or call gets if its client is denied, if no route matches, or if a limit is exceeded.
	denied, noRoute, overLimit refusal
}

// forwardsFields reports whether the endpoint gets the HTTP fields of the client.
func (p protocol) forwardsFields() bool { return p.fields && !p.terminated }

// mistake is an invalid input from a client.
type mistake struct {
	name, input string
	reason      string // The reason that mqedge must log for the refusal. "" accepts any reason.
}

// protocols returns all protocols of the matrix. A new protocol needs an entry here.
func protocols() []protocol {
	const upgrade = "GET /mqtt HTTP/1.1\r\nHost: edge.example\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n"
	const partialHead = "GET / HTTP/1.1\r\nHost: edge"
	const settings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00" // An HTTP/2 SETTINGS frame without settings.
	var largeHead string
	largeFields := []string{":method", "GET", ":scheme", "https", ":authority", "edge.example", ":path", "/"}
	for i := range 80 {
		name, value := fmt.Sprint("x-", i), strings.Repeat("x", 1000)
		largeHead += name + ": " + value + "\r\n"
		largeFields = append(largeFields, name, value)
	}
	return []protocol{{
		name: "mqtt", key: "mqtt", talk: talkMQTT, serve: (*application).serveMQTT,
		halfOpen: []string{"", string(testmqtt.Connect("slow", 0)[:9])},
		mistakes: []mistake{{"a truncated CONNECT", "\x10\x07\x00\x04MQTT\x04", "malformed_connect"}},
	}, {
		name: "mqtt_ws", key: "mqtt_ws", fields: true, talk: talkWebSocket, serve: (*application).serveWebSocket,
		halfOpen: []string{"", partialHead, upgrade},
		mistakes: []mistake{{"a malformed head", "GET /mqtt HTTP/1.1\r\nno field\r\n\r\n", ""}},
	}, {
		name: "terminated", key: "mqtt_ws", fields: true, terminated: true, talk: talkWebSocket, serve: (*application).serveMQTT,
		halfOpen: []string{"", partialHead, upgrade},
	}, {
		name: "tcp", key: "tcp", talk: talkMQTT, serve: (*application).serveMQTT, // The test speaks MQTT, but mqedge only relays bytes.
		notDetected: "Protocol auto does not serve tcp, which has no first bytes to recognise.",
	}, {
		name: "grpc", key: "grpc", alpn: []string{"h2"}, fields: true, requests: true, multiplexed: true,
		talk: talkHTTP, serve: (*application).serveHTTP,
		halfOpen: []string{"", http2.ClientPreface[:20]},
		mistakes: []mistake{{"a wrong preface", strings.Replace(http2.ClientPreface, "SM", "XX", 1), ""}},
		denied:   "grpc-status 7", noRoute: "grpc-status 12", overLimit: "grpc-status 8",
	}, {
		name: "http1", key: "http", alpn: []string{"http/1.1"}, fields: true, requests: true,
		talk: talkHTTP, serve: (*application).serveHTTP,
		halfOpen: []string{"", partialHead},
		mistakes: []mistake{
			{"a malformed head", "GET / HTTP/1.1\r\nno field\r\n\r\n", "bad_request"},
			{"a head without Host", "GET / HTTP/1.1\r\n\r\n", "bad_request"},
			{"a large head", "GET / HTTP/1.1\r\nHost: edge.example\r\n" + largeHead + "\r\n", "bad_request"},
		},
		denied: "status 403", noRoute: "status 404", overLimit: "status 503",
	}, {
		name: "http2", key: "http", alpn: []string{"h2"}, fields: true, requests: true, multiplexed: true,
		talk: talkHTTP, serve: (*application).serveHTTP,
		halfOpen: []string{"", http2.ClientPreface + settings},
		mistakes: []mistake{
			{"a head without :path", http2.ClientPreface + settings + headerFrames(":method", "GET", ":scheme", "https"), "bad_request"},
			{"a large head", http2.ClientPreface + settings + headerFrames(largeFields...), "bad_request"},
		},
		denied: "status 403", noRoute: "status 404", overLimit: "status 503",
	}}
}

// headerFrames encodes header fields as the first request of an HTTP/2 connection. The arguments alternate between names and values. A
// large header block is split into a HEADERS frame and CONTINUATION frames.
func headerFrames(fields ...string) string {
	const maxFrame = 16 << 10 // RFC 9113 section 4.2
	var block, frames bytes.Buffer
	encoder, framer := hpack.NewEncoder(&block), http2.NewFramer(&frames, nil)
	for i := 0; i < len(fields); i += 2 {
		encoder.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	first := block.Next(maxFrame)
	framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: first, EndStream: true, EndHeaders: block.Len() == 0})
	for block.Len() > 0 {
		next := block.Next(maxFrame)
		framer.WriteContinuation(1, block.Len() == 0, next)
	}
	return frames.String()
}
