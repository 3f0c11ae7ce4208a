package exhook

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/budget"
)

// A server's limit of concurrent streams holds for each HTTP/2 connection, and says nothing about the server's capacity. So when all
// connections to a provider are full, this file opens additional ones, and closes them again when they are idle.
//
// Only the first connection (connection.go) tells the pool about the provider's health. The additional connections take no more calls once
// the first has ended, because the server may have restarted, or its host may have vanished.

const (
	// maxConnections bounds the connections to one provider that take calls, and thus the search for a free stream.
	maxConnections = 1024
	// idleTimeout is how long an additional connection stays open without calls.
	idleTimeout = 10 * time.Second
	// retryAdditionalAfter is the pause after an additional connection has failed.
	retryAdditionalAfter = time.Second
	// forgetFailureAfter is how long the status shows such a failure. It outlasts the next attempt, even if that attempt times out.
	forgetFailureAfter = 30 * time.Second
)

var (
	errTooManyConnections = fmt.Errorf("it already has the maximum of %d connections", maxConnections)
	errTurnedAway         = errors.New("the server closed it, or did not respond")
	errNoBudget           = errors.New("mqedge is short of memory or open files")
)

// additionalCharge is the cost of an additional connection. A provider's first connection is not charged, because it must always be dialled.
func additionalCharge() budget.Amount {
	return budget.Amount{Memory: budget.ConnectionMemory, Files: 1}
}

// additionalConnections are the connections to one provider beyond the first.
type additionalConnections struct {
	open     []*additionalConnection // Those that take calls, or are about to.
	dialling int
	wanted   bool  // A call has found no stream in this turn of the event loop.
	err      error // Why the latest attempt has failed, or nil.
	failedAt time.Time
}

type additionalConnection struct {
	*connection
	neededAt time.Time // When it became ready, or was last seen with a call. It is zero before it is ready.
}

func (a *additionalConnections) find(conn *connection) *additionalConnection {
	if at := slices.IndexFunc(a.open, func(other *additionalConnection) bool { return other.connection == conn }); at >= 0 {
		return a.open[at]
	}
	return nil
}

// drain closes a connection when its calls have ended. It replaces a.open with a copy, because callers may be iterating over it.
func (a *additionalConnections) drain(conn *connection) {
	a.open = slices.DeleteFunc(slices.Clone(a.open), func(other *additionalConnection) bool { return other.connection == conn })
	conn.Drain()
}

// drainAll closes each additional connection when its calls have ended.
func (a *additionalConnections) drainAll() {
	open := a.open
	a.open, a.err = nil, nil
	for _, conn := range open {
		conn.Drain()
	}
}

// tick closes the idle connections, and forgets an old failure.
func (a *additionalConnections) tick(now time.Time) {
	for _, conn := range a.open {
		switch {
		case !conn.Ready():
		case conn.InFlight() > 0:
			conn.neededAt = now
		case now.Sub(conn.neededAt) > idleTimeout:
			a.drain(conn.connection)
		}
	}
	if now.Sub(a.failedAt) > forgetFailureAfter {
		a.err = nil
	}
}

// addWantedConnections dials for the providers at which a call has found no stream. waiting is the number of queued calls.
func (s *providerSet) addWantedConnections(waiting int) {
	s.connectionsWanted = false
	for _, p := range s.all {
		a := &p.additional
		mayDial := a.wanted && p.ready && !s.stopping && a.dialling == 0 && time.Since(a.failedAt) >= retryAdditionalAfter
		a.wanted = false
		if mayDial && p.outOfStreams() {
			s.addConnections(p, waiting)
		}
	}
}

// outOfStreams reports whether calls fill every connection. More connections would not help a server that does not read, that allows no
// stream at all, or that has yet to answer OnProviderLoaded.
func (p *provider) outOfStreams() bool {
	for conn := range p.connections {
		if limit := conn.MaxStreams(); limit == 0 || conn.InFlight() < limit || conn.loaderCalls > 0 {
			return false
		}
	}
	return true
}

// addConnections dials enough connections for the waiting calls. It at most doubles their number, because some of the calls may be waiting
// for another provider, or for another limit.
func (s *providerSet) addConnections(p *provider, waiting int) {
	open := 1 + len(p.additional.open)
	if open >= maxConnections {
		s.additionalFailed(p, errTooManyConnections)
		return
	}
	if p.maxCalls > 0 {
		waiting = min(waiting, p.maxCalls-p.inFlight())
	}
	needed := 1 + max(waiting-1, 0)/p.conn.MaxStreams()
	for range min(needed, open, maxConnections-open) {
		select {
		case s.dials <- dialRequest{provider: p, settings: p.settings, beside: p.conn}:
			p.additional.dialling++
		default: // The calls that still find no stream will ask again.
			return
		}
	}
}

// additionalDialled ends the dial of an additional connection. conn is nil if err is not.
func (s *providerSet) additionalDialled(d dialRequest, conn *connection, err error) {
	p := d.provider
	p.additional.dialling--
	s.wake()
	stillWanted := p.conn == d.beside && !s.stopping
	switch {
	case stillWanted && err == nil:
		p.additional.open = append(p.additional.open, &additionalConnection{connection: conn})
	case stillWanted:
		s.additionalFailed(p, err)
	case err == nil:
		conn.Close()
	}
}

// additionalChanged is the part of connectionChanged for an additional connection.
func (s *providerSet) additionalChanged(p *provider, conn *additionalConnection) {
	wasReady := !conn.neededAt.IsZero()
	if conn.Ready() {
		if !wasReady {
			conn.neededAt = time.Now()
		}
		return
	}
	p.additional.drain(conn.connection)
	if turnedAway := !wasReady || !conn.used && time.Since(conn.neededAt) < renewAfter; turnedAway {
		s.additionalFailed(p, errTurnedAway)
	}
}

// additionalFailed records why a provider gets no additional connection. Its calls then wait for the streams that it has.
func (s *providerSet) additionalFailed(p *provider, err error) {
	if isNews := time.Since(p.additional.failedAt) > forgetFailureAfter; isNews {
		s.log.add(slog.LevelWarn, "cannot open another connection to "+s.rules.aProvider()+" that has no free stream",
			"endpoint", p.addr, "reason", balancer.Describe(err))
	}
	p.additional.err, p.additional.failedAt = err, time.Now()
}
