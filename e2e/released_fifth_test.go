package e2e

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// These tests cover the formats that the fifth release has added: the history of logins, and late handovers. Each format is written by
// either version and read by the other.

// inBothOrdersSinceTheFifth runs a test in both orders with each release that has these formats.
func inBothOrdersSinceTheFifth(t *testing.T, test func(t *testing.T, first, second string)) {
	withReleases(t, func(t *testing.T, r release) { r.inBothOrders(t, test) }, fifthRelease, sixthRelease)
}

func TestCompatTheFleetThatIsLockedOutIsRememberedAfterAHandover(t *testing.T) {
	inBothOrdersSinceTheFifth(t, func(t *testing.T, first, second string) {
		node := startFake(t, acknowledge)
		l := startUpgradableWith(t, first, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, routes: [{client_id: "known-*", upstream: emqx}]}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
		addr := l.addr("mqtt")
		var fleet []*device
		for i := range 12 {
			fleet = append(fleet, must.Value(introduce(dial(t, addr), fmt.Sprint("known-", i), 600))(t))
		}
		repeatedly(t, func(n int) { knock(addr, testmqtt.Connect(fmt.Sprint("renamed-", n%20), 0)) })
		l.awaitProblem("logins_refused", "it serves 12 clients")
		for _, d := range fleet {
			must.Succeed(t, d.leave())
		}

		// The new process has never seen the fleet, so it knows its size only from the history.
		l.upgradeTo(second)
		const beforePeak = "it serves 0 of recently "
		message := l.awaitProblem("logins_failing", beforePeak).Message
		_, rest, _ := strings.Cut(message, beforePeak)
		var peak int
		must.Value(fmt.Sscan(rest, &peak))(t)
		if peak < len(fleet) { // It can be more, because a refused client is connected for a moment.
			t.Error(message)
		}
	})
}

func TestCompatClientsThatAreStillConnectingAreHandedOverLate(t *testing.T) {
	inBothOrdersSinceTheFifth(t, func(t *testing.T, first, second string) {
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
