package e2e

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// awaitRefusal returns the output of mqedge refused on one line, once it lists a client with the reason.
func (e *edge) awaitRefusal(reason string) (said string) {
	e.t.Helper()
	testwait.Until(e.t, "refused lists a client with "+reason, func() bool {
		said = strings.Join(strings.Fields(e.command("refused")), " ")
		return strings.Contains(said, reason)
	})
	return said
}

func TestRefusedNamesTheSuiteThatTheListLacks(t *testing.T) {
	t.Parallel()
	const (
		listed = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
		needed = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"
	)
	pair := newAuthority(t).issue("rsa", ca.Leaf{DNSNames: []string{"edge.example"}, RSA: true})
	config := fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s], cipher_suites: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pair.yaml(), listed, endpoints(startBroker(t).Addr()))
	e := start(t, config)
	device := &tls.Config{
		InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256},
	}
	if _, err := tls.Dial("tcp", e.addr("mqtts"), device); err == nil {
		t.Fatal("the handshake succeeded without a common suite")
	}
	said := e.awaitRefusal("tls_failed")
	if !strings.Contains(said, "add "+needed+" to tls.cipher_suites") || strings.Contains(said, "tls.legacy") {
		t.Errorf("mqedge refused prints %q, want only the advice to add %s", said, needed)
	}
	e.reload(strings.Replace(config, listed, listed+", "+needed, 1))
	must.Value(tls.Dial("tcp", e.addr("mqtts"), device))(t).Close()
}

// A clientTry connects once, and ignores the result. It sends the cookie if its protocol has a header.
type clientTry func(t *testing.T, addr string, config *tls.Config, cookie string)

func tryWithMQTT(t *testing.T, addr string, config *tls.Config, _ string) {
	if c, err := tls.Dial("tcp", addr, config); err == nil {
		t.Cleanup(func() { c.Close() })
		c.Write([]byte(smallestConnect))
	}
}

func tryWithoutTLS(t *testing.T, addr string, _ *tls.Config, _ string) {
	c := must.Value(net.Dial("tcp", addr))(t)
	t.Cleanup(func() { c.Close() })
	c.Write([]byte(smallestConnect))
}

func tryThroughBalancer(t *testing.T, addr string, _ *tls.Config, _ string) {
	c := must.Value(net.Dial("tcp", addr))(t)
	t.Cleanup(func() { c.Close() })
	c.Write([]byte("PROXY TCP4 192.0.2.1 192.0.2.2 40000 8883\r\n" + smallestConnect))
}

const smallestConnect = "\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00"

func tryWithWebSocket(t *testing.T, addr string, config *tls.Config, cookie string) {
	dialer := websocket.Dialer{TLSClientConfig: config, Subprotocols: []string{"mqtt"}}
	if c, _, err := dialer.Dial("wss://"+addr+"/mqtt", http.Header{"Cookie": {cookie}}); err == nil {
		t.Cleanup(func() { c.Close() })
		c.WriteMessage(websocket.BinaryMessage, []byte(smallestConnect))
	}
}

func tryWithHTTP(version int) clientTry {
	return func(t *testing.T, addr string, config *tls.Config, cookie string) {
		transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: version == 2}
		defer transport.CloseIdleConnections()
		request := must.Value(http.NewRequestWithContext(t.Context(), "GET", "https://"+addr+"/", nil))(t)
		request.Header.Set("Cookie", cookie)
		if response, err := transport.RoundTrip(request); err == nil {
			response.Body.Close()
		}
	}
}

func tryWithGRPC(t *testing.T, addr string, config *tls.Config, cookie string) {
	dial := grpc.WithTransportCredentials(credentials.NewTLS(config))
	c := must.Value(grpc.NewClient(addr, dial, grpc.WithDefaultCallOptions(grpc.ForceCodec(raw{}))))(t)
	defer c.Close()
	c.Invoke(metadata.AppendToOutgoingContext(t.Context(), "cookie", cookie), "/shop.Orders/List", new([]byte), new([]byte))
}

// startFront starts an edge whose listener has these keys. TLS in them stands for a tls section.
func startFront(t *testing.T, keys string) *edge {
	keys = strings.Replace(keys, "TLS", "tls: {certificates: ["+newAuthority(t).server().yaml()+"]}", 1)
	return start(t, fmt.Sprintf("listeners:\n  front: {bind: 127.0.0.1:0, %s}\nupstreams:\n  app: {endpoints: %s}\n",
		keys, endpoints(startBroker(t).Addr())))
}

func TestLongRefusedSaysThatAHeaderIsTooLarge(t *testing.T) {
	t.Parallel()
	const (
		want = "header is too large"
		auto = "protocol: auto, routes: [{protocol: mqtt_ws, upstream: app}]"
		// Protocol detection stops after 64 KiB, but its last read can double that. A smaller header may still be detected as a WebSocket.
		neverDetected = 160 << 10
	)
	for name, c := range map[string]struct {
		keys   string
		client clientTry
		size   int
		reason string
	}{
		"mqtt_ws":               {"protocol: mqtt_ws, upstream: app", tryWithWebSocket, 17 << 10, "not_websocket"},
		"auto, WebSocket":       {auto, tryWithWebSocket, 17 << 10, "not_websocket"},
		"auto, large WebSocket": {auto, tryWithWebSocket, neverDetected, "bad_request"},
		"http":                  {"protocol: http, upstream: app", tryWithHTTP(1), 80 << 10, "bad_request"},
		"grpc":                  {"protocol: grpc, upstream: app", tryWithGRPC, 17 << 10, "bad_request"},
		"grpc, long field":      {"protocol: grpc, upstream: app", tryWithGRPC, 80 << 10, "bad_request"},
		"grpc, long block":      {"protocol: grpc, upstream: app", tryWithGRPC, 160 << 10, "bad_request"},
	} {
		t.Run(name, func(t *testing.T) {
			e := startFront(t, c.keys+", TLS")
			c.client(t, e.addr("front"), &tls.Config{InsecureSkipVerify: true}, strings.Repeat("a", c.size))
			said := e.awaitRefusal(c.reason)
			if !strings.Contains(said, want) || !strings.Contains(said, "smaller header") || strings.Contains(said, "protocol and port") {
				t.Errorf("mqedge refused prints %q, want %q and the advice to send a smaller header", said, want)
			}
		})
	}
}

func TestRefusedListsALargeHeaderAmongTheCausesOfAnHTTP2Error(t *testing.T) {
	t.Parallel()
	e := startFront(t, "protocol: http, upstream: app, TLS")
	c := must.Value(tls.Dial("tcp", e.addr("front"), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}))(t)
	defer c.Close()
	// Go's own client would not send a header that exceeds the limit in the server's settings.
	var block bytes.Buffer
	must.Succeed(t, hpack.NewEncoder(&block).WriteField(hpack.HeaderField{Name: "cookie", Value: strings.Repeat("a", 80<<10)}))
	must.Value(c.Write([]byte(http2.ClientPreface)))(t)
	const frameSize = 16 << 10
	frames := http2.NewFramer(c, nil)
	must.Succeed(t, frames.WriteSettings())
	must.Succeed(t, frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: block.Next(frameSize)}))
	for block.Len() > 0 {
		part := block.Next(frameSize)
		frames.WriteContinuation(1, block.Len() == 0, part) // This fails if the edge has closed the connection already.
	}
	if said, want := e.awaitRefusal("bad_request"), "or its header is too large"; !strings.Contains(said, want) {
		t.Errorf("mqedge refused prints %q, want %q", said, want)
	}
}

func TestRefusedNamesBothAMissingServerNameAndTheWebSocketPath(t *testing.T) {
	t.Parallel()
	e := startFront(t, "protocol: mqtt_ws, TLS, routes: [{sni: edge.example, upstream: app}, {path: /other, upstream: app}]")
	tryWithWebSocket(t, e.addr("front"), &tls.Config{InsecureSkipVerify: true}, "a=b")
	said := e.awaitRefusal("no_route")
	for _, want := range []string{"the client sent no server name", `its WebSocket path is "/mqtt"`, "check the client's path"} {
		if !strings.Contains(said, want) {
			t.Errorf("mqedge refused prints %q, want %q", said, want)
		}
	}
}

func TestLongRefusedSaysThatAServerNameIsMissingOnlyIfOneWouldHelp(t *testing.T) {
	t.Parallel()
	const (
		byName  = "routes: [{sni: edge.example, upstream: app}]"
		missing = "the client sent no server name"
		noRoute = "matches no route"
	)
	auto := func(protocol string) string {
		return "protocol: auto, TLS, routes: [{protocol: " + protocol + ", sni: edge.example, upstream: app}]"
	}
	for name, c := range map[string]struct {
		keys       string
		client     clientTry
		serverName string
		want       string
	}{
		"passthrough":         {"protocol: tcp, " + byName, tryWithMQTT, "", missing},
		"passthrough, no TLS": {"protocol: tcp, " + byName, tryWithoutTLS, "", "the client does not use TLS"},
		"tcp":                 {"protocol: tcp, TLS, " + byName, tryWithMQTT, "", missing},
		"mqtt":                {"TLS, " + byName, tryWithMQTT, "", missing},
		"mqtt_ws":             {"protocol: mqtt_ws, TLS, " + byName, tryWithWebSocket, "", missing},
		"http":                {"protocol: http, TLS, " + byName, tryWithHTTP(2), "", missing},
		"grpc":                {"protocol: grpc, TLS, " + byName, tryWithGRPC, "", missing},
		"grpc, by the call": {
			"protocol: grpc, TLS, routes: [{sni: edge.example, upstream: app}, {path: /other, upstream: app}]", tryWithGRPC, "", missing,
		},
		"load balancer":   {"proxy_protocol: {trust: [127.0.0.1]}, " + byName, tryThroughBalancer, "", "load balancer passes the name on"},
		"auto, MQTT":      {auto("mqtt"), tryWithMQTT, "", missing},
		"auto, WebSocket": {auto("mqtt_ws"), tryWithWebSocket, "", missing},
		"auto, HTTP":      {auto("http"), tryWithHTTP(1), "", missing},
		"auto, gRPC":      {auto("grpc"), tryWithGRPC, "", missing},

		"another name":     {"TLS, " + byName, tryWithMQTT, "other.example", noRoute},
		"another protocol": {auto("mqtt"), tryWithHTTP(1), "", noRoute},
		"another source":   {"TLS, routes: [{sni: edge.example, source: [10.0.0.0/8], upstream: app}]", tryWithMQTT, "", noRoute},
		"refused earlier": {
			"TLS, routes: [{source: [127.0.0.1], refuse: true}, {sni: edge.example, upstream: app}]", tryWithMQTT, "", noRoute,
		},
		"a name is refused": {
			"TLS, routes: [{sni: edge.example, refuse: true}, {client_id: gateway, upstream: app}]", tryWithMQTT, "", noRoute,
		},
	} {
		t.Run(name, func(t *testing.T) {
			e := startFront(t, c.keys)
			c.client(t, e.addr("front"), &tls.Config{InsecureSkipVerify: true, ServerName: c.serverName}, "a=b")
			if said := e.awaitRefusal("no_route"); !strings.Contains(said, c.want) {
				t.Errorf("mqedge refused prints %q, want %q", said, c.want)
			}
		})
	}
}
