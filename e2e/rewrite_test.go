package e2e

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestRoutesChangeThePathsOfRequestsAndRedirects(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.URL.Query().Get("to"); to != "" {
			w.Header().Set("Location", to)
			w.WriteHeader(http.StatusFound)
		}
		io.WriteString(w, r.RequestURI)
	}))
	t.Cleanup(app.Close)
	e := start(t, fmt.Sprintf(`
listeners:
  web:
    bind: 127.0.0.1:0
    protocol: http
    routes:
      - {path: /emqx/api/v5/users, refuse: true}
      - {path: /emqx, strip_path: true, upstream: app}
      - {path: /v1, strip_path: true, add_path: /api/v5, upstream: app}
      - {exact_path: "/ws*", strip_path: true, add_path: /mqtt, upstream: app}
      - {exact_path: /status, upstream: app}
      - {path: /named, request_headers: {Host: inner}, upstream: app}
upstreams:
  app: {endpoints: %s}
`, endpoints(app.Listener.Addr().String())))

	for target, want := range map[string]string{
		"/emqx/":                              "200 /",
		"/emqx/clients/a%2Fb?x=%2F":           "200 /clients/a%2Fb?x=%2F",
		"/emqx?page=1":                        "301 /emqx/?page=1",
		"/emqx/?to=/login":                    "302 /emqx/login",
		"/emqx/?to=http://edge.example/login": "302 http://edge.example/emqx/login",
		"/emqx/?to=https://sso.example/login": "302 https://sso.example/login",
		"/v1/nodes":                           "200 /api/v5/nodes",
		"/v1/nodes?to=/api/v5/nodes/1":        "302 /v1/nodes/1",
		"/ws/any?x=1":                         "200 /mqtt?x=1",
		"/status":                             "200 /status",
		"/named?to=http://inner/login":        "302 /login",
		"/named?to=https://inner/login":       "302 https://inner/login",
		"/named?to=http://inner//sso.example": "302 http://inner//sso.example",
		"/status/more":                        "refused",
		"/emqxx":                              "refused",
		"/emqx/api/v5/users":                  "refused",
		"/emqx//api/v5/users":                 "refused",
		"/emqx/x/../api/v5/users":             "refused",
		"/emqx/../emqx/api/v5/users":          "refused",
		"/v1/../v1/nodes":                     "refused",
		"/v1/%2e%2e/%2e%2e/v1/nodes":          "refused",
	} {
		c := dial(t, e.addr("web"))
		fmt.Fprintf(c, "GET %s HTTP/1.1\r\nHost: edge.example\r\n\r\n", target)
		response, err := http.ReadResponse(bufio.NewReader(c), nil)
		must.Succeed(t, err)
		body, err := io.ReadAll(response.Body)
		must.Succeed(t, err)
		response.Body.Close()
		got := fmt.Sprintf("%d %s", response.StatusCode, cmp.Or(response.Header.Get("Location"), string(body)))
		if response.StatusCode >= 400 {
			got = "refused"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}

func TestRequestHeadersReplaceTheClientsInEveryProtocol(t *testing.T) {
	t.Parallel()
	seen := make(chan string, 1)
	report := func(values func(name string) []string) {
		seen <- fmt.Sprint(values("x-real-ip"), values("x-admin"), values("x_admin"), values("x-zone"), values("x-other"))
	}
	const want = "[127.0.0.1] [] [] [route] [kept]"
	web := startFake(t, func(c net.Conn) {
		if r, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
			report(r.Header.Values)
			io.WriteString(c, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
		}
	})
	calls := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		md, _ := metadata.FromIncomingContext(ctx)
		if !namesProbe(fmt.Sprint(md.Get("user-agent"))) {
			report(md.Get)
		}
		return next(ctx, request)
	}))
	grpc_health_v1.RegisterHealthServer(calls, health.NewServer())
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	must.Succeed(t, err)
	go calls.Serve(socket)
	t.Cleanup(calls.Stop)

	e := start(t, fmt.Sprintf(`
listeners:
  all:
    bind: 127.0.0.1:0
    protocol: auto
    request_headers: {X-Real-IP: $remote_addr, X-Admin: "", X-Zone: listener}
    routes:
      - {protocol: http, upstream: app, request_headers: {X-Zone: route}}
      - {protocol: mqtt_ws, upstream: emqx, request_headers: {X-Zone: route}}
      - {protocol: grpc, upstream: calls, request_headers: {X-Zone: route}}
upstreams:
  app: {endpoints: %s}
  emqx: {endpoints: %[1]s}
  calls: {endpoints: %s}
`, endpoints(web.address()), endpoints(socket.Addr().String())))

	const forged = "Host: edge.example\r\nX-Real-IP: 10.0.0.1\r\nx-admin: yes\r\nX_Admin: yes\r\nX-Zone: mine\r\nX-Other: kept\r\n\r\n"
	for protocol, request := range map[string]string{
		"http": "GET / HTTP/1.1\r\n" + forged,
		"mqtt_ws": "GET /mqtt HTTP/1.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n" +
			"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: mqtt\r\n" + forged +
			"\x82\x8f\x00\x00\x00\x00\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01x",
	} {
		_, err := io.WriteString(dial(t, e.addr("all")), request)
		must.Succeed(t, err)
		want := want
		if protocol == "mqtt_ws" { // With its X-Real-IP, the request looks like that of a tunnel's client.
			want = "[127.0.0.2] [] [] [route] [kept]"
		}
		if got := awaitValue(t, "the request", seen); got != want {
			t.Errorf("%s: the endpoint got %s, want %s", protocol, got, want)
		}
	}

	client, err := grpc.NewClient(e.addr("all"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	must.Succeed(t, err)
	defer client.Close()
	ctx := metadata.AppendToOutgoingContext(t.Context(), "x-real-ip", "10.0.0.1", "x-admin", "yes", "x_admin", "yes", "x-zone", "mine", "x-other", "kept")
	_, err = grpc_health_v1.NewHealthClient(client).Check(ctx, &grpc_health_v1.HealthCheckRequest{})
	must.Succeed(t, err)
	if got := awaitValue(t, "the call", seen); got != want {
		t.Errorf("grpc: the endpoint got %s, want %s", got, want)
	}
	if shown := e.call("GET", "/api/v1/config"); strings.Contains(shown, "X-Zone: listener") || !strings.Contains(shown, "$remote_addr") {
		t.Errorf("the API shows literal values, or hides variables: %s", shown)
	}
}
