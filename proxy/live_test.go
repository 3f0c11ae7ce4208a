package proxy

import (
	"net"
	"testing"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestLiveConnectionsAreListed(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, broker)
	s := settings(MQTT)
	s.TLS = serverTLS(t)
	r := newRig(t, s, e.addr)
	config := clientTLS(t)
	var first stream
	for _, id := range []string{"a", "b", "b"} {
		client := tlsClient(t, r.dial(t), config)
		send(t, client, connects(id)["5"])
		receive(t, client, len(connack))
		if first == nil {
			first = client
		}
	}
	silent := r.dial(t) // is only in its handshake
	testwait.Until(t, "four connections", func() bool { return len(r.list("", 0)) == 4 })

	size := uint64(len(connects("a")["5"]))
	var c Connection
	testwait.Until(t, "the bytes of a, which are counted after they are passed on", func() bool {
		if got := r.list("a", 0); len(got) == 1 {
			c = got[0]
		}
		return c.BytesOut > 0
	})
	if c.ClientID != "a" || c.Username != "ann" || c.Version != "5" || c.KeepAlive != 60 ||
		c.Endpoint != e.addr || c.ServerName != "edge.test" || c.ID == 0 || c.Since.IsZero() ||
		c.Peer.String() != first.LocalAddr().String() || c.Client != c.Peer || c.BytesIn != size || c.BytesOut != uint64(len(connack)) {
		t.Errorf("connection: %+v", c)
	}
	for _, want := range []struct {
		id       string
		limit, n int
	}{{"b", 0, 2}, {"b", 1, 1}, {"", 2, 2}, {"", 9, 4}, {"nobody", 0, 0}} {
		if got := r.list(want.id, want.limit); len(got) != want.n {
			t.Errorf("connections of %q, at most %d: %d, want %d", want.id, want.limit, len(got), want.n)
		}
	}
	silent.Close()
}

func TestKickClosesTheConnectionsOfAClientID(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		e := newEndpoint(t, broker)
		s := settings(MQTT)
		secure(s)
		r := newRig(t, s, e.addr)
		open := func(id string) stream {
			client := enter(r.dial(t))
			send(t, client, testmqtt.Connect(id, 0))
			receive(t, client, len(connack))
			return client
		}
		twice, again, other := open("twice"), open("twice"), open("other")
		if n := r.Kick("twice"); n != 2 {
			t.Errorf("kicked %d, want 2", n)
		}
		receiveEnd(t, twice)
		receiveEnd(t, again)
		for _, l := range r.lines(t, 2) {
			if l.Reason != "kicked" || l.ClientID != "twice" || l.Status != 200 {
				t.Errorf("access log: %+v", l)
			}
		}
		send(t, other, []byte("still here"))
		receiveText(t, other, "still here")
		if n := r.Kick("twice"); n != 0 {
			t.Errorf("kicked %d who were gone", n)
		}
		if s := r.Stats(); s.Closed["kicked"] != 2 || s.Active != 1 {
			t.Errorf("closed %v, %d active", s.Closed, s.Active)
		}
	})
}

func TestAClientIsKnownByTheIDThatTheEndpointAssigned(t *testing.T) {
	t.Parallel()
	answer := append([]byte{0x20, 12, 0, 0, 9, 0x12, 0, 6}, "emqx-7"...)
	for name, c := range map[string]struct {
		chosen, known, logged string
	}{"none of its own": {"", "emqx-7", ""}, "its own": {"mine", "mine", "mine"}} {
		t.Run(name, func(t *testing.T) {
			e := newEndpoint(t, func(c *net.TCPConn) {
				c.Read(make([]byte, 512))
				c.Write(answer)
				c.Read(make([]byte, 1))
			})
			r := newRig(t, settings(MQTT), e.addr)
			client := r.dial(t)
			send(t, client, connects(c.chosen)["5"])
			receive(t, client, len(answer))
			if got := r.list(c.known, 0); len(got) != 1 || got[0].ClientID != c.known || got[0].Username != "ann" {
				t.Errorf("connections of %s: %+v", c.known, got)
			}
			if n := r.Kick(c.known); n != 1 {
				t.Errorf("kicked %d, want 1", n)
			}
			if l := r.lines(t, 1)[0]; l.ClientID != c.logged || l.Reason != "kicked" {
				t.Errorf("access log: %+v, want the id of CONNECT, %q", l, c.logged)
			}
		})
	}
}
