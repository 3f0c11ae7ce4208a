package relay

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// usualProbes are the default options for the sockets to endpoints.
var usualProbes = TCP{KeepAlive: 30 * time.Second, ProbeFor: 15 * time.Minute}

// isUsual reports whether a socket has a schedule that fits usualProbes.
func (o tcpOptions) isUsual() bool {
	givesUpAfter := time.Duration(o.idle+o.interval*o.count) * time.Second
	return o.keepAlive == 1 && 15 <= o.idle && o.idle <= 30 && givesUpAfter >= 15*time.Minute
}

// postponedPair is a pair whose endpoint was dialled in a loop, with usualProbes.
type postponedPair struct {
	relay    *Relay
	pair     Pair
	endpoint *Conn // It has a copy of the socket, whose options a test can read at any time.
}

func newPostponedPair(t *testing.T) postponedPair {
	t.Helper()
	ln := must.Value(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))(t)
	t.Cleanup(func() { ln.Close() })
	r := newImpatientRelay(t, 1)
	t.Cleanup(running(t, r))
	added := make(chan postponedPair)
	front, stop := serveInCoroutines(t, r, func(c *Conn) {
		defer close(added)
		u, err := c.Dial(ln.Addr().(*net.TCPAddr).AddrPort(), DialOptions{TCP: usualProbes})
		if err != nil {
			t.Error(err)
			c.Close()
			return
		}
		if got := optionsOf(t, u); got.keepAlive != 0 {
			t.Errorf("the dial has set up probes: %+v", got)
		}
		fd, _ := unix.FcntlInt(uintptr(u.socket.fd), unix.F_DUPFD_CLOEXEC, 0) // After an error, optionsOf fails.
		pair, _ := r.Add(c, u, Options{}, func(Result) {})                    // It cannot fail for the sockets of a loop.
		added <- postponedPair{r, pair, &Conn{socket: socket{fd: fd}}}
	})
	defer stop()
	dialled(t, front)
	p, ok := <-added
	if !ok {
		t.FailNow()
	}
	t.Cleanup(func() {
		unix.Close(p.endpoint.socket.fd)
		p.pair.Close(ClientClosed)
	})
	return p
}

func TestTheSweepSetsUpPostponedProbes(t *testing.T) {
	t.Parallel()
	p := newPostponedPair(t)
	testwait.Until(t, "the endpoint's socket has its probes", func() bool { return optionsOf(t, p.endpoint).isUsual() })
}

// inLoop runs f in the pair's loop, so that no sweep can come between its steps.
func (p postponedPair) inLoop(f func(*loop, *loopPair)) {
	pair, done := p.pair.(*loopPair), make(chan struct{})
	pair.owner().post(message{call: func() {
		defer close(done)
		f(pair.owner(), pair)
	}})
	<-done
}

// postponeAgain undoes what a sweep may have done already.
func (p postponedPair) postponeAgain(l *loop, pair *loopPair) {
	rawSetInt(p.endpoint.socket.fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
	l.postponedKeepAlives[pair.slot] = usualProbes.postponeKeepAlive()
}

func TestAPairThatLeavesItsLoopGetsItsProbes(t *testing.T) {
	t.Parallel()
	p := newPostponedPair(t)
	p.inLoop(func(l *loop, pair *loopPair) {
		p.postponeAgain(l, pair)
		l.transfer(pair, l) // A handover and a live move also remove the pair from its loop.
		if got := optionsOf(t, p.endpoint); !got.isUsual() {
			t.Errorf("the socket has %+v, want probes after 15 to 30 s", got)
		}
	})
}

func TestPostponedProbesDoNotReplaceThoseOfATestOfTheEndpoint(t *testing.T) {
	t.Parallel()
	p := newPostponedPair(t)
	p.inLoop(p.postponeAgain)
	ProbeEndpoints([]Pair{p.pair}, TCP{KeepAlive: time.Second, ProbeFor: time.Minute})
	p.inLoop((*loop).applyPostponedKeepAlive) // This is what the next sweep does.
	if got := optionsOf(t, p.endpoint); got.idle != 1 {
		t.Errorf("the socket has %+v, want a probe after 1 s", got)
	}
}

func TestAPairDoesNotInheritThePostponedProbesOfItsSlot(t *testing.T) {
	t.Parallel()
	p := newPostponedPair(t)
	p.inLoop(func(l *loop, pair *loopPair) {
		l.remove(pair)
		p.postponeAgain(l, pair) // The free slot now looks like that of a pair which has ended before the sweep.
		l.startRelaying(&message{pair: pair})
		l.applyPostponedKeepAlive(pair)
		if got := optionsOf(t, p.endpoint); got.keepAlive != 0 {
			t.Errorf("the socket has %+v, want no probes", got)
		}
	})
}

func TestASocketThatJoinsAGroupGetsItsProbes(t *testing.T) {
	t.Parallel()
	ln := must.Value(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer ln.Close()
	dialledWith(t, 1, ln.Addr().String(), DialOptions{TCP: usualProbes}, func(u *Conn, err error) {
		if err == nil {
			_, err = u.fdForLoop() // A group gets the socket of a stream in this way.
		}
		if err != nil {
			t.Error(err)
			return
		}
		if got := optionsOf(t, u); !got.isUsual() {
			t.Errorf("the socket has %+v, want probes after 15 to 30 s", got)
		}
	})
}

func TestProbesThatAreNeededSoonAreNotPostponed(t *testing.T) {
	for _, tcp := range []TCP{{}, {KeepAlive: 9 * time.Second}, {KeepAlive: time.Minute, UserTimeout: 2 * time.Minute}} {
		if got := tcp.postponeKeepAlive(); got != (postponedKeepAlive{}) {
			t.Errorf("%+v: the schedule %+v is postponed", tcp, got)
		}
	}
}
