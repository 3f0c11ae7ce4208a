package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

// eachCallListener runs a test with a listener for gRPC, and with one for all protocols, whose routes need to name gRPC.
func eachCallListener(t *testing.T, test func(t *testing.T, protocol, inRoute string)) {
	t.Parallel()
	t.Run("grpc", func(t *testing.T) { test(t, "grpc", "") })
	t.Run("auto", func(t *testing.T) { test(t, "auto", "protocol: grpc, ") })
}

func TestCallsOnOneConnectionAreRoutedByServiceAndMethod(t *testing.T) {
	eachCallListener(t, func(t *testing.T, protocol, inRoute string) {
		config := fmt.Sprintf(`
listeners:
  front:
    bind: 127.0.0.1:0
    protocol: %s
    routes:
      - {%[2]spath: /shop.Orders/Delete, refuse: true}
      - {%[2]spath: /emqx.exhook.v2.HookProvider, source: [127.0.0.1], upstream: hooks}
      - {%[2]spath: /shop.Orders, upstream: orders}
      - {%[2]spath: "/shop.*", upstream: shop}
      - {refuse: true}
upstreams:
  hooks: {endpoints: [{address: %s}], exhook: {}}
  orders: {endpoints: [{address: %s}]}
  shop: {endpoints: [{address: %s}]}
`, protocol, inRoute, startProvider(t, "127.0.0.1:0", "client.authenticate").addr, startService(t, "orders"), startService(t, "shop"))
		e := start(t, config)
		node := startEMQX(t, e.addr("front"), "emqx@a", insecure.NewCredentials())
		awaitServedBy(t, node.conn, "/shop.Orders/List", "orders")
		awaitServedBy(t, node.conn, "/shop.Stock/List", "shop")
		awaitServedBy(t, node.conn, "/shop.Orders/Delete", "Unimplemented")
		awaitServedBy(t, node.conn, "/shop.Orders/%44elete", "Unimplemented")
		awaitServedBy(t, node.conn, "/other.Service/List", "Unimplemented")
		if _, err := node.load(); err != nil {
			t.Fatal(err)
		}
		if got, err := node.authenticate("device"); err != nil || got != allowed {
			t.Errorf("a hook on the same connection: %q, %v", got, err)
		}
		streamLargeMessages(t, node.conn, "/shop.Orders/Watch")
		if listed, _, _ := run(t, "refused", "--admin", e.admin); !strings.Contains(listed, "/other.Service/List") {
			t.Errorf("mqedge refused:\n%s", listed)
		}

		e.reload(strings.NewReplacer("upstream: orders", "upstream: new", "  orders:", "  new:").Replace(config))
		awaitServedBy(t, node.conn, "/shop.Orders/List", "orders")
		if accepted := e.metrics()[`mqedge_connections_accepted_total{listener="front"}`]; accepted != 1 {
			t.Errorf("the client needed %v connections", accepted)
		}
	})
}

// streamLargeMessages sends more than all windows of flow control hold.
func streamLargeMessages(t *testing.T, c *grpc.ClientConn, method string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience())
	defer cancel()
	stream, err := c.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	must.Succeed(t, err)
	for i := range 12 {
		in, out := bytes.Repeat([]byte{byte(i)}, 2<<20), []byte(nil)
		must.Succeed(t, stream.SendMsg(&in))
		must.Succeed(t, stream.RecvMsg(&out))
		if !bytes.HasSuffix(out, in) {
			t.Fatalf("message %d came back changed", i)
		}
	}
	must.Succeed(t, stream.CloseSend())
	if err := stream.RecvMsg(new([]byte)); err != io.EOF {
		t.Errorf("the stream ends with %v", err)
	}
}

func TestCallsBehindALoadBalancerAreDecidedByTheirClient(t *testing.T) {
	eachCallListener(t, func(t *testing.T, protocol, inRoute string) {
		config := fmt.Sprintf(`
listeners:
  front:
    bind: 127.0.0.1:0
    protocol: %s
    deny: [203.0.113.9]
    websocket: {trust_forwarded: [127.0.0.1]}
    routes:
      - {%ssource: [192.0.2.0/24, 127.0.0.0/8], upstream: inner}
      - {refuse: true}
upstreams:
  inner: {endpoints: [{address: %s}]}
`, protocol, inRoute, startService(t, "inner"))
		e := start(t, config)
		c := startEMQX(t, e.addr("front"), "", insecure.NewCredentials()).conn
		expect := func(client, want string) {
			t.Helper()
			eventually(t, func() string {
				who, told := whoServes(t, c, "/any.Service/Get", "x-forwarded-for", "1.2.3.4, "+client, "x-real-ip", "1.2.3.4")
				if got := who + ": " + told; got != want {
					return fmt.Sprintf("a call of %s: %q, want %q", client, got, want)
				}
				return ""
			})
		}
		expect("192.0.2.7", "inner: 192.0.2.7, 127.0.0.1 | 192.0.2.7")
		expect("198.51.100.1", codes.Unimplemented.String()+": ")
		expect("203.0.113.9", codes.PermissionDenied.String()+": ")

		untrusted := strings.Replace(config, "trust_forwarded: [127.0.0.1]", "trust_forwarded: [127.0.0.2]", 1)
		e.reload(untrusted)
		expect("203.0.113.9", "inner: ")
		e.reload(strings.Replace(untrusted, "deny: [203.0.113.9]", "deny: [127.0.0.1]", 1))
		expect("192.0.2.7", codes.PermissionDenied.String()+": ")
	})
}

func TestALoadBalancerCanSendRequestsOverHTTP2ToAPortThatAlsoHasCalls(t *testing.T) {
	t.Parallel()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusAccepted) }))
	t.Cleanup(site.Close)
	e := start(t, fmt.Sprintf(`
listeners:
  front:
    bind: 127.0.0.1:0
    protocol: auto
    websocket: {trust_forwarded: [127.0.0.1]}
    routes:
      - {protocol: grpc, source: [192.0.2.0/24], upstream: inner}
      - {protocol: http, upstream: site}
upstreams:
  inner: {endpoints: [{address: %s}]}
  site: {endpoints: [{address: %s}]}
`, startService(t, "inner"), site.Listener.Addr()))
	for _, waits := range []bool{false, true} {
		if got := statusOverHTTP2(t, e.addr("front"), waits); got != "202" {
			t.Errorf("status %s; the client waited for settings: %v", got, waits)
		}
	}
}

// statusOverHTTP2 sends GET / and returns the status. Like Envoy it sends the request with the preface, unless it waits for the
// server's settings like HAProxy.
func statusOverHTTP2(t *testing.T, addr string, waits bool) string {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	must.Succeed(t, err)
	defer c.Close()
	c.SetDeadline(time.Now().Add(patience()))
	out := bytes.NewBufferString(http2.ClientPreface)
	frames := http2.NewFramer(out, c)
	frames.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	must.Succeed(t, frames.WriteSettings())
	for sent := false; ; waits = false {
		if !waits && !sent {
			sent = true
			must.Succeed(t, frames.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, EndStream: true, EndHeaders: true, BlockFragment: []byte("\x82\x86\x84\x01\x04site")}))
		}
		_, err = out.WriteTo(c)
		must.Succeed(t, err)
		f, err := frames.ReadFrame()
		must.Succeed(t, err)
		if settings, ok := f.(*http2.SettingsFrame); ok && !settings.IsAck() {
			must.Succeed(t, frames.WriteSettingsAck())
		}
		if _, ended := f.(*http2.GoAwayFrame); ended {
			t.Fatal(f)
		}
		if head, ok := f.(*http2.MetaHeadersFrame); ok {
			return head.PseudoValue("status")
		}
	}
}

func TestCallsOfAnOpenConnectionFollowReloadsAndListFiles(t *testing.T) {
	eachCallListener(t, func(t *testing.T, protocol, inRoute string) {
		nodes := filepath.Join(t.TempDir(), "nodes.txt")
		mustWrite(t, nodes, []byte("127.0.0.1\n"))
		config := fmt.Sprintf(`
listeners:
  front:
    bind: 127.0.0.1:0
    protocol: %s
    routes:
      - {%[2]ssource_file: %s, upstream: a}
      - {%[2]ssource: [192.0.2.1], upstream: b}
upstreams:
  a: {endpoints: [{address: %[4]s}]}
  b: {endpoints: [{address: %s}]}
`, protocol, inRoute, nodes, startService(t, "a"), startService(t, "b"))
		e := start(t, config)
		c := startEMQX(t, e.addr("front"), "", insecure.NewCredentials()).conn
		awaitServedBy(t, c, "/any.Service/Get", "a")
		mustWrite(t, nodes, []byte("127.0.0.2\n"))
		awaitServedBy(t, c, "/any.Service/Get", "Unimplemented")
		e.reload(strings.Replace(config, "192.0.2.1", "127.0.0.1", 1))
		awaitServedBy(t, c, "/any.Service/Get", "b")
	})
}

func TestRefusingTheRestOfAWebSiteLeavesTheCallsOfALaterRoute(t *testing.T) {
	t.Parallel()
	e := start(t, fmt.Sprintf(`
listeners:
  front:
    bind: 127.0.0.1:0
    protocol: auto
    routes:
      - {path: /any.Service/Delete, refuse: true}
      - {path: /, refuse: true}
      - {protocol: grpc, upstream: inner}
upstreams:
  inner: {endpoints: [{address: %s}]}
`, startService(t, "inner")))
	c := startEMQX(t, e.addr("front"), "", insecure.NewCredentials()).conn
	awaitServedBy(t, c, "/any.Service/Get", "inner")
	awaitServedBy(t, c, "/any.Service/Delete", "Unimplemented")
}
