package proxy

import (
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// chatter accepts a client and sends it a byte now and then until the connection ends.
func chatter(c *net.TCPConn) {
	c.Write(connack)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for range tick.C {
		if _, err := c.Write([]byte{0}); err != nil {
			return
		}
	}
}

// wantNotBefore checks that a timeout has not expired early. start must be a time before the timeout began. An upper bound is not needed:
// the other timeouts of [settings] are longer than a client waits for the end of its connection.
func wantNotBefore(t testing.TB, start time.Time, timeout time.Duration) {
	t.Helper()
	if took := time.Since(start); took < timeout-50*time.Millisecond {
		t.Errorf("closed after %v, want at least %v", took, timeout)
	}
}

func TestAClientThatMissesItsKeepAliveIsClosed(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, chatter) // what the endpoint sends does not count
		s := settings(MQTT)
		s.IdleTimeout = 100 * time.Millisecond // the longer time counts
		secure(s)
		r := newRig(t, s, e.addr)
		client := enter(r.dial(t))
		start := time.Now()
		send(t, client, testmqtt.Connect("sleepy", 1))
		receiveEnd(t, client)
		wantNotBefore(t, start, 1500*time.Millisecond)
		client.Close()
		r.wantClosed(t, "keepalive_timeout")
	})
}

func TestAClientWithinItsKeepAliveStays(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.KeepAliveMultiplier = brief.Seconds() // Otherwise the longer idle timeout would apply.
	r := newRig(t, s, e.addr)
	client := r.dial(t)
	send(t, client, testmqtt.Connect("awake", 1))
	receiveText(t, client, string(connack))
	tick := time.NewTicker(brief / 10)
	defer tick.Stop()
	for range 12 {
		<-tick.C
		send(t, client, []byte("\xc0\x00"))
		receiveText(t, client, "\xc0\x00")
	}
}

func TestWithoutAKeepAliveTheIdleTimeoutHolds(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.IdleTimeout = 300 * time.Millisecond
	r := newRig(t, s, e.addr)
	client := r.dial(t)
	start := time.Now()
	send(t, client, testmqtt.Connect("no-keep-alive", 0))
	receiveEnd(t, client)
	wantNotBefore(t, start, 300*time.Millisecond)
	r.wantClosed(t, "idle_timeout")
}

func TestTheIdleTimeoutOfTCPCountsBothDirections(t *testing.T) {
	t.Parallel()
	stop := make(chan struct{})
	e := newEndpoint(t, func(c *net.TCPConn) {
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for range 35 { // for longer than the timeout
			<-tick.C
			c.Write([]byte{0})
		}
		<-stop
	})
	defer close(stop)
	s := settings(TCP)
	s.IdleTimeout = brief
	r := newRig(t, s, e.addr)
	start := time.Now()
	if got := receiveEnd(t, r.dial(t)); len(got) != 35 {
		t.Errorf("got %d bytes", len(got))
	}
	wantNotBefore(t, start, 3500*time.Millisecond+brief)
	r.wantClosed(t, "idle_timeout")
}

func TestTheKeepAliveIsMultipliedAsConfigured(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.KeepAliveMultiplier = 2.5
	r := newRig(t, s, e.addr)
	client := r.dial(t)
	start := time.Now()
	send(t, client, testmqtt.Connect("patient", 1))
	receiveEnd(t, client)
	wantNotBefore(t, start, 2500*time.Millisecond)
	r.wantClosed(t, "keepalive_timeout")
}

func TestHowLongAClientMayBeSilent(t *testing.T) {
	for _, c := range []struct {
		multiplier float64
		idle, want time.Duration
	}{
		{0, time.Second, 15 * time.Second}, {0, time.Minute, time.Minute}, {2.5, time.Second, 25 * time.Second}, {1.5, time.Minute, 15 * time.Second},
	} {
		s := Settings{KeepAliveMultiplier: c.multiplier, IdleTimeout: c.idle}
		if got := s.keepAliveTimeout(10); got != c.want {
			t.Errorf("keep alive 10 s, multiplier %v, idle timeout %v: got %v, want %v", c.multiplier, c.idle, got, c.want)
		}
	}
}

// EMQX can lengthen the keep alive of a connected client without sending a packet.
func TestByDefaultASilentClientHasTheIdleTimeout(t *testing.T) {
	t.Parallel()
	s := settings(MQTT)
	s.IdleTimeout = 3 * time.Second
	r := newRig(t, s, newEndpoint(t, broker).addr)
	client := r.dial(t)
	start := time.Now()
	send(t, client, testmqtt.Connect("parked", 1))
	receiveEnd(t, client)
	if took := time.Since(start); took < s.IdleTimeout {
		t.Errorf("closed after %v", took)
	}
	r.wantClosed(t, "keepalive_timeout")
}

func TestTheBrokersCloseOfASilentClientIsAKeepAliveTimeout(t *testing.T) {
	t.Parallel()
	for keepAlive, want := range map[uint16]string{1: "keepalive_timeout", 600: "upstream_closed"} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			e := newEndpoint(t, nil)
			r := newRig(t, settings(MQTT), e.addr)
			client := r.dial(t)
			connect := testmqtt.Connect("silent", keepAlive)
			send(t, client, connect)
			node := e.next(t)
			receive(t, node, len(connect))
			send(t, node, connack)
			receiveText(t, client, string(connack))
			// The relay measures the silence, and may start long after CONNACK on a busy host. A ping that arrives shows that it has started.
			send(t, client, []byte("\xc0\x00"))
			receiveText(t, node, "\xc0\x00")
			node.SetReadDeadline(time.Now().Add(1500 * time.Millisecond)) // A broker allows one and a half times the keep alive.
			node.Read(make([]byte, 1))
			node.Close()
			receiveEnd(t, client)
			client.Close()
			r.wantClosed(t, want)
		})
	}
}
