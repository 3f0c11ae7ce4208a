package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// startGuarded starts a hook server that serves only below /hooks, and only with a token. It quotes a wrong token in its error.
func startGuarded(t testing.TB, addr, token string) *provider {
	t.Helper()
	l := testport.ListenAt(t, addr)
	p := &provider{addr: l.Addr().String(), only: "hooks/", hooks: []string{"client.authenticate", "client.connected"}}
	p.instead = func(_ grpc.ServerStream, method string, _ []byte) ([]byte, error) {
		if method == "Check" {
			return []byte{0x08, 1}, nil // SERVING
		}
		return nil, nil
	}
	p.Server = grpc.NewServer(grpc.ForceServerCodec(raw{}), grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		if got := metadata.ValueFromIncomingContext(stream.Context(), "authorization"); !slices.Equal(got, []string{"Bearer " + token}) {
			return status.Errorf(codes.Unauthenticated, "wrong token in %s", got)
		}
		return p.answer(nil, stream)
	}))
	var served sync.WaitGroup
	served.Go(func() { p.Serve(l) })
	t.Cleanup(func() {
		p.Stop()
		served.Wait()
	})
	return p
}

func guarding(token, addr string) string {
	return fmt.Sprintf(`
listeners:
  hooks:
    bind: 127.0.0.1:0
    protocol: grpc
    request_headers: {Authorization: Bearer %s}
    routes: [{path: /emqx.exhook.v2.HookProvider, add_path: /hooks, upstream: hooks}]
upstreams:
  hooks:
    endpoints: %s
    exhook: {early_ack: [client.connected], hooks: [{name: client.authenticate}, {name: client.connected}]}
    health: {active: {type: grpc, interval: 100ms, timeout: 10s}}
`, token, endpoints(addr))
}

func (p *provider) awaitReceived(t testing.TB, calls ...string) {
	t.Helper()
	eventually(t, func() string {
		if got := p.received(); slices.ContainsFunc(calls, func(call string) bool { return !slices.Contains(got, call) }) {
			return fmt.Sprintf("the hook server has accepted %q, want %q", got, calls)
		}
		return ""
	})
}

func TestEveryCallToAHookServerHasTheCurrentTokenAndThePrefix(t *testing.T) {
	t.Parallel()
	p := startGuarded(t, "127.0.0.1:0", "token-at-start")
	e := startUpgradableWith(t, mqedge, guarding("token-at-start", p.addr))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	must.Value(node.load())(t)
	p.awaitReceived(t, "Check", "OnProviderLoaded")
	if reply := must.Value(node.authenticate("device"))(t); reply != allowed {
		t.Errorf("the client got %q", reply)
	}

	// A notification waits while the token changes, and a new hook server gets the OnProviderLoaded that mqedge has kept.
	for _, event := range []string{"reload", "upgrade"} {
		p.Stop()
		must.Succeed(t, node.notify("OnClientConnected", event))
		token := "token-after-" + event
		if event == "reload" {
			e.reload(guarding(token, p.addr))
		} else {
			e.configure(guarding(token, p.addr))
			e.upgrade()
		}
		p = startGuarded(t, p.addr, token)
		p.awaitReceived(t, "Check", "OnProviderLoaded", "OnClientConnected "+event)
	}
	node.unloadHooks()
	p.awaitReceived(t, "OnProviderUnloaded")
}

func TestARejectedTokenIsNotShownAndAReloadCorrectsIt(t *testing.T) {
	t.Parallel()
	p := startGuarded(t, "127.0.0.1:0", "right-secret")
	e := start(t, guarding("wrong-secret", p.addr))
	node := startEMQX(t, e.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
	must.Value(node.load())(t)
	shown := e.awaitLog("OnProviderLoaded failed", "wrong token") + e.awaitLog("grpc.health.v1", "wrong token") + e.call("GET", "/api/v1/status")
	if strings.Contains(shown, "wrong-secret") {
		t.Errorf("the token is shown: %s", shown)
	}
	e.reload(guarding("right-secret", p.addr))
	p.awaitReceived(t, "Check", "OnProviderLoaded")
}
