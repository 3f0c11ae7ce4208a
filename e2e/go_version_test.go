package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/goversion"
	"github.com/mqedge/mqedge/internal/test/must"
)

// The warning about Go's HTTP/2 server is only as good as the list of the listeners that lead there, so an ordinary client tries each kind.
func TestLongTheListenersThatRespondInHTTP2AreThoseThatTheWarningNames(t *testing.T) {
	t.Parallel()
	pki := newAuthority(t)
	certificates := "certificates: [" + pki.server().yaml() + "]"
	const toSite = "upstream: site, protocol: "
	const auto = "upstream: emqx, routes: [{protocol: http, upstream: site}], protocol: auto"
	kinds := map[string]string{
		"http":          toSite + "http",
		"https":         toSite + "http, tls: {" + certificates + "}",
		"https-any":     toSite + "http, tls: {alpn: [any], " + certificates + "}",
		"https-h2":      toSite + "http, tls: {alpn: [h2], " + certificates + "}",
		"https-only-h1": toSite + "http, tls: {alpn: [http/1.1, any], " + certificates + "}",
		"auto":          auto,
		"auto-tls":      auto + ", tls: {alpn: [http/1.1], " + certificates + "}",
		"wss":           "upstream: ws, protocol: mqtt_ws, tls: {" + certificates + "}",
		"mqtts":         "upstream: emqx, tls: {" + certificates + "}",
	}
	config := fmt.Sprintf("upstreams:\n  site: {endpoints: %s}\n  emqx: {endpoints: %s}\n  ws: {endpoints: %s}\nlisteners:\n",
		endpoints(startSite(t, "site")), endpoints(startFake(t, acknowledge).address()), endpoints(startWebSocketBroker(t)))
	for name, settings := range kinds {
		config += fmt.Sprintf("  %s: {bind: '127.0.0.1:0', %s}\n", name, settings)
	}
	e := start(t, config)

	var responding []string
	for name, settings := range kinds {
		var client *tls.Config
		if strings.Contains(settings, "tls:") {
			client = pki.trusting()
			client.NextProtos = []string{"h2"}
		}
		if respondsInHTTP2(t, e.addr(name), client) {
			responding = append(responding, name)
		}
	}
	slices.Sort(responding)
	parsed, problems := configs.Parse("mqedge.yaml", []byte(config))
	must.Succeed(t, problems.Err())
	if named := parsed.HTTP2Listeners(); len(responding) == 0 || !slices.Equal(named, responding) {
		t.Errorf("the warning names %v, but %v respond in HTTP/2", named, responding)
	}

	affected := goversion.HasHTTP2Crash(runtime.Version()) // The same Go has built the test and the program.
	report, _ := doctorOf(t, config, "--offline", "--root", fitHost(t, nil))
	for where, text := range map[string]string{"the log": e.stderr.String(), "doctor's report": report} {
		if strings.Contains(text, goversion.Advisory) != affected {
			t.Errorf("with %s, %s should name the advisory: %t\n%s", runtime.Version(), where, affected, text)
		}
	}
	e.awaitNoProblems()
}

// respondsInHTTP2 sends a request in HTTP/2, whatever the handshake has negotiated. Without a TLS configuration it uses plain TCP.
func respondsInHTTP2(t *testing.T, address string, client *tls.Config) bool {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	transport.DialContext = func(_ context.Context, network, address string) (net.Conn, error) {
		if client == nil {
			return net.Dial(network, address)
		}
		c, err := tls.Dial(network, address, client)
		return struct{ net.Conn }{c}, err // The transport must not see the handshake's result.
	}
	response, err := (&http.Client{Transport: transport, Timeout: patience()}).Get("http://" + address + "/")
	if err != nil {
		t.Logf("%s: %v", address, err)
		return false
	}
	response.Body.Close()
	return true
}
