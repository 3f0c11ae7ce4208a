package e2e

import (
	"bufio"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/pires/go-proxyproto"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// properHandshake claims another address than the client has. No listener of these tests trusts that claim.
const properHandshake = "GET /mqtt?a=b HTTP/1.1\r\nHost: open.example\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
	"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mqtt\r\n" +
	"X-Forwarded-For: 203.0.113.9\r\n\r\n"

// sloppyClient describes how a client departs from a proper handshake.
type sloppyClient struct {
	old, new  string // Every old in properHandshake is replaced by new.
	lateLines string // It follows the response, and precedes the first frame.
	impatient bool   // The first frame is sent together with the request.
}

func sloppyClients() map[string]sloppyClient {
	return map[string]sloppyClient{
		"a key of 15 bytes":        {old: "dGhlIHNhbXBsZSBub25jZQ==", new: "ZmlmdGVlbi1ieXRlcy1r"},
		"UTF-8 in the query":       {old: "a=b", new: "a=küche"},
		"# in the query":           {old: "a=b", new: "a=b#/../c"},
		"HTTP 1.0":                 {old: "HTTP/1.1", new: "HTTP/1.0"},
		"Connection: close":        {old: "Connection: Upgrade", new: "Connection: close"},
		"no Connection":            {old: "Connection: Upgrade\r\n", new: ""},
		"version 7":                {old: "Version: 13", new: "Version: 7"},
		"version 8":                {old: "Version: 13", new: "Version: 8"},
		"LF alone":                 {old: "\r\n", new: "\n"},
		"empty lines":              {old: "\r\n\r\n", new: "\r\n\r\n\r\n\n"},
		"a late empty line":        {lateLines: "\r\n"},
		"CONNECT with the request": {impatient: true},
	}
}

// login returns the greeting of the endpoint, or "" if the client is refused.
func (s sloppyClient) login(t *testing.T, addr, host string) string {
	request := strings.ReplaceAll(properHandshake, s.old, s.new)
	request = strings.Replace(request, "open.example", host, 1)
	afterResponse := s.lateLines + binaryFrame(testmqtt.Connect("sloppy", 0))
	if s.impatient {
		request, afterResponse = request+afterResponse, ""
	}
	c := dial(t, addr)
	must.Value(io.WriteString(c, request))(t)
	r := bufio.NewReader(c)
	response := must.Value(http.ReadResponse(r, nil))(t)
	defer response.Body.Close()
	if response.StatusCode != http.StatusSwitchingProtocols {
		return ""
	}
	_, fromKey, _ := strings.Cut(request, "Sec-WebSocket-Key: ")
	if got, want := response.Header.Get("Sec-WebSocket-Accept"), acceptOf(strings.Fields(fromKey)[0]); got != want {
		t.Errorf("Sec-WebSocket-Accept = %q, want %q", got, want)
	}
	must.Value(io.WriteString(c, afterResponse))(t)
	if connack := readShortFrame(r); connack != string(acceptingConnack()) {
		return ""
	}
	const beforeTopic = 4
	message := readShortFrame(r)
	return message[min(beforeTopic, len(message)):]
}

func TestSloppyWebSocketClientsAreServedWithoutEscapingTheRules(t *testing.T) {
	t.Parallel()
	e := startEveryWebSocketListener(t)
	for _, listener := range []string{"mqtt_ws", "terminate", "auto", "http"} {
		for name, client := range sloppyClients() {
			t.Run(listener+"/"+name, func(t *testing.T) {
				if got := client.login(t, e.addr(listener), "open.example"); got != "127.0.0.2" {
					t.Errorf("the endpoint takes the client for %q, want the address for the clients of a local proxy", got)
				}
				if got := client.login(t, e.addr(listener), "closed.example"); got != "" {
					t.Errorf("the endpoint has served %q, although a route refuses the client", got)
				}
			})
		}
	}
}

func TestAFaultyCloseFrameEndsATerminatedWebSocketInAnOrderlyWay(t *testing.T) {
	t.Parallel()
	for name, closeFrame := range map[string]string{
		"Paho Java":    string(clientFrame(websocket.CloseMessage, []byte("1000"))),
		"Paho C 1.3.1": string(serverFrame(websocket.CloseMessage, []byte{0x03, 0xe8})),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			received := make(chan string, 1)
			node := startFake(t, func(c net.Conn) {
				r := bufio.NewReader(c)
				readPacket(r)
				c.Write(acceptingConnack())
				rest, _ := io.ReadAll(r)
				received <- string(rest)
			})
			e := start(t, fmt.Sprintf(`
listeners:
  ws: {bind: 127.0.0.1:0, protocol: mqtt_ws, websocket: {terminate: true}, upstream: emqx}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
			c := dial(t, e.addr("ws"))
			must.Value(io.WriteString(c, properHandshake+binaryFrame(testmqtt.Connect(name, 0))))(t)
			r := bufio.NewReader(c)
			must.Value(http.ReadResponse(r, nil))(t).Body.Close()
			readShortFrame(r)

			last := string(testmqtt.Packet(packetPublish, testmqtt.String("last"))) + "\xe0\x00"
			must.Value(io.WriteString(c, binaryFrame([]byte(last))+closeFrame))(t)
			if got := awaitValue(t, "the end of the stream", received); got != last {
				t.Errorf("the node got %q, want %q", got, last)
			}
			c.Close()
			if line := e.awaitAccess("mqtt_client_id", name); line["reason"] != "client_closed" {
				t.Errorf("access log = %v, want the reason client_closed", line)
			}
		})
	}
}

// startEveryWebSocketListener starts each kind of listener that serves WebSockets. All refuse the host closed.example at the path /mqtt.
func startEveryWebSocketListener(t *testing.T, environment ...string) *edge {
	const refusing = "{host: closed.example, path: /mqtt, refuse: true}"
	webSocketNode := endpoints(startFake(t, greetForwardedClient).address())
	e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt_ws:   {bind: 127.0.0.1:0, protocol: mqtt_ws, routes: [%[1]s], upstream: ws}
  terminate: {bind: 127.0.0.2:0, protocol: mqtt_ws, routes: [%[1]s], upstream: tcp, websocket: {terminate: true}}
  auto:      {bind: 127.0.0.3:0, protocol: auto, routes: [%[1]s, {protocol: mqtt_ws, upstream: ws}]}
  http:      {bind: 127.0.0.4:0, protocol: http, routes: [%[1]s], upstream: web}
upstreams:
  ws:  {endpoints: %[2]s}
  web: {endpoints: %[2]s}
  tcp: {endpoints: %[3]s, send_proxy: v2}
`, refusing, webSocketNode, endpoints(startFake(t, greetProxiedClient).address())))
	e.cmd.Env = append(e.cmd.Env, environment...)
	e.launch()
	e.awaitReady()
	return e
}

// greetForwardedClient is a WebSocket endpoint that accepts any key and version, as EMQX does, but needs an upgrade of HTTP/1.1. After the
// CONNACK, it sends the client's X-Forwarded-For as the topic of a message.
func greetForwardedClient(c net.Conn) {
	r := bufio.NewReader(c)
	request, err := http.ReadRequest(r)
	if err != nil || request.Proto != "HTTP/1.1" || request.Header.Get("Connection") != "Upgrade" {
		return
	}
	fmt.Fprintf(c, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Protocol: mqtt\r\n"+
		"Sec-WebSocket-Accept: %s\r\n\r\n", acceptOf(request.Header.Get("Sec-WebSocket-Key")))
	if first, err := r.ReadByte(); err != nil || first != finalFrame|websocket.BinaryMessage {
		return
	}
	for _, packet := range greetingPackets(strings.Join(request.Header.Values("X-Forwarded-For"), ", ")) {
		c.Write(serverFrame(websocket.BinaryMessage, packet))
	}
	io.Copy(io.Discard, r)
}

// greetProxiedClient is like greetForwardedClient, for plain MQTT and the address in a PROXY header.
func greetProxiedClient(c net.Conn) {
	r := bufio.NewReader(c)
	header, err := proxyproto.Read(r)
	if err != nil {
		return
	}
	readPacket(r)
	client, _, _ := header.IPs()
	for _, packet := range greetingPackets(client.String()) {
		c.Write(packet)
	}
	io.Copy(io.Discard, r)
}

func greetingPackets(topic string) [][]byte {
	return [][]byte{acceptingConnack(), testmqtt.Packet(packetPublish, testmqtt.String(topic))}
}

func acceptingConnack() []byte { return []byte{packetConnack, 2, 0, 0} }

// acceptOf returns Sec-WebSocket-Accept for a key (RFC 6455 section 4.2.2).
func acceptOf(key string) string {
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	return base64.StdEncoding.EncodeToString(sum[:])
}

func binaryFrame(payload []byte) string { return string(clientFrame(websocket.BinaryMessage, payload)) }

// readShortFrame returns the payload of a server's frame of less than 126 bytes, or "" at the end of the stream.
func readShortFrame(r *bufio.Reader) string {
	_, payload, _ := readPacket(r) // Such a frame has the same layout as an MQTT packet.
	return string(payload)
}
