package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

var (
	session311 = clientKind{version: 4, persistent: true}
	session5   = clientKind{version: 5, persistent: true, expiry: 3600}
)

// newLoneRig prepares an edge whose node b is outside the cluster.
func newLoneRig(t *testing.T, settings string) *liveRig {
	c := broker.NewCluster()
	a, _ := startStandIn(t, c, broker.Options{Addr: "127.0.0.2:0"})
	b, lone := startStandIn(t, c, broker.Options{Addr: "127.0.0.3:0"})
	lone.SetFault(broker.Alone)
	r := newLiveRig(t, a, b)
	r.configure(r.config(settings))
	return r
}

func (r *liveRig) login(transport, id string, kind clientKind) *strictClient {
	r.t.Helper()
	return connectStrictly(r.t, r.dial(transport), id, kind.connect(id, ""))
}

// wantWait drains node a with --wait.
func (r *liveRig) wantWait(code int, says string, flags ...string) {
	r.t.Helper()
	out, errs, got := run(r.t, append([]string{"drain", "--admin", r.admin, "--host", r.a.host, "--wait"}, flags...)...)
	if got != code || !strings.Contains(out+errs, says) {
		r.t.Errorf("exit code %d, want %d with %q:\n%s%s", got, code, says, out, errs)
	}
}

func TestLongAWaitNamesTheNodeThatLackedASession(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ move, transport string }{
		"reconnect": {"reconnect", "tcp"}, "WebSocket": {"reconnect", "ws"}, "failed live move": {"live", "tcp"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newLoneRig(t, "move: "+c.move).start()
			client := r.login(c.transport, "dev", session311)
			r.drainTo(r.b, r.a)
			client.awaitEnd()
			r.wantWait(0, "1 client with a persistent session is not back", "--return-timeout", "0")
			r.login(c.transport, "dev", session311).stream.Close()
			r.login(c.transport, "dev", session311) // It finds the new session.
			r.upgrade()
			r.wantWait(5, "1 persistent session lost, because moved clients found none on "+r.b.host, "--return-timeout", "0")
		})
	}
}

func TestLongAWaitLearnsOfASessionThatWasLostOnAnotherEdge(t *testing.T) {
	t.Parallel()
	c, r := newCluster(t), newLoneRig(t, "")
	other := newLiveRig(t, r.a, r.b)
	r.join(c, r.config(""))
	r.start()
	other.join(c, other.config(""))
	other.launch()
	other.awaitReady()
	r.awaitMetric("mqedge_gossip_members", 2)
	client := r.login("tcp", "dev", session5)
	r.drainTo(r.b, r.a, "--wait", "--return-timeout", "0")
	client.awaitEnd()
	other.drainTo(r.b, r.a)
	other.login("tcp", "dev", session5).stream.Close()
	r.login("tcp", "dev", session5)
	other.wantWait(5, "found none on "+r.b.tcp)
}

func TestADrainPausesForLostSessionsUnlessTheBrokersShareNone(t *testing.T) {
	t.Parallel()
	r := newLoneRig(t, "move: live").start()
	var clients []*strictClient
	for i := range 8 {
		clients = append(clients, r.login("tcp", fmt.Sprint("dev-", i), session5))
	}
	r.drainTo(r.b, r.a, "--over", "8s")
	if left := r.awaitPause("upstreams.emqx.shared_sessions"); left == 0 {
		t.Error("no client is left")
	}
	r.reload(r.config("shared_sessions: false"))
	r.command("drain", "--host", r.a.host, "--over", "0")
	for _, c := range clients {
		c.awaitEnd()
		r.login("tcp", c.name, session5)
	}
	r.wantWait(0, "are back")
}

// The edge has no password with which it could test whether the old node keeps sessions at all.
func TestAWaitReportsALostSessionAtASiteWithPasswords(t *testing.T) {
	t.Parallel()
	c := broker.NewCluster()
	a, _ := startStandIn(t, c, broker.Options{Addr: "127.0.0.2:0", Authenticate: needPassword})
	b, lone := startStandIn(t, c, broker.Options{Addr: "127.0.0.3:0", Authenticate: needPassword})
	lone.SetFault(broker.Alone)
	r := newLiveRig(t, a, b)
	r.configure(r.config("move: reconnect"))
	r.start()
	connect := loginOf("dev", "device", journeyPassword)
	connect.ProtocolVersion, connect.Connect.Clean = 4, false
	client := connectStrictly(t, r.dial("tcp"), "dev", connect)
	r.drainTo(r.b, r.a)
	client.awaitEnd()
	connectStrictly(t, r.dial("tcp"), "dev", connect)
	r.wantWait(5, "1 persistent session lost")
}

func TestAWaitDoesNotWaitForAnExpiredSession(t *testing.T) {
	t.Parallel()
	r := newLoneRig(t, "").start()
	r.login("tcp", "job", clientKind{version: 5, persistent: true, expiry: 1})
	r.enable(r.b)
	r.wantWait(0, "are back")
}

func TestABrokerThatKeepsNoSessionsLosesNone(t *testing.T) {
	t.Parallel()
	a, b := startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
	e := start(t, mqttTo("emqx", "endpoints: "+endpoints(a, b)))
	e.command("drain", "emqx", b)
	client := connectWithSession(t, e, "dev")
	e.command("enable", "emqx", b)
	e.command("drain", "emqx", a)
	awaitClosed(t, client)
	connectWithSession(t, e, "dev")
	e.command("drain", "emqx", a, "--wait")
}
