package proxy

import (
	"crypto/tls"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/testmqtt"
	"github.com/mqedge/mqedge/internal/testwait"
	"github.com/mqedge/mqedge/proxy/admit"
)

// A client that is awaited longer than slowAfter is closed only while too many are.
func TestSlowClientsAreClosedWhileTooManyAreAwaited(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, broker)
		s := settings(MQTT)
		s.HandshakeTimeout, s.ConnectTimeout, s.SlowClients = time.Minute, time.Minute, 2
		secure(s)
		r := newRig(t, s, e.addr)
		start := time.Now()
		var stalled []net.Conn
		for range 3 {
			stalled = append(stalled, r.dial(t))
		}
		served := enter(r.dial(t))
		send(t, served, testmqtt.Connect("quick", 60))
		receiveText(t, served, string(connack))

		testwait.Until(t, "a slow client is closed", func() bool { return r.Stats().Refused["max_half_open"] == 1 })
		if took := time.Since(start); took < slowAfter {
			t.Errorf("closed after %v", took)
		}
		send(t, served, []byte("\xc0\x00")) // it was never awaited for long
		receiveText(t, served, "\xc0\x00")
		if n := r.Stats().Active; n != 3 {
			t.Errorf("%d connections are left, want those that may be slow and the one that is served", n)
		}
		for _, c := range stalled[1:] {
			client := enter(c.(*net.TCPConn))
			send(t, client, testmqtt.Connect("slow", 60))
			receiveText(t, client, string(connack))
		}
	})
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
