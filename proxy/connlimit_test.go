package proxy

import (
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/admit"
)

// newFullRig has one place, which a client has taken.
func newFullRig(t *testing.T, s *Settings, queue int, wait time.Duration) (r *rig, served *net.TCPConn) {
	t.Helper()
	s.MaxConnections, s.MaxWaiting, s.MaxWait = 1, queue, wait
	r = newRig(t, s, newEndpoint(t, echo).addr)
	served = r.dial(t)
	if s.TLS == nil {
		send(t, served, []byte("x"))
		receive(t, served, 1)
	}
	testwait.Until(t, "the place is taken", func() bool { return r.limiter.total.inUse.Load() == 1 })
	return r, served
}

// awaitPlaces waits until n wait for one of the places.
func (r *rig) awaitPlaces(t *testing.T, n int) {
	t.Helper()
	testwait.Until(t, "they wait", func() bool { return r.Stats().WaitingPlace == n && r.Stats().Waiting == n })
}

func TestClientsBeyondMaxConnectionsWaitInTheOrderOfArrival(t *testing.T) {
	t.Parallel()
	r, last := newFullRig(t, settings(TCP), 10, time.Hour)
	var waiting []*net.TCPConn
	for i := range 5 {
		waiting = append(waiting, r.dial(t))
		r.awaitPlaces(t, i+1)
		send(t, waiting[i], []byte("hello")) // which wakes it, but changes nothing
	}
	for i, next := range waiting {
		last.Close()
		receiveText(t, next, "hello")
		r.awaitPlaces(t, len(waiting)-1-i)
		last = next
	}
	if s := r.Stats(); len(s.Refused) != 0 || r.limiter.total.inUse.Load() != 1 {
		t.Errorf("%d places are taken, refused %v", r.limiter.total.inUse.Load(), s.Refused)
	}
}

func TestNoMoreClientsWaitForAPlaceThanAllowed(t *testing.T) {
	t.Parallel()
	r, served := newFullRig(t, settings(TCP), 2, time.Hour)
	first, second := r.dial(t), r.dial(t)
	r.awaitPlaces(t, 2)
	receiveEnd(t, r.dial(t))
	r.wantRefused(t, "max_connections", 503)
	served.Close()
	second.Close()
	send(t, first, []byte("hello"))
	receiveText(t, first, "hello")
}

func TestAClientThatWaitsTooLongForAPlaceIsRefusedAsWithoutAQueue(t *testing.T) {
	t.Parallel()
	s := settings(MQTT)
	s.MaxConnections, s.MaxWaiting, s.MaxWait = 1, 10, 50*time.Millisecond
	e := newEndpoint(t, broker)
	r := newRig(t, s, e.addr)
	served := r.dial(t)
	send(t, served, testmqtt.Connect("served", 0))
	receive(t, served, len(connack))
	client := r.dial(t)
	send(t, client, connects("waits")["5"])
	if got, want := string(receiveEnd(t, client)), "\x20\x03\x00\x97\x00"; got != want { // quota exceeded
		t.Errorf("told %x, want %x", got, want)
	}
	r.wantRefused(t, "max_connections", 503)
}

func TestAClientThatLeavesFreesItsPlaceInTheQueue(t *testing.T) {
	t.Parallel()
	needPeerClosed(t)
	s := settings(MQTT)
	s.TLS = serverTLS(t)
	r, _ := newFullRig(t, s, 1, time.Hour)
	client := r.dial(t)
	r.awaitPlaces(t, 1)
	client.Close()
	r.awaitPlaces(t, 0)
	r.wantRefused(t, "client_gone", 400)
}

func TestADeniedClientDoesNotWaitForAPlace(t *testing.T) {
	t.Parallel()
	s := settings(TCP)
	s.Deny = networks("127.0.0.9/32")
	r, _ := newFullRig(t, s, 1, time.Hour)
	receiveEnd(t, r.dialFrom(t, "127.0.0.9"))
	r.wantRefused(t, "denied", 403)
}

func TestAReloadWithAHigherLimitAdmitsThoseThatWait(t *testing.T) {
	t.Parallel()
	s := settings(TCP)
	r, _ := newFullRig(t, s, 10, time.Hour)
	clients := []*net.TCPConn{r.dial(t), r.dial(t), r.dial(t)}
	r.awaitPlaces(t, 3)
	after := *s
	after.MaxConnections = 0
	r.Configure(&after)
	for _, c := range clients {
		send(t, c, []byte("hello"))
		receiveText(t, c, "hello")
	}
}

func TestADrainEndsClientsThatWaitForAPlace(t *testing.T) {
	t.Parallel()
	r, served := newFullRig(t, settings(TCP), 10, time.Hour)
	client := r.dial(t)
	r.awaitPlaces(t, 1)
	FinishDrain([]*Listener{r.Listener})
	receiveEnd(t, client)
	receiveEnd(t, served)
	r.lines(t, 2)
}

func TestTheLimitsForAddressesAndRatesDoNotApplyToUnlimitedNetworks(t *testing.T) {
	t.Parallel()
	s := settings(TCP)
	s.Unlimited, s.MaxConnectionsPerIP = networks("127.0.0.8/30"), 1
	r := newPacedRig(t, s, admit.Limit{PerSecond: 1, Burst: 1}, newEndpoint(t, echo).addr)
	if n := len(burst(t, 5, func() *net.TCPConn { return r.dialFrom(t, "127.0.0.9") })); n != 5 {
		t.Errorf("%d of 5 were served", n)
	}
	receiveEnd(t, r.dial(t))
	r.wantRefused(t, "connect_rate", 503)
}
