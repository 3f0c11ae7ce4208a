package problems

import (
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/internal/numtext"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy/reason"
)

const (
	// minFailures is how many requests or calls must fail before their failure rate counts.
	minFailures = 10
	// minReconnecting is how many client ids must reconnect often before that is a problem. Every fleet has a few bad devices.
	minReconnecting = 10
)

// checkClients has the rules for listeners and their clients.
func (f *finder) checkClients() {
	connected := 0
	for _, l := range f.Listeners {
		connected += max(served(&l)-l.ActiveGRPC, 0)
		f.checkListenerLimits(&l)
		f.checkWaitingClients(&l)
		f.checkRequests(&l)
	}
	if significant(f.Reconnecting, connected, minReconnecting) {
		f.add(problem.ClientsReconnecting, "edge", "%s client ids reconnect unusually often", numtext.Grouped(f.Reconnecting))
	}
}

// served returns the number of connections that have finished their setup.
func served(l *admin.Listener) int { return max(l.Active-l.HalfOpen-l.Waiting, 0) }

// checkListenerLimits reports a listener that is full, that cannot accept connections, or that is nearly full.
func (f *finder) checkListenerLimits(l *admin.Listener) {
	subject := problem.ListenerSubject(l.Name)
	admitted := l.Active - l.WaitingPlace // WaitingPlace counts the connections that wait for a free slot under max_connections.
	isFull := l.MaxConnections > 0 && admitted >= l.MaxConnections
	acceptFails := f.trends.increase(subject, "accept errors", l.AcceptErrors) > 0
	switch {
	case isFull:
		f.add(problem.AtLimit, subject, "%s accepts no new clients, because it has the %d connections that max_connections allows", subject, l.MaxConnections)
	case acceptFails:
		f.add(problem.AtLimit, subject, "%s cannot accept connections, probably for lack of open files", subject)
	default:
		f.checkLimit(subject, "max_connections of "+subject, int64(admitted), int64(l.MaxConnections))
	}
}

// checkWaitingClients reports a listener whose clients wait because of connect_rate or tls.full_handshakes.
func (f *finder) checkWaitingClients(l *admin.Listener) {
	waitingForRate := l.Waiting - l.WaitingPlace
	if waitingForRate <= 0 {
		return
	}
	subject := problem.ListenerSubject(l.Name)
	f.add(problem.ClientsWaiting, subject, "clients connect to %s faster than its rates allow, and %s wait", subject, numtext.Grouped(waitingForRate))
}

// checkRequests reports a listener on which most of the recent HTTP requests have failed.
func (f *finder) checkRequests(l *admin.Listener) {
	subject := problem.ListenerSubject(l.Name)
	var total uint64
	for _, n := range l.Requests {
		total += n
	}
	// If an endpoint hangs, clients usually give up before there is a status.
	failed := f.trends.increase(subject, "failed", l.Requests["5xx"]+l.RefusedRequests[reason.ClientGone])
	all := max(f.trends.increase(subject, "requests", total), failed)
	if mostFail(failed, all) {
		f.add(problem.RequestsFailing, subject, "most HTTP requests on %s fail: %d of the latest %d had a 5xx status, or their clients gave up", subject, failed, all)
	}
}

// mostFail reports whether more than half of the requests or calls have failed, and there are enough failures to judge.
func mostFail(failed, all uint64) bool { return failed >= minFailures && 2*failed > all }

// significant reports whether n is at least minimum, and also reaches 100 or 1 % of all, whichever is smaller.
func significant(n, all, minimum int) bool {
	onePercent := all / 100
	return n >= minimum && n >= min(onePercent, 100)
}
