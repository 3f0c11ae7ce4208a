package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// serve starts both edges, and connects clients to host a. Host b joins the group last, so that no stall can make it the first owner.
func (p *edgePair) serve(clients int) (active, standby *upgradable, c *failoverClients) {
	p.t.Helper()
	p.startBrokers()
	active, standby = p.startEdge(p.a, p.config), p.startEdge(p.b, p.config)
	p.startKeepalived(p.a, "host-a.conf")
	p.a.awaitSharedIP()
	c = p.startClients(clients)
	p.startKeepalived(p.b, "host-b.conf")
	return active, standby, c
}

func TestLongClientsResumeTLSOnTheStandbyWhenTheActiveEdgeIsKilled(t *testing.T) {
	t.Parallel()
	const clients = 20
	p := newEdgePair(t, "keepalived")
	active, standby, c := p.serve(clients)
	active.crash()
	c.await(t, "returned", &c.returned)
	eventually(t, func() string {
		if n := standby.listener("mqtts").Active; n < clients || p.a.hasSharedIP() {
			return fmt.Sprintf("the standby has %d clients, or the failed host keeps the address", n)
		}
		return ""
	})
	if n := c.full.Load(); n > 0 {
		t.Errorf("%d clients needed a full handshake", n)
	}
}

func TestLongIdleClientsGoToTheStandbyWhenTheActiveEdgeIsStopped(t *testing.T) {
	t.Parallel()
	p := newEdgePair(t, "keepalived-stop")
	p.pingEvery = time.Hour
	active, _, c := p.serve(20)
	active.kill(syscall.SIGTERM)
	c.await(t, "returned", &c.returned)
}

// This test runs the check without keepalived, whose timers would also move the address if the host stalled.
func TestTheCheckForKeepalivedFailsOnlyWhenTheEdgeStops(t *testing.T) {
	t.Parallel()
	p := newEdgePair(t, "keepalived-check")
	e := p.startEdge(p.a, strings.Replace(p.config, "drain: {}", "drain: {delay: 1h}", 1))
	check := func() error {
		cmd := p.a.command(filepath.Join(keepalivedFiles, "mqedge-check"))
		cmd.Env = checkEnvironment(filepath.Dir(mqedge))
		return cmd.Run()
	}
	passes := func(when string) {
		t.Helper()
		if err := check(); err != nil && check() != nil { // keepalived also acts on the second failure in a row.
			t.Fatalf("the check fails %s: %v", when, err)
		}
	}

	if status, body, err := e.request("GET", "/readyz", ""); status != 503 {
		t.Fatalf("/readyz without EMQX: %d %s %v", status, body, err)
	}
	passes("while EMQX is down")
	e.kill(syscall.SIGHUP)
	passes("during a reload")
	e.awaitLog("msg=reloaded")
	e.kill(syscall.SIGUSR2)
	eventually(t, func() string {
		passes("during an upgrade")
		if !e.hasEnded() {
			return "the old process has not ended"
		}
		return ""
	})
	e.upgraded()
	passes("after an upgrade")

	e.kill(syscall.SIGTERM)
	eventually(t, func() string {
		if check() == nil {
			return "the check passes during a shutdown"
		}
		return ""
	})
	if status, body, err := e.request("GET", "/readyz", ""); !strings.Contains(body, "draining") {
		t.Errorf("the edge does not drain: %d %s %v", status, body, err)
	}
}

// BenchmarkFailover measures the figures in docs/internals/measurements.md. Run it with -benchtime 1x.
func BenchmarkFailover(b *testing.B) {
	for _, failure := range []struct {
		name  string
		cause func(p *edgePair, active *upgradable)
	}{
		{"killed", func(_ *edgePair, active *upgradable) { active.crash() }},
		{"stopped", func(_ *edgePair, active *upgradable) { active.kill(syscall.SIGTERM) }},
		{"link-down", func(p *edgePair, _ *upgradable) {
			p.a.of.ip("-n", p.a.of.bridges, "link", "set", p.a.port("data"), "down")
		}},
	} {
		for _, pingEvery := range []time.Duration{time.Second, 20 * time.Second} {
			b.Run(fmt.Sprint(failure.name, "/", pingEvery), func(b *testing.B) {
				p := newEdgePair(b, "failover")
				p.pingEvery = pingEvery
				active, _, c := p.serve(1000)
				began := time.Now()
				failure.cause(p, active)
				p.b.awaitSharedIP()
				b.ReportMetric(time.Since(began).Seconds(), "s/address")
				c.await(b, "returned", &c.returned)
				b.ReportMetric(time.Since(began).Seconds(), "s/clients")
				b.ReportMetric(float64(c.size-c.full.Load()), "resumed")
			})
		}
	}
}

// BenchmarkFailoverNotNeeded counts the clients that reconnect although the address must stay where it is. Run it with -benchtime 1x.
func BenchmarkFailoverNotNeeded(b *testing.B) {
	p := newEdgePair(b, "no-failover")
	first, second, c := p.serve(1000)
	first.crash()
	c.await(b, "returned", &c.returned)
	before := c.accepted.Load()
	p.startEdge(p.a, p.config) // It has the higher priority.
	second.reload(p.config)
	second.upgrade()
	<-time.After(15 * time.Second) // keepalived would act within 8 s.
	if p.a.hasSharedIP() || !p.b.hasSharedIP() {
		b.Error("the address has moved")
	}
	b.ReportMetric(float64(c.accepted.Load()-before), "reconnects")
}
