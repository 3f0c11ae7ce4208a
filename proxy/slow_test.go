package proxy

import (
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/admit"
)

func TestSilentClientsAreClosedWhileTooManyAreAwaited(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, broker)
		s := settings(MQTT)
		s.SlowClients = 2
		secure(s)
		r := newRig(t, s, e.addr)
		start := time.Now()
		var silent []*net.TCPConn
		for i := range 3 {
			silent = append(silent, r.dial(t))
			testwait.Until(t, "the client is awaited", func() bool { return r.awaitedClients() > i || r.closedAsSlow() > 0 })
		}

		testwait.Until(t, "a silent client is closed", func() bool { return r.closedAsSlow() == 1 })
		if took := time.Since(start); took < silentAfter {
			t.Errorf("closed after %v", took)
		}
		for _, c := range silent[1:] {
			client := enter(c)
			send(t, client, testmqtt.Connect("slow", 60))
			receiveText(t, client, string(connack))
		}
	})
}

func (r *rig) closedAsSlow() uint64 { return r.Stats().Refused["max_half_open"] }

func (r *rig) awaitedClients() int {
	r.awaited.mu.Lock()
	defer r.awaited.mu.Unlock()
	return int(r.awaited.n)
}

// The test asks the list about later times than the present, and no real check finds a shortage.
func TestSlowClientsKeepTheirPlacesUntilTheBudgetNeedsThem(t *testing.T) {
	t.Parallel()
	s := settings(MQTT)
	s.SlowClients, s.Trust = 1000, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	r := newRig(t, s, newEndpoint(t, broker).addr)
	const header = "PROXY TCP4 192.0.2.1 192.0.2.2 1000 1883\r\n"
	send(t, r.dial(t), []byte(header+"\x10"))
	send(t, r.dial(t), []byte(header)) // A load balancer has sent it for a silent client.
	var began [2]time.Time
	testwait.Until(t, "both clients are awaited after their headers", func() bool {
		r.awaited.mu.Lock()
		defer r.awaited.mu.Unlock()
		a, b := r.awaited.oldest, r.awaited.latest
		if r.awaited.n != 2 || a.headerSize == 0 || b.headerSize == 0 {
			return false
		}
		began = [2]time.Time{a.since, b.since}
		return true
	})

	for _, step := range []struct {
		at        time.Time
		exhausted bool
		closed    int
	}{
		{began[1].Add(time.Hour), false, 0},
		{began[0].Add(silentAfter - 1), true, 0},
		{began[1].Add(silentAfter), true, 1},
		{began[0].Add(slowAfter - 1), true, 0},
		{began[1].Add(slowAfter), true, 1},
	} {
		if slow, _ := r.awaited.takeSlow(step.at, step.exhausted); len(slow) != step.closed {
			t.Fatalf("after %v, exhausted %v: %d are closed, want %d", step.at.Sub(began[0]), step.exhausted, len(slow), step.closed)
		}
	}
}

func TestClientsThatWaitForTheirTurnAreNotSlow(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.TLS, s.SlowClients = serverTLS(t), 1
	s.FullHandshakes = admit.Limit{PerSecond: 1, Burst: 1, Queue: 100}
	r := newRig(t, s, e.addr)
	var clients sync.WaitGroup
	for range int(slowAfter/time.Second) + 3 {
		c := r.dial(t)
		clients.Go(func() {
			client := tls.Client(c, clientTLS(t))
			client.Write(testmqtt.Connect("queued", 60))
			if got, err := io.ReadAll(io.LimitReader(client, int64(len(connack)))); string(got) != string(connack) {
				t.Errorf("a client got %x, %v", got, err)
			}
		})
	}
	clients.Wait()
}
