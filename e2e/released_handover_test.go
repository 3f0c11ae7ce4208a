package e2e

import (
	"crypto/tls"
	"fmt"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestCompatConvertedHooksAreServedAfterAHandoverBesideAServerWithoutExHook(t *testing.T) {
	releases.with(negotiatedHooks).inBothOrders(t, func(t *testing.T, first, second string) {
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

func TestCompatClientsThatAreStillConnectingAreHandedOverLate(t *testing.T) {
	releases.with(lateHandover).inBothOrders(t, func(t *testing.T, first, second string) {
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
