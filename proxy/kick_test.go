package proxy

import (
	"bytes"
	"net"
	"net/netip"
	"testing"
)

func TestABlockedClientIsRefusedBeforeAnEndpointIsTried(t *testing.T) {
	t.Parallel()
	for version, want := range map[string][]byte{"3.1.1": {0x20, 2, 0, 5}, "5": {0x20, 3, 0, 0x8a, 0}} {
		t.Run(version, func(t *testing.T) {
			e := newEndpoint(t, broker)
			s := settings(MQTT)
			s.Blocked = func(id, _ string, _ netip.Addr) bool { return id == "unwanted\xff" }
			r := newRig(t, s, e.addr)
			client := r.dial(t)
			send(t, client, connects("unwanted\xff")[version])
			if got := receiveEnd(t, client); !bytes.Equal(got, want) {
				t.Errorf("got %x, want %x", got, want)
			}
			r.wantRefused(t, "blocked", 403)
			if n := r.pool.Status().Endpoints[0].ConnectsTotal; n != 0 {
				t.Errorf("%d connections to the endpoint", n)
			}
		})
	}
}

func TestAClientIsRefusedIfTheEndpointAssignsABlockedID(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, func(c *net.TCPConn) {
		c.Read(make([]byte, 512))
		c.Write(append([]byte{0x20, 12, 0, 0, 9, 0x12, 0, 6}, "emqx-7"...))
		c.Read(make([]byte, 1))
	})
	s := settings(MQTT)
	s.Blocked = func(id, _ string, _ netip.Addr) bool { return id == "emqx-7" }
	r := newRig(t, s, e.addr)
	client := r.dial(t)
	send(t, client, connects("")["5"])
	if got, want := receiveEnd(t, client), []byte{0x20, 3, 0, 0x8a, 0}; !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
	r.wantRefused(t, "blocked", 403)
}
