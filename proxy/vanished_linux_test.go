package proxy

import (
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/relay"
)

// patientTCP is `user_timeout: auto` with a short keepalive.
var patientTCP = relay.TCP{KeepAlive: time.Second, ProbeFor: 2 * time.Minute}

// watchHosts returns a watch whose rounds the test runs.
func (r *rig) watchHosts(tcp relay.TCP) *HostWatch {
	w := NewHostWatch(r.pool, func() []*Listener { return []*Listener{r.Listener} })
	w.round, w.limit = 0, time.Second
	w.Configure(tcp)
	return w
}

// replaceEndpoints makes discovery replace all endpoints with one that works.
func (r *rig) replaceEndpoints(t *testing.T) {
	r.pool.Update([]balancer.Endpoint{{Addr: "127.0.0.1:1"}})
	lease, err := r.pool.Pick(balancer.PickInfo{})
	must.Succeed(t, err)
	lease.Established(time.Millisecond)
	lease.Done(balancer.Served)
}

func (r *rig) checkUntilReset(t *testing.T, w *HostWatch) {
	t.Helper()
	testwait.Until(t, "a connection is ended", func() bool {
		w.check(t.Context())
		return r.Stats().Closed["upstream_reset"] > 0
	})
}

func TestOnlyUnacknowledgedConnectionsOfADownEndpointEnd(t *testing.T) {
	t.Parallel()
	testneed.SocketFilters(t)
	for name, c := range map[string]struct {
		loops     int
		keepAlive time.Duration
		sent      string
	}{
		"idle":                 {1, time.Second, ""},
		"with data, no probes": {1, 0, "hello"},
		"without event loops":  {0, time.Second, "hello"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEndpoint(t, nil)
			r := prepareRigOn(t, runRelay(t, relay.RelayOptions{Loops: c.loops}), "127.0.0.1:0", settings(TCP), e.addr)
			r.serve()
			stranded, gone := r.dial(t), e.next(t)
			idle, alive := r.dial(t), e.next(t)
			blocked, full := r.dial(t), e.next(t)
			go flood(blocked)
			vanish(t, gone)
			send(t, stranded, []byte(c.sent))
			r.replaceEndpoints(t)

			r.checkUntilReset(t, r.watchHosts(relay.TCP{KeepAlive: c.keepAlive, ProbeFor: patientTCP.ProbeFor}))
			receiveEnd(t, stranded)
			exchange(t, idle, alive)
			send(t, full, []byte("still here"))
			receiveText(t, blocked, "still here")
		})
	}
}

func TestAnUnacknowledgedConnectionIsKept(t *testing.T) {
	t.Parallel()
	testneed.SocketFilters(t)
	for name, prepare := range map[string]func(*testing.T, *rig, *HostWatch){
		"while its endpoint is up": func(*testing.T, *rig, *HostWatch) {},
		"while no other works":     func(_ *testing.T, r *rig, _ *HostWatch) { r.pool.Update(nil) },
		"with a written user_timeout": func(t *testing.T, r *rig, w *HostWatch) {
			r.replaceEndpoints(t)
			w.Configure(relay.TCP{UserTimeout: time.Hour})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEndpoint(t, nil)
			r := newRig(t, settings(TCP), e.addr)
			client, endpoint := r.dial(t), e.next(t)
			exchange(t, client, endpoint)
			vanish(t, endpoint)
			send(t, client, []byte("hello"))
			w := r.watchHosts(patientTCP)
			prepare(t, r, w)
			pairs := pairsOf([]*conn{r.open(t, 1)[0].(*conn)})
			testwait.Until(t, "the kernel has repeated the data for 3 s", func() bool {
				w.check(t.Context())
				return relay.ProbeEndpoints(pairs, relay.TCP{})[0].Unanswered >= 4
			})
		})
	}
}

func TestAConnectionThatWasHandedOverLeavesAVanishedHost(t *testing.T) {
	t.Parallel()
	testneed.SocketFilters(t)
	e := newEndpoint(t, nil)
	previous, next := newProcess(t, settings(TCP), e.addr), newProcess(t, settings(TCP))
	client, endpoint := previous.dial(t), e.next(t)
	exchange(t, client, endpoint)
	vanish(t, endpoint)
	previous.handOverTo(t, next)
	next.replaceEndpoints(t)
	next.checkUntilReset(t, next.watchHosts(patientTCP))
	receiveEnd(t, client)
}

func TestAConnectionThatWasMovedLiveLeavesAVanishedHost(t *testing.T) {
	t.Parallel()
	testneed.SocketFilters(t)
	eachLiveTransport(t, func(t *testing.T, l *liveRig) {
		next := l.beginMove()
		l.completeMove(next)
		vanish(t, socketUnder(next.Conn))
		l.replaceEndpoints(t)
		l.checkUntilReset(t, l.watchHosts(patientTCP))
	})
}

func socketUnder(c net.Conn) *net.TCPConn {
	switch c := c.(type) {
	case *messageConn:
		return socketUnder(c.Conn)
	case interface{ NetConn() net.Conn }:
		return socketUnder(c.NetConn())
	case buffered:
		return socketUnder(c.Conn)
	}
	return c.(*net.TCPConn)
}

func TestAConnectionFailsOnlyAfterAnAttemptDuringItsTest(t *testing.T) {
	t.Parallel()
	var test ackTracker
	began := time.Now()
	for _, step := range []struct {
		at, silence time.Duration // in seconds
		unanswered  int
		fails       bool
	}{
		{0, 110, 9, false},
		{90, 200, 9, false},  // The kernel still pauses after an earlier outage.
		{95, 205, 10, false}, // The response may be on its way.
		{99, 3, 1, false},    // It has come, so this is another wait.
		{103, 7, 4, false},
		{135, 39, 7, false},
		{139, 43, 7, true},
	} {
		acks := relay.Acks{Known: true, Silence: step.silence * time.Second, Unanswered: step.unanswered}
		if got := test.overdue(acks, began.Add(step.at*time.Second), vanishedAfter); got != step.fails {
			t.Errorf("after %d s: fails is %v", step.at, got)
		}
	}
}
