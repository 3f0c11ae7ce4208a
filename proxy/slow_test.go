package proxy

import (
	"crypto/tls"
	"io"
	"net"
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
	r.reclaimer.mu.Lock()
	defer r.reclaimer.mu.Unlock()
	return int(r.reclaimer.awaited.n)
}

func TestLongClientsThatWaitForTheirTurnAreNotSlow(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.TLS, s.SlowClients = serverTLS(t), 1
	s.FullHandshakes = admit.Limit{PerSecond: 1, Burst: 1, Queue: 100}
	s.HandshakeTimeout = 10 * slowAfter // The queue takes longer than slowAfter, and on a busy host the delays of all turns add up.
	r := newRig(t, s, e.addr)
	var clients sync.WaitGroup
	for range int(slowAfter/time.Second) + 3 {
		c := r.dial(t)
		c.SetDeadline(time.Now().Add(s.HandshakeTimeout))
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
