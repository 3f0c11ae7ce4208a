package e2e

import (
	"crypto/tls"
	"fmt"
	"testing"

	"google.golang.org/grpc/credentials/insecure"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestCompatTicketsDrainsAndHooksSurviveAnUpgradeAndARollback(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	pki, good, drained := newAuthority(t), startFake(t, acknowledge), startFake(t, acknowledge)
	p := startProvider(t, "127.0.0.1:0", "client.authenticate")
	l := startUpgradableWith(t, previous, fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
  hooks: {bind: 127.0.0.1:0, protocol: grpc, upstream: hooks}
upstreams:
  emqx: {endpoints: %s}
  hooks: {endpoints: %s, exhook: {}}
`, pki.server().yaml(), endpoints(good.address(), drained.address()), endpoints(p.addr)))
	clients := rememberingClients(pki)
	for _, client := range clients {
		resumes(t, l.edge, "mqtts", client)
	}
	if _, errs, code := run(t, "drain", "emqx", drained.address(), "--admin", l.admin); code != 0 {
		t.Fatal(errs)
	}
	loaded, err := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials()).load()
	must.Succeed(t, err)
	for _, next := range []struct{ name, program string }{{"upgrade", mqedge}, {"rollback", previous}, {"second upgrade", mqedge}} {
		l.install(next.program)
		l.upgrade()
		for version, client := range clients {
			if !resumes(t, l.edge, "mqtts", client) {
				t.Errorf("%s, TLS %x: a full handshake", next.name, version)
			}
		}
		came := drained.came()
		for range 4 {
			resumes(t, l.edge, "mqtts", clients[tls.VersionTLS13])
		}
		if drained.came() != came {
			t.Errorf("%s: a client came to the drained endpoint", next.name)
		}
		node := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.1", insecure.NewCredentials())
		if got, err := node.authenticate("device"); err != nil || got != allowed {
			t.Errorf("%s: a hook was answered with %q, %v", next.name, got, err)
		}
	}
	p.Stop()
	if again, err := startEMQX(t, l.addr("hooks"), "emqx@10.0.0.2", insecure.NewCredentials()).load(); err != nil || again != loaded {
		t.Errorf("without a provider EMQX gets %q, %v, want %q", again, err, loaded)
	}
}

func TestCompatTLSConnectionsStayOpenThroughAnUpgradeAndARollback(t *testing.T) {
	t.Parallel()
	previous := previousProgram(t)
	pki, node := newAuthority(t), startFake(t, acknowledge)
	l := startUpgradableWith(t, previous, fmt.Sprintf(`
listeners:
  mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [%s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(node.address())))
	var devices []*device
	for _, next := range []string{mqedge, previous, mqedge} {
		for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
			client := pki.trusting()
			client.MaxVersion = version
			d := mustConnect(t, l.addr("mqtts"), client, fmt.Sprint("device-", len(devices)))
			must.Succeed(t, d.ping())
			devices = append(devices, d)
		}
		l.upgradeTo(next)
		l.awaitActive("mqtts", len(devices))
		for _, d := range devices {
			must.Succeed(t, d.ping())
		}
	}
}

func TestCompatCommandsSurviveAnUpgradeAndARollback(t *testing.T) {
	asUpgradeAndRollback(t, func(t *testing.T, first, second string) {
		for _, test := range []struct {
			name, reason string
			flags        []string
		}{
			{"shared", "drained by hand on host-1", nil},
			{"local", "drained by hand on this edge alone", []string{"--local"}},
		} {
			t.Run(test.name, func(t *testing.T) {
				t.Parallel()
				s := newSite(t)
				l := newUpgradable(t, s.config())
				mustWrite(t, l.path("keys"), []byte(s.keys))
				l.install(first)
				l.launch()
				l.awaitReady()
				command := func(name string, args ...string) { l.ownCommand(name, append(args, test.flags...)...) }

				// No client of the crowd belongs to so small a share, so only the drains move clients.
				command("route", "mqtt", "next", "0.5%")
				command("kick", "blocked", "--for", "1h")
				crowd(t, l.edge, 30)
				// The first drain is unfinished at every upgrade, however slow the host is. The second has to finish without another command.
				command("drain", "emqx", s.spare, "--keep")
				command("drain", "emqx", s.plain, "--over", "3s")
				for _, program := range []string{second, first} {
					l.upgradeTo(program)
					l.awaitDrain("emqx", s.spare, test.reason)
					l.awaitDrain("emqx", s.plain, test.reason)
					l.awaitShare("next", 0.5)
					l.awaitBlock("blocked", true)
				}
				l.awaitConnections(s.plain, 0)
				l.awaitConnections(s.spare, 10)
				l.awaitConnections(s.onHost, 10)

				// What one version has ended stays ended in the other.
				l.ownCommand("enable", "emqx", s.plain)
				l.awaitDrain("emqx", s.plain, "")
				l.upgradeTo(second)
				l.awaitDrain("emqx", s.plain, "")
				l.ownCommand("enable", "emqx", s.spare)
				l.ownCommand("route", "mqtt", "next", "0%")
				l.ownCommand("kick", "--undo", "blocked")
				l.upgradeTo(first)
				l.awaitDrain("emqx", s.spare, "")
				l.awaitShare("next", 0)
				l.awaitBlock("blocked", false)
			})
		}
	})
}
