package problems

import (
	"cmp"
	"strings"
	"time"

	"github.com/mqedge/mqedge/discovery/gossip"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/watch"
)

const (
	// failedUpgradeFor is how long a failed upgrade is a problem, unless another one is started.
	failedUpgradeFor = time.Hour
	// panicFor is how long a recovered panic is a problem. It is over at once, but somebody has to see it.
	panicFor = time.Hour
	// minStalls is how often event loops must stall before that is a problem. A single pause of the host is only logged.
	minStalls = 3
)

// checkProcess has the rules for the process itself.
func (f *finder) checkProcess() {
	if f.Stopping {
		f.add(problem.Stopping, "edge", "the process is stopping, and reports that it is not ready")
	}
	f.checkResources()
	if n := f.trends.increase("edge", "stalls", f.Stalls); n >= minStalls {
		f.add(problem.RelayStalled, "edge", "event loops were blocked %d times for more than a second, and relayed nothing meanwhile", n)
	}
	panickedRecently := f.Panics.Count > 0 && f.now.Sub(f.Panics.Latest) < panicFor
	if panickedRecently {
		f.add(problem.InternalError, "edge", "mqedge has run into a bug and closed the connection, %s so far; the latest was in %s: %s",
			numtext.Count(int(f.Panics.Count), "time"), f.Panics.Place, f.Panics.Value)
	}
	if n := f.trends.increase("edge", "log", f.LostLogLines); n > 0 {
		f.add(problem.LogFailing, "edge log", "the log has lost %s, because its reader is too slow", numtext.Count(int(n), "line"))
	}
	if r := f.FailedReload; r != nil {
		cause := strings.Join(r.Problems, "; ")
		f.add(problem.ReloadFailed, "edge", "the latest reload failed, and the previous configuration is in force: %s", cause)
		f.setRemedy(remedyByRestart(cause))
	}
	if f.Upgrade != nil {
		f.checkUpgrade(f.Upgrade)
	}
}

// checkResources reports memory and open files that have run out, or else those that are near their limit.
func (f *finder) checkResources() {
	if f.Shortage != "" {
		f.add(problem.AtLimit, "edge", "the edge accepts no new clients: %s", f.Shortage)
		return
	}
	f.checkLimit("edge memory", "memory", int64(f.Limits.Memory), int64(f.Limits.MemoryLimit))
	f.checkLimit("edge open files", "open files", int64(f.Limits.Files), int64(f.Limits.FileLimit))
}

// checkUpgrade reports an upgrade that has failed recently, or whose previous process still has connections.
func (f *finder) checkUpgrade(r *upgrade.Report) {
	failedRecently := r.State == upgrade.Failed && f.now.Sub(r.At) < failedUpgradeFor
	switch {
	case failedRecently:
		f.add(problem.UpgradeFailed, "edge", "the upgrade failed, and the previous version continues: %s", r.Error)
		f.setRemedy(remedyByRestart(r.Error))
	case r.Draining > 0:
		f.add(problem.UpgradeStuck, "edge", "the previous process still has %s after the upgrade", numtext.Count(r.Draining, "connection"))
	}
}

// remedyByRestart returns the remedy for a failure whose own text advises a restart, or else "". The usual remedies warn against one.
func remedyByRestart(cause string) string {
	if !strings.Contains(cause, problem.RestartAdvice) {
		return ""
	}
	return "a restart avoids this cause, but disconnects the clients"
}

// advisePostponed replaces the remedy of each reload and file that waits for memory. It searches the messages, because the status has the
// errors only as text.
func (f *finder) advisePostponed() {
	for i, p := range f.found {
		isChange := p.Kind == problem.ReloadFailed || p.Kind == problem.FileUnusable
		if isChange && strings.Contains(p.Message, watch.ErrPostponed.Error()) {
			f.found[i] = p.WithRemedy("provide more memory, and mqedge tries the postponed change again by itself")
		}
	}
}

// maxRestartTime is how long a stopped agent may be away before that is a problem. Meanwhile nobody checks or withdraws its endpoints.
const maxRestartTime = 5 * time.Minute

// checkDiscovery has the rules for gossip and for what this process announces.
func (f *finder) checkDiscovery() {
	for _, m := range f.Members {
		subject := "gossip member " + m.Host
		switch {
		case m.EndpointsInUse && !m.Forgotten && f.now.Sub(m.Since) > maxRestartTime:
			f.add(problem.MemberUnreachable, subject,
				"gossip member %s (%s) is stopped; its endpoints stay in use while they respond", m.Host, m.Addr)
			f.setRemedy("start it again; to retire its host, drain its nodes and stop them")
			f.groupByCause(m.Host, "stopped gossip members, whose endpoints stay in use while they respond")
		case m.Left || m.Unconfirmed || m.Forgotten:
		case m.Foreign:
			f.add(problem.MemberUnreachable, subject,
				"gossip member %s advertises the loopback address %s, but is not on this host, so its loopback endpoints are not used", m.Host, m.Addr)
			f.setRemedy("on the member's host, " + gossip.LoopbackRemedy)
			f.groupByCause(m.Host, "gossip members that advertise another host's loopback address, whose loopback endpoints are not used")
		case m.NeverResponded:
			f.add(problem.MemberUnreachable, subject, "gossip member %s has joined, but has never responded at its address %s", m.Host, m.Addr)
			f.setRemedy("if that host is running, it may be behind NAT: set its gossip.advertise to the address at which this host reaches it, " +
				"and open or forward its gossip port for TCP and UDP; " + problem.ForgetAdvice)
			f.groupByCause(m.Host, "gossip members that have joined, but have never responded")
		case !m.Alive:
			f.add(problem.MemberUnreachable, subject, "gossip member %s (%s) is unreachable; its endpoints stay in use while they respond", m.Host, m.Addr)
			f.groupByCause(m.Host, "unreachable gossip members, whose endpoints stay in use while they respond")
		}
	}
	if d := f.Announced.Docker; d != nil && d.Error != "" {
		f.add(problem.DiscoveryFailing, "gossip docker", "the Docker Engine does not respond, so the last known containers stay announced: %s", d.Error)
	}
	for _, a := range f.Announced.Announcements {
		subject := "gossip announcement " + a.Address + " of " + a.Service
		switch a.State {
		case "refused":
			f.add(problem.DiscoveryFailing, subject, "%s of service %s cannot be announced: %s", a.Address, a.Service, a.Reason)
			f.setRemedy("correct the labels of the container, or gossip.announce")
		case "down":
			name := strings.TrimSpace(cmp.Or(a.Node, a.Container) + " " + a.Address)
			f.add(problem.EndpointDown, subject, "%s of service %s is announced as down: %s", name, a.Service, a.Reason)
		}
	}
}

// checkCertificates reports certificates that cannot be loaded or obtained. The certificate stores report expiry themselves.
func (f *finder) checkCertificates() {
	for _, c := range f.Certificates {
		if c.Error == "" {
			continue
		}
		subject := "certificate " + c.CertFile
		wasIssued := !c.NotAfter.IsZero()
		fromFiles := c.ACME == nil || wasIssued && c.ACME.Error == "" // The error comes from loading files, and not from an order.
		switch {
		case fromFiles:
			f.add(problem.FileUnusable, subject, "the changed TLS files of %s cannot be used, so the previous ones stay in use: %s", strings.Join(c.Listeners, ", "), c.Error)
		case wasIssued: // Error begins with "not renewed: ".
			f.add(problem.CertificateNotRenewed, subject, "the certificate for %s was %s", strings.Join(c.Names, ", "), c.Error)
		case c.ACME.Error != "": // The first order has failed. An order that is merely pending is no problem.
			f.add(problem.CertificateUrgent, subject, "clients cannot connect to %s, unless tls.certificates has a file for them: %s",
				strings.Join(c.Names, ", "), c.Error)
			f.setRemedy("remove the cause, then run mqedge reload to try again sooner")
		}
	}
}
