package proxy

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// stall opens a connection that sends these bytes, and returns once the listener waits for more. The wait then begins in an hour, so that no
// real time counts.
func (r *rig) stall(t *testing.T, sent string) *net.TCPConn {
	t.Helper()
	c := r.dial(t)
	send(t, c, []byte(sent))
	testwait.Until(t, "the client is awaited", func() bool {
		r.reclaimer.mu.Lock()
		defer r.reclaimer.mu.Unlock()
		latest := r.reclaimer.awaited.latest
		isNew := latest != nil && time.Since(latest.since) >= 0
		if !isNew || latest.tcp.Received() != len(sent) || latest.heldSlots.limits&halfOpenLimit == 0 {
			return false
		}
		latest.since = time.Now().Add(time.Hour)
		return true
	})
	return c
}

// awaitedSince sets when the waits for all clients have begun.
func (r *rig) awaitedSince(since time.Time) {
	r.reclaimer.mu.Lock()
	defer r.reclaimer.mu.Unlock()
	for c := r.reclaimer.awaited.oldest; c != nil; c = c.newer {
		c.since = since
	}
	r.reclaimer.ranking = slowRanking{}
	if timer := r.reclaimer.timer; timer != nil && timer.Stop() {
		timer.Reset(0)
	}
}

func TestASlowClientsSlotIsReclaimedAtEveryLimit(t *testing.T) {
	t.Parallel()
	for name, limit := range map[string]func(*Settings){
		"max_connections":        func(s *Settings) { s.MaxConnections = 3 },
		"max_connections_queue":  func(s *Settings) { s.MaxConnections, s.MaxWaiting, s.MaxWait = 3, 1, time.Hour },
		"max_connections_per_ip": func(s *Settings) { s.MaxConnectionsPerIP = 3 },
		"max_half_open":          func(s *Settings) { s.MaxHalfOpen = 3 },
		"all at once":            func(s *Settings) { s.MaxConnections, s.MaxConnectionsPerIP, s.MaxHalfOpen = 3, 3, 3 },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settings(MQTT)
			s.TemporaryConnack = false
			limit(s)
			r := newRig(t, s, newEndpoint(t, broker).addr)
			hello := testmqtt.Connect("device", 60)
			oldest, others := r.stall(t, ""), []*net.TCPConn{r.stall(t, ""), r.stall(t, "")}

			device := r.dial(t)
			send(t, device, hello)
			if s.MaxWaiting > 0 {
				testwait.Until(t, "the device waits", func() bool { return r.Stats().WaitingPlace == 1 })
				r.awaitedSince(time.Now().Add(-silentAfter))
				others = nil // On a busy host, the next check may come before the place is free.
			} else {
				if got := receiveEnd(t, device); len(got) > 0 {
					t.Fatalf("the device got %x although no client was slow", got)
				}
				r.awaitedSince(time.Now().Add(-silentAfter))
				device = r.dial(t)
				send(t, device, hello)
			}
			receiveText(t, device, string(connack))
			receiveEnd(t, oldest)
			for _, c := range others {
				send(t, c, hello)
				receiveText(t, c, string(connack))
			}
		})
	}
}

func TestASetupThatHasBegunKeepsItsPlaceThroughALongPause(t *testing.T) {
	t.Parallel()
	const header = "PROXY TCP4 203.0.113.1 203.0.113.2 1000 1883\r\n"
	for _, c := range []struct {
		waited time.Duration
		order  []string
	}{
		{silentAfter - 1, nil},
		{silentAfter, []string{"silent"}},
		{15 * time.Second, []string{"silent"}}, // EMQX allows this much for a handshake.
		{slowAfter - 1, []string{"silent"}},
		{slowAfter, []string{"silent", "begun"}},
	} {
		s := settings(MQTT)
		s.Trust, s.MaxConnectionsPerIP = prefixes("127.0.0.0/8"), 10
		r := newRig(t, s)
		clients := map[string]net.Conn{"begun": r.stall(t, header+"\x10"), "silent": r.stall(t, header)}
		now := time.Now()
		r.awaitedSince(now.Add(-c.waited))

		if _, ok := r.reclaimer.reclaim(slotSet{perIPLimit, netip.MustParseAddr("203.0.113.9")}, now); ok {
			t.Fatalf("%+v: a client was closed for the limit of another address", c)
		}
		for _, name := range c.order {
			r.reclaimer.reclaim(slotSet{}, now)
			receiveEnd(t, clients[name])
		}
		if _, ok := r.reclaimer.reclaim(slotSet{}, now); ok {
			t.Errorf("%+v: a further client was closed", c)
		}
	}
}

func TestASlotIsReclaimedFromAClientThatIsSlowAfterItsFirstMessage(t *testing.T) {
	t.Parallel()
	for p, first := range map[Protocol][]byte{MQTT: connects("device")["5"], Auto: []byte(http2Preface)} {
		r := newRig(t, settings(p), newEndpoint(t, answers(authPacket)).addr)
		client := r.dial(t)
		send(t, client, first)
		receive(t, client, 1) // AUTH, or the server's settings
		testwait.Until(t, "the client is closed", func() bool {
			_, ok := r.reclaimer.reclaim(slotSet{limits: halfOpenLimit}, time.Now().Add(slowAfter))
			return ok
		})
		receiveEnd(t, client)
	}
}
