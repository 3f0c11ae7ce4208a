package e2e

import (
	"syscall"
	"testing"
)

// restart stops an edge and starts a program with its configuration and its state files.
func (e *edge) restart(program string) *edge {
	e.t.Helper()
	e.signal(syscall.SIGTERM)
	e.exit()
	next := newEdge(e.t, "").withProgram(program)
	next.dir, next.cmd.Dir, next.cmd.Args = e.dir, e.dir, []string{program, "run", "-c", e.path("mqedge.yaml")}
	next.launch()
	next.awaitReady()
	return next
}

func TestCompatSharedCommandsSurviveRestartsWithAnotherVersion(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		const reason = "drained by hand on host-1"
		s := newSite(t, r)
		e := s.edge(r.program(t))
		e.ownCommand("drain", "emqx", s.plain)
		e.ownCommand("drain", "emqx", s.spare)
		if r.hasShares {
			e.ownCommand("route", "mqtt", "next", "30%")
			e.ownCommand("kick", "first", "--for", "1h")
		}

		e = e.restart(mqedge)
		e.awaitDrain("emqx", s.plain, reason)
		e.awaitDrain("emqx", s.spare, reason)
		e.ownCommand("enable", "emqx", s.spare)
		e.ownCommand("drain", "--host", siteHost)
		if r.hasShares {
			e.awaitShare("next", 30)
			e.awaitBlock("first", true)
			e.ownCommand("route", "mqtt", "next", "60%")
			e.ownCommand("kick", "--undo", "first")
			e.ownCommand("kick", "second", "--for", "1h")
		}

		e = e.restart(r.program(t))
		e.awaitDrain("emqx", s.plain, reason)
		e.awaitDrain("emqx", s.spare, "")
		s.awaitHost(e, reason)
		e.ownCommand("enable", "emqx", s.onHost)
		e.ownCommand("enable", "next", s.nextOnHost)
		if r.hasShares {
			e.awaitShare("next", 60)
			e.awaitBlock("first", false)
			e.awaitBlock("second", true)
			e.ownCommand("route", "mqtt", "next", "0%")
			e.ownCommand("kick", "--undo", "second")
		}

		// The file of records still has the commands that the released version has ended.
		e = e.restart(mqedge)
		e.awaitDrain("emqx", s.plain, reason)
		s.awaitHost(e, "")
		if r.hasShares {
			e.awaitShare("next", 0)
			e.awaitBlock("second", false)
		}
	})
}

// upgradeTo upgrades to a program, and waits until the previous process has ended.
func (l *upgradable) upgradeTo(program string) {
	l.t.Helper()
	previous := l.current()
	l.install(program)
	l.upgrade()
	if previous == l.cmd.Process.Pid {
		l.exit()
	} else {
		l.awaitEnd(previous)
	}
}

func TestCompatCommandsSurviveUpgradesToAnotherVersionAndBack(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		for _, test := range []struct {
			name, first, second string
			flags               []string
			reason              string
		}{
			{"shared by the released version", r.program(t), mqedge, nil, "drained by hand on host-1"},
			{"shared by the current version", mqedge, r.program(t), nil, "drained by hand on host-1"},
			{"local in the released version", r.program(t), mqedge, []string{"--local"}, "drained by hand on this edge alone"},
			{"local in the current version", mqedge, r.program(t), []string{"--local"}, "drained by hand on this edge alone"},
		} {
			t.Run(test.name, func(t *testing.T) {
				t.Parallel()
				s := newSite(t, r)
				l := newUpgradable(t, s.config())
				mustWrite(t, l.path("keys"), []byte(s.keys))
				l.install(test.first)
				l.launch()
				l.awaitReady()
				command := func(name string, args ...string) { l.ownCommand(name, append(args, test.flags...)...) }

				// No client of the crowd belongs to so small a share, so only the drains move clients.
				if r.hasShares {
					command("route", "mqtt", "next", "0.5%")
					command("kick", "blocked", "--for", "1h")
				}
				crowd(t, l.edge, 30)
				// The first drain is unfinished at every upgrade, however slow the host is. The second has to finish without another command.
				command("drain", "emqx", s.spare, "--keep")
				command("drain", "emqx", s.plain, "--over", "3s")
				for _, program := range []string{test.second, test.first} {
					l.upgradeTo(program)
					l.awaitDrain("emqx", s.spare, test.reason)
					l.awaitDrain("emqx", s.plain, test.reason)
					if r.hasShares {
						l.awaitShare("next", 0.5)
						l.awaitBlock("blocked", true)
					}
				}
				if r.handsOverClients {
					l.awaitConnections(s.plain, 0)
					l.awaitConnections(s.spare, 10)
					l.awaitConnections(s.onHost, 10)
				}

				// What one version has ended stays ended in the other.
				l.ownCommand("enable", "emqx", s.plain)
				l.awaitDrain("emqx", s.plain, "")
				l.upgradeTo(test.second)
				l.awaitDrain("emqx", s.plain, "")
				l.ownCommand("enable", "emqx", s.spare)
				if r.hasShares {
					l.ownCommand("route", "mqtt", "next", "0%")
					l.ownCommand("kick", "--undo", "blocked")
				}
				l.upgradeTo(test.first)
				l.awaitDrain("emqx", s.spare, "")
				if r.hasShares {
					l.awaitShare("next", 0)
					l.awaitBlock("blocked", false)
				}
			})
		}
	})
}
