package proxy

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/mqedge/mqedge/proxy/dial"
)

func TestAClientOfALocalTunnelIsNeverLocalhostToANode(t *testing.T) {
	t.Parallel()
	for _, terminated := range []bool{false, true} {
		for _, proxyVersion := range []byte{0, 2} {
			t.Run(fmt.Sprintf("terminated %t, PROXY version %d", terminated, proxyVersion), func(t *testing.T) {
				t.Parallel()
				l := prepareLiveRig(t, liveTransport{webSocket: true, terminated: terminated})
				l.settings.Route.Dialer.Proxy, l.settings.Route.Dialer.Sources = proxyVersion, nil
				l.header.Set("X-Forwarded-For", "198.51.100.7")
				l.use(newProcess(t, l.settings, l.addrs...))
				l.connect(connects("device")["5"])
				if l.old.sees != "127.0.0.2" {
					t.Fatalf("the node sees the client at %s, want 127.0.0.2", l.old.sees)
				}
				l.completeMove(l.beginMove()) // It compares what the two nodes see.
				l.exchange(l.old)

				successor := newProcess(t, l.settings, l.addrs...)
				if n := l.handOverTo(t, successor); n != 1 {
					t.Fatalf("%d connections moved to the next process, want 1", n)
				}
				l.use(successor)
				l.completeMove(l.beginMove())
			})
		}
	}
}

// Commit 021041bf does not save whether a client is remote.
func TestTheAddressesOfAnInheritedClientShowWhetherItIsRemote(t *testing.T) {
	t.Parallel()
	local, remote := netip.MustParseAddrPort("127.0.0.1:4000"), netip.MustParseAddrPort("198.51.100.7:4000")
	for _, c := range []struct {
		saved SavedConn
		want  dial.Origin
	}{
		{SavedConn{Peer: local}, dial.Local},
		{SavedConn{Peer: local, Client: local}, dial.Local},
		{SavedConn{Peer: remote}, dial.RemoteMQTT},
		{SavedConn{Peer: remote, Client: local}, dial.RemoteMQTT},
		{SavedConn{Peer: local, Client: remote}, dial.RemoteMQTT},
		{SavedConn{Peer: local, Reported: &SavedReport{Client: remote}}, dial.RemoteMQTT},
	} {
		c.saved.Protocol, c.saved.Connect = MQTT, &SavedConnect{ClientID: "device"}
		client := c.saved.restoreClient(new(tlsExtras))
		if got := new(Route).newLogin(&client).Origin; got != c.want {
			t.Errorf("the origin of %+v = %d, want %d", c.saved, got, c.want)
		}
	}
}
