package problems

import (
	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/reason"
)

const (
	// minFailures is the number of requests or calls from which their failures are judged.
	minFailures = 10
	// minReconnecting leaves out a few bad devices.
	minReconnecting = 10
)

// clients has the rules for listeners.
func (f *finder) clients() {
	connected := 0
	for _, l := range f.Listeners {
		connected += max(served(&l)-l.ActiveGRPC, 0)
		f.listener(&l)
	}
	if n := f.Reconnecting; significant(n, connected, minReconnecting) {
		f.add(problem.ClientsReconnecting, "edge", "%s client ids reconnect unusually often", numtext.Grouped(n))
	}
}

// served returns the number of connections that have finished their setup.
func served(l *admin.Listener) int { return max(l.Active-l.HalfOpen-l.Waiting, 0) }

// listener has the rules for one listener.
func (f *finder) listener(l *admin.Listener) {
	subject := problem.ListenerSubject(l.Name)
	placed, acceptErrors := l.Active-l.WaitingPlace, f.trends.increase(subject, "accept errors", l.AcceptErrors)
	switch {
	case l.MaxConnections > 0 && placed >= l.MaxConnections:
		f.add(problem.AtLimit, subject, "%s accepts no new clients, because it has the %d connections that max_connections allows", subject, l.MaxConnections)
	case acceptErrors > 0:
		f.add(problem.AtLimit, subject, "%s cannot accept connections, probably for lack of open files", subject)
	default:
		f.limit(subject, "max_connections of "+subject, int64(placed), int64(l.MaxConnections))
	}
	if n := l.Waiting - l.WaitingPlace; n > 0 {
		f.add(problem.ClientsWaiting, subject, "clients connect to %s faster than its rates allow, and %s wait", subject, numtext.Grouped(n))
	}
	var total uint64
	for _, n := range l.Requests {
		total += n
	}
	// If an endpoint hangs, clients usually give up before there is a status.
	failed := f.trends.increase(subject, "failed", l.Requests["5xx"]+l.RefusedRequests[reason.ClientGone])
	if all := max(f.trends.increase(subject, "requests", total), failed); mostly(failed, all) {
		f.add(problem.RequestsFailing, subject, "most HTTP requests on %s fail: %d of the latest %d had a 5xx status, or their clients gave up", subject, failed, all)
	}
}

func mostly(failed, all uint64) bool { return failed >= minFailures && 2*failed > all }

// significant reports whether n reaches a minimum, and is either 1 % of all or 100.
func significant(n, all, minimum int) bool { return n >= max(min(all/100, 100), minimum) }
