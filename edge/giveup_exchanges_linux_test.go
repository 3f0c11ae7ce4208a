package edge

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// step is one message of a client and the response to it.
type step struct {
	name    string
	send    string
	await   string // a part of the response, or "" if the client does not wait
	silence string // the order that the client waits to arrive, if the endpoint does not respond
	deadEnd bool   // no exchange can go on after this step, so only clients that give up here take it
	flight  int    // 1 or 2 for the client's flights of a TLS handshake, which crypto/tls sends
}

// speaker makes the steps of one client.
type speaker struct {
	silence      string
	forwardedFor string // "" unless the client is an HTTP load balancer
}

// exchange is what the clients of one protocol do.
type exchange struct {
	name      string
	protocols []string // of the listeners that serve it
	alpn      string
	http      bool   // a load balancer can name the client in a header field
	needsTLS  bool   // on listeners other than auto
	calls     string // the upstream for gRPC calls
	steps     func(speaker) []step
}

func exchanges() []exchange {
	return []exchange{
		{name: "MQTT", protocols: []string{"mqtt", "tcp", "auto"}, steps: speaker.mqtt},
		{name: "MQTT over WebSocket", protocols: []string{"mqtt_ws", "auto"}, http: true, steps: func(s speaker) []step {
			return s.webSocket("/mqtt")
		}},
		{name: "MQTT over WebSocket after a request", protocols: []string{"auto"}, http: true, steps: func(s speaker) []step {
			return slices.Concat(s.http1()[:1], s.webSocket("/mqtt"))
		}},
		{name: "upgraded HTTP", protocols: []string{"http", "auto"}, http: true, steps: func(s speaker) []step {
			return s.webSocket("/app")
		}},
		{name: "HTTP/1.1", protocols: []string{"http", "auto"}, http: true, steps: speaker.http1},
		{name: "HTTP/2", protocols: []string{"http", "auto"}, alpn: "h2", http: true, needsTLS: true, steps: func(s speaker) []step {
			return s.http2("/app", "text/plain", func(order string) string { return order })
		}},
		{name: "gRPC", protocols: []string{"grpc", "auto"}, alpn: "h2", http: true, calls: "grpc", steps: func(s speaker) []step {
			return s.http2("/test.Service/Call", "application/grpc", grpcMessage)
		}},
		{name: "ExHook", protocols: []string{"grpc", "auto"}, alpn: "h2", calls: "hooks", steps: func(s speaker) []step {
			return s.http2("/emqx.exhook.v2.HookProvider/OnClientAuthenticate", "application/grpc", grpcMessage)
		}},
	}
}

func (s speaker) mqtt() []step {
	return []step{
		{name: "unanswered CONNECT", send: mqttConnect(s.silence), silence: s.silence, deadEnd: true},
		{name: "CONNECT", send: mqttConnect(orderAccept), await: connack},
		{name: "flood", send: mqttPublish(orderFlood), await: pong, deadEnd: true},
		{name: "PUBLISH", send: mqttPublish(orderPing), await: pong},
	}
}

func (s speaker) webSocket(path string) []step {
	const upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n" +
		"Sec-WebSocket-Protocol: mqtt\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
	steps := []step{{name: "upgrade", send: s.head("GET", path, upgrade), await: " 101 "}}
	if path != "/mqtt" { // for MQTT, the edge responds to the upgrade itself
		unanswered := s.head("GET", path, upgrade+"Order: "+s.silence+"\r\n")
		steps = slices.Insert(steps, 0, step{name: "unanswered upgrade", send: unanswered, silence: s.silence, deadEnd: true})
	}
	for _, packet := range s.mqtt() {
		// A masking key of zeros keeps the order readable.
		packet.send = string([]byte{0x82, 0x80 | byte(len(packet.send)), 0, 0, 0, 0}) + packet.send
		steps = append(steps, packet)
	}
	return steps
}

func (s speaker) http1() []step {
	get := func(order string) string { return s.head("GET", "/app", "Order: "+order+"\r\n") }
	return []step{
		{name: "GET", send: get(orderPing), await: pong},
		{name: "unanswered GET", send: get(s.silence), silence: s.silence, deadEnd: true},
		{name: "flood", send: get(orderFlood), await: pong, deadEnd: true},
		{name: "pipelined requests", send: strings.Repeat(get(orderPing), 4), await: pong, deadEnd: true},
		{name: "head of POST", send: s.head("POST", "/app", "Content-Length: "+strconv.Itoa(len(orderPing))+"\r\n")},
		{name: "body of POST", send: orderPing, await: pong},
	}
}

func (s speaker) head(method, path, fields string) string {
	if s.forwardedFor != "" {
		fields += "X-Forwarded-For: " + s.forwardedFor + "\r\n"
	}
	return fmt.Sprintf("%s %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n", method, path, fields)
}

func (s speaker) http2(path, contentType string, message func(string) string) []step {
	frames := func(write func(*http2.Framer)) string {
		var b bytes.Buffer
		write(http2.NewFramer(&b, nil))
		return b.String()
	}
	var block bytes.Buffer
	encoder := hpack.NewEncoder(&block)
	for _, f := range [][2]string{
		{":method", "POST"}, {":scheme", "https"}, {":authority", "localhost"}, {":path", path},
		{"content-type", contentType}, {"te", "trailers"}, {"x-forwarded-for", s.forwardedFor},
	} {
		if f[1] != "" {
			encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1], Sensitive: true}) // so that no block depends on another
		}
	}
	headers := func(stream uint32) string {
		return frames(func(f *http2.Framer) {
			f.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: block.Bytes(), EndHeaders: true})
		})
	}
	data := func(stream uint32, order string) string {
		return frames(func(f *http2.Framer) { f.WriteData(stream, true, []byte(message(order))) })
	}
	request := func(stream uint32, order string) string { return headers(stream) + data(stream, order) }
	cancel := frames(func(f *http2.Framer) { f.WriteRSTStream(3, http2.ErrCodeCancel) })
	return []step{
		{name: "preface", send: http2.ClientPreface + frames(func(f *http2.Framer) { f.WriteSettings() })},
		{name: "HEADERS", send: headers(1)},
		{name: "DATA", send: data(1, orderPing), await: pong},
		{name: "unanswered request", send: request(3, s.silence), silence: s.silence},
		{name: "RST_STREAM", send: cancel},
		{name: "flood", send: request(5, orderFlood), await: pong + pong, deadEnd: true},
		{name: "concurrent requests", send: request(7, orderPing) + request(9, orderPing) + request(11, orderPing), await: pong},
	}
}

// mqttConnect returns a CONNECT of MQTT 3.1.1 without a keepalive, so that idle_timeout applies.
func mqttConnect(clientID string) string { return string(testmqtt.Connect(clientID, 0)) }

func mqttPublish(payload string) string { return mqttPacket(0x30, "\x00\x01t"+payload) }

// mqttPacket takes a body of less than 128 bytes.
func mqttPacket(kind byte, body string) string { return string([]byte{kind, byte(len(body))}) + body }

func grpcMessage(text string) string { return grpcFrame(unknownField(text)) }

func grpcFrame(message string) string {
	return string(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message)))) + message
}

// unknownField returns text in a field of Protocol Buffers that no message of ExHook has.
func unknownField(text string) string {
	return string(binary.AppendUvarint([]byte{15<<3 | 2}, uint64(len(text)))) + text
}
