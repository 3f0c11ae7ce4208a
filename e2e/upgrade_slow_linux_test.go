package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

// These tests are about a new process that is slow, and about what happens meanwhile.

// beginSlowUpgrade begins an upgrade whose new process does not start until finish is called. finish waits for the end of the upgrade.
func (l *upgradable) beginSlowUpgrade() (finish func()) {
	l.t.Helper()
	gate := filepath.Join(l.t.TempDir(), "gate")
	must.Succeed(l.t, syscall.Mkfifo(gate, 0o600))
	open := must.Value(os.OpenFile(gate, os.O_RDWR, 0))(l.t)
	l.t.Cleanup(func() { open.Close() })
	writeProgram(l.t, l.binary, fmt.Appendf(nil, "#!/bin/sh\necho 'the new process waits' >&2\nread line <%q\nexec %q \"$@\"\n", gate, mqedge))
	l.kill(syscall.SIGUSR2)
	l.awaitLog("the new process waits")
	return func() {
		l.t.Helper()
		must.Value(open.WriteString("start\n"))(l.t)
		l.upgraded()
		l.exit()
	}
}

// pause stops a process until the test ends.
func pause(e *edge) {
	e.signal(syscall.SIGSTOP)
	e.t.Cleanup(func() { e.signal(syscall.SIGCONT) })
}

func startUpgradableMember(c *cluster, config string) *upgradable {
	l := newUpgradable(c.t, config)
	mustWrite(c.t, l.path("keys"), []byte(c.keys))
	l.launch()
	l.awaitReady()
	return l
}

func TestAnUpgradeKnowsTheAnnouncementsThatHaveChangedMeanwhile(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	stays, returns, leaves := startFake(t, acknowledge).address(), startFake(t, acknowledge).address(), startFake(t, acknowledge).address()
	section := c.section("%s")
	announcing := func(addresses ...string) string {
		for i := range addresses {
			addresses[i] = announced(addresses[i])
		}
		return fmt.Sprintf(section, strings.Join(addresses, ", "))
	}
	agent := c.prepare(announcing(stays, returns, leaves))
	agent.launch()
	agent.awaitReady()
	l := startUpgradableMember(c, "drain: {over: 1h, deadline: 2h}\n"+c.edgeConfig("gossip: emqx, balance: round_robin", ""))
	l.awaitEndpoints("emqx", stays, returns, leaves)
	devices := crowd(t, l.edge, 30)
	agent.reload(announcing(stays, leaves))
	l.awaitLog("endpoint was withdrawn", returns)
	l.awaitConnections(returns, 9) // The first client leaves at once, and the next one after minutes.

	finish := l.beginSlowUpgrade()
	agent.reload(announcing(stays, returns))
	l.awaitEndpoints("emqx", stays, returns)
	pause(agent) // So only the old process can tell the new one.
	finish()
	l.awaitEndpoints("emqx", stays, returns)
	l.awaitConnections(leaves, 9)
	l.awaitConnections(returns, 9)
	for _, d := range devices {
		d.leave() // Two of them have been disconnected.
	}
}

// startSiteForSlowUpgrade returns an edge that will be upgraded, and another one that takes the commands meanwhile.
func startSiteForSlowUpgrade(t *testing.T) (s *site, l *upgradable, other *edge) {
	s = newSite(t)
	other = s.edge(mqedge)
	l = startUpgradableMember(s.cluster, "drain: {over: 0s}\n"+s.config())
	other.awaitMetric("mqedge_gossip_members", 2)
	l.awaitMetric("mqedge_gossip_members", 2)
	return s, l, other
}

func TestAnUpgradeKnowsTheCommandsThatWereGivenMeanwhile(t *testing.T) {
	t.Parallel()
	s, l, other := startSiteForSlowUpgrade(t)
	crowd(t, l.edge, 6)
	other.command("drain", "emqx", s.plain, "--keep")
	l.awaitDrain("emqx", s.plain, "drained by hand on host-1")

	finish := l.beginSlowUpgrade()
	other.command("enable", "emqx", s.plain)
	other.command("drain", "emqx", s.spare)
	l.awaitDrain("emqx", s.plain, "")
	l.awaitDrain("emqx", s.spare, "drained by hand on host-1")
	pause(other)
	finish()
	l.awaitDrain("emqx", s.plain, "")
	l.awaitConnections(s.spare, 0)
	l.awaitConnections(s.plain, 2)
}

func TestAClientLeavesTheUpstreamOfAShareThatWasUndoneDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	_, l, other := startSiteForSlowUpgrade(t)
	finish := l.beginSlowUpgrade()
	other.setShare("next", "100%")
	l.awaitShare("next", 100)
	misrouted := mustConnect(t, l.addr("mqtt"), nil, "device")
	other.setShare("next", "0%")
	l.awaitShare("next", 0)
	finish()
	awaitClosed(t, misrouted)
}

func TestLongAChangedShareReachesAClientThatWasStillConnectingDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	l := startUpgradable(t, fmt.Sprintf(`
drain: {over: 0s, deadline: 10m}
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, mqtt: {connect_timeout: 10m}, routes: [{share: 0%%, upstream: next}]}
upstreams:
  emqx: {endpoints: %s}
  next: {endpoints: %s}
`, endpoints(startFake(t, acknowledge).address()), endpoints(startFake(t, acknowledge).address())))
	punctual := mustConnect(t, l.addr("mqtt"), nil, "punctual")
	slow := dial(t, l.addr("mqtt"))
	l.awaitActive("mqtt", 2)
	l.upgrade()
	l.setShare("next", "100%")
	awaitClosed(t, punctual)

	must.Value(introduce(slow, "slow", 600))(t) // The old process knows nothing of the share.
	awaitClosed(t, slow)
}

// longPause is a pause that a busy host can cause.
const longPause = 12 * time.Second

// pauseAfterItHasAdopted pauses the new process for longPause, once the old process has handed it a connection. A client that stays silent
// makes the old process wait for seconds before it completes the handover.
func pauseAfterItHasAdopted(t *testing.T, old *edge, successor func() (pid int)) {
	old.awaitMetric(`mqedge_upgrade_connections{result="moved"}`, 1)
	pid := successor()
	must.Succeed(t, syscall.Kill(pid, syscall.SIGSTOP))
	<-time.After(5*time.Second + longPause)
	must.Succeed(t, syscall.Kill(pid, syscall.SIGCONT))
}

func TestLongAPausedNewProcessKeepsItsDevices(t *testing.T) {
	t.Parallel()
	l := startUpgradable(t, fmt.Sprintf(upgrading, "0s", endpoints(startFake(t, acknowledge).address()), ""))
	d := must.Value(introduce(dial(t, l.addr("mqtt")), "stays", 600))(t)
	silent := dial(t, l.addr("mqtt"))
	l.awaitActive("mqtt", 2)
	pidFile := filepath.Join(t.TempDir(), "pid")
	writeProgram(t, l.binary, fmt.Appendf(nil, "#!/bin/sh\necho $$ >%q\nexec %q \"$@\"\n", pidFile, mqedge))
	l.kill(syscall.SIGUSR2)
	pauseAfterItHasAdopted(t, l.edge, func() int { return must.Value(strconv.Atoi(strings.TrimSpace(awaitText(t, pidFile))))(t) })
	l.upgraded()
	silent.Close()
	must.Succeed(t, d.ping())
}

func TestLongAPausedNewContainerKeepsItsDevices(t *testing.T) {
	t.Parallel()
	h := newEdgeHost(t)
	old := h.serving()
	d := must.Value(introduce(dial(t, old.addr("mqtt")), "stays", 600))(t)
	silent := dial(t, old.addr("mqtt"))
	old.awaitActive("mqtt", 2)
	next := h.waiting()
	old.signal(syscall.SIGUSR2)
	pauseAfterItHasAdopted(t, old, func() int { return next.cmd.Process.Pid })
	silent.Close()
	old.awaitLog("upgraded: the new process serves")
	expectExit(old, 0)
	must.Succeed(t, d.ping())
}

func TestLongStopDuringAnUpgradeWaitsForTheNewProcessToo(t *testing.T) {
	t.Parallel()
	l := startUpgradable(t, reservedAdmin(t)+fmt.Sprintf(upgrading, "3s", endpoints(startFake(t, acknowledge).address()), ""))
	crowd(t, l.edge, 20)
	dial(t, l.addr("mqtt")) // This silent client keeps the handover open for some seconds.
	l.awaitActive("mqtt", 21)
	l.kill(syscall.SIGUSR2)
	l.awaitMetric(`mqedge_upgrade_connections{result="moved"}`, 20)
	l.wantOutput("stop", 0, "stopped")
	if _, _, err := l.request("GET", "/livez", ""); err == nil {
		t.Error("a process still responds after stop has returned")
	}
	l.upgraded()
	eventually(t, func() string {
		if n := strings.Count(l.stderr.String(), "msg=stopped"); n != 2 {
			return fmt.Sprintf("%d of the 2 processes have finished their drain", n)
		}
		return ""
	})
}
