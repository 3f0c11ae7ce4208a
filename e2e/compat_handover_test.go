package e2e

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/discovery/kubernetes/kubetest"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/reconnect"
)

func TestCompatConvertedHooksAreServedAfterAHandoverBesideAServerWithoutExHook(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		passwords := (&provider{hooks: []string{"client.authenticate"}, only: "emqx.exhook.v3."}).start(t, "127.0.0.1:0", nil)
		stranger := (&provider{only: "another.Service"}).start(t, "127.0.0.1:0", nil)
		l := startUpgradableWith(t, first, hooking("exhook: {}", passwords, stranger))
		node := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
		must.Value(node.load())(t)
		l.upgradeTo(second)
		if got, err := node.authenticate("device"); err != nil || got != allowed {
			t.Errorf("the login got %q, %v, want the hook server's response", got, err)
		}
		l.awaitProblem("endpoint_down", stranger.addr)
	})
}

func TestCompatANodeThatLacksAHookStaysReportedAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		presence, passwords := startProvider(t, "127.0.0.1:0", "client.connected"), startProvider(t, "127.0.0.1:0", "client.authenticate")
		l := startUpgradableWith(t, first, hooking("exhook: {}", presence))
		earlier := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
		must.Value(earlier.load())(t)
		l.reload(hooking("exhook: {}", presence, passwords))
		l.awaitProblem("hooks_differ", "client.authenticate")
		later := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.2", insecure.NewCredentials())
		if hooks := must.Value(later.load())(t); !strings.Contains(hooks, "client.authenticate") {
			t.Fatalf("the later node got the hooks %q, want client.authenticate among them", hooks)
		}
		l.upgradeTo(second)
		must.Succeed(t, earlier.notify("OnClientConnected", "device")) // This shows that the node still runs.
		// The list of problems would prove nothing here, because it is handed over too.
		eventually(t, func() string {
			if drift := l.upstream("hooks").ExHook.Drift; len(drift) != 1 || drift[0].Node != earlier.node {
				return fmt.Sprintf("the nodes that lack hooks = %+v, want only %s", drift, earlier.node)
			}
			return ""
		})
	})
}

func TestCompatMissedKeepalivesStillExplainReconnectsAfterAHandover(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		l := startUpgradableWith(t, first, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, mqtt: {keepalive_multiplier: 1.5}}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(startFake(t, acknowledge).address())))
		for range 2 * reconnect.Threshold {
			must.Value(introduce(dial(t, l.addr("mqtt")), "silent", 1))(t)
		}
		l.awaitActive("mqtt", 0)
		l.upgradeTo(second)
		eventually(t, func() string {
			if out := l.command("reconnects", "--json"); !strings.Contains(out, "keeps missing its keepalive") {
				return "the report does not name the keepalive:\n" + out
			}
			return ""
		})
	})
}

func TestCompatClientsThatAreStillConnectingAreHandedOverLate(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		pki := newAuthority(t)
		l := startUpgradableWith(t, first, fmt.Sprintf(`
drain: {over: 5m, deadline: 10m}
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, mqtt: {connect_timeout: 10m}, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(startFake(t, acknowledge).address())))

		// Each old process keeps one client. That of the first passes through the second process on its way to the third.
		var slow []*tls.Conn
		var previous int
		for _, program := range []string{second, first} {
			c := tls.Client(dial(t, l.addr("mqtts")), pki.trusting())
			must.Succeed(t, c.Handshake())
			slow, previous = append(slow, c), l.current()
			l.install(program)
			l.upgrade()
		}
		var devices []*device
		for i, c := range slow {
			devices = append(devices, must.Value(introduce(c, fmt.Sprint("slow-", i), 600))(t))
		}
		if oldest, next := l.exit(), l.awaitEnd(previous); oldest != 0 || next > 0 {
			t.Errorf("exit codes %d and %d of the old processes", oldest, next)
		}
		for _, d := range devices {
			must.Succeed(t, d.ping())
			must.Succeed(t, d.leave())
		}
	})
}

func TestCompatDiscoveredEndpointsSurviveAHandoverWhileTheirSourcesAreAway(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		c, names, api, pod := newCluster(t), startNameServer(t), kubetest.Start(t), startPod(t, "emqx-0")
		byDNS, byGossip := startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
		names.set("127.0.0.1")
		api.Put(pod)
		agent := c.agentWith(announced(byGossip))
		l := newUpgradable(t, fmt.Sprintf(`
listeners:
  dns: {bind: 127.0.0.1:0, upstream: dns}
  gossip: {bind: 127.0.0.1:0, upstream: gossip}
  pods: {bind: 127.0.0.1:0, upstream: pods}
upstreams:
  dns: {dns: {name: emqx.example.com, port: %d, resolver: '%s'}}
  gossip: {gossip: emqx}
  pods: {%s}
`, portOf(t, byDNS), names.LocalAddr(), fromKubernetes)+c.section(""))
		mustWrite(t, l.path("keys"), []byte(c.keys))
		l.cmd.Env = append(l.cmd.Env, api.Environ()...)
		l.install(first)
		l.launch()
		l.awaitReady()
		discovered := map[string]string{"dns": byDNS, "gossip": byGossip, "pods": pod.Address}
		for upstream, address := range discovered {
			l.awaitEndpoints(upstream, address)
		}

		names.set()
		api.Refuse(http.StatusServiceUnavailable, "list")
		agent.signal(syscall.SIGKILL)
		agent.exit()
		l.upgradeTo(second)
		for name := range discovered {
			must.Succeed(t, mustConnect(t, l.addr(name), nil, "served-by-"+name).leave())
		}
	})
}
