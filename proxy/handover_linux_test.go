package proxy

import (
	"bytes"
	"crypto/tls"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

// The same session is served by one process and by three in a row.
func TestTheAccessLogDoesNotShowThatAConnectionWasHandedOver(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"3.1.1", "5"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
				e, dead := newEndpoint(t, nil), testport.Reserve(t)
				s := settings(MQTT)
				secure(s)
				session := func(moves int) line {
					r := newProcess(t, s)
					r.pool.Update([]balancer.Endpoint{{Addr: dead}, {Addr: e.addr, Backup: true}})
					client, broker := attend(t, r, e, enter, version)
					began := time.Now()
					exchange(t, client, broker)
					for range moves {
						next := newProcess(t, s, e.addr)
						if n := r.handOverTo(t, next); n != 1 {
							t.Fatalf("%d moved", n)
						}
						r = next
						exchange(t, client, broker)
					}
					lasted := time.Since(began)
					hangUp(t, client, broker)
					l := r.wantClosed(t, "client_closed")
					if l.SessionTime < (lasted - time.Millisecond).Seconds() {
						t.Errorf("session_time is %v s, after %v", l.SessionTime, lasted)
					}
					l.RemoteAddr, l.SessionTime = "", 0
					connack := *l.Connack
					if l.Connack = nil; connack != 0 {
						t.Errorf("connack_code is %d", connack)
					}
					return l
				}
				want, got := session(0), session(2)
				want.BytesReceived += 2 * len(published)
				want.UpstreamSent += 2 * len(published)
				want.BytesSent += 2 * len(published)
				want.UpstreamReceived += 2 * len(published)
				if got != want {
					t.Errorf("got %+v\nwant %+v", got, want)
				}
			})
		})
	}
}

func TestAnAdoptedConnectionIsListedAsBefore(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, nil)
	s := settings(MQTT)
	s.TLS = serverTLS(t)
	before, after := newRig(t, s, e.addr), newProcess(t, s, e.addr)
	client, broker := attend(t, before, e, func(c *net.TCPConn) stream { return tlsClient(t, c, clientTLS(t)) }, "5")
	exchange(t, client, broker)
	testwait.Until(t, "the message is counted", func() bool { // That happens after it has been written.
		return int(before.list("device", 0)[0].BytesOut) > len(published)
	})
	was, began := before.list("device", 0)[0], time.Now()
	before.handOverTo(t, after)
	if n := len(before.list("", 0)); n != 0 {
		t.Errorf("%d are listed where it was", n)
	}
	is := after.list("device", 0)[0]
	if d := is.Since.Sub(was.Since).Abs(); d > time.Since(began) { // The clock is read twice during the move.
		t.Errorf("since %v, before the move %v", is.Since, was.Since)
	}
	if is.Since = was.Since; is != was {
		t.Errorf("listed as %+v, want %+v", is, was)
	}
	second, _ := attend(t, after, e, func(c *net.TCPConn) stream { return tlsClient(t, c, clientTLS(t)) }, "5")
	defer second.Close()
	if list := after.list("device", 0); len(list) != 2 || list[0].ID == list[1].ID {
		t.Errorf("two connections are listed as %+v", list)
	}
}

// There and back again, with bytes on their way in both directions.
func TestNoByteIsLostWhileAConnectionIsHandedOver(t *testing.T) {
	t.Parallel()
	leaf := certificate(t, ca.Leaf{CommonName: "emqx", DNSNames: []string{"localhost"}, IPs: []net.IP{net.IPv4(127, 0, 0, 1)}})
	for name, toTLS := range map[string]bool{"to plain endpoints": false, "to TLS endpoints": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
				s := settings(TCP)
				secure(s)
				e := newEndpoint(t, echo)
				if toTLS {
					s.Route.Dialer.TLS = upstreamTLS(t)
					e = newEndpoint(t, func(c *net.TCPConn) {
						server := tls.Server(c, &tls.Config{Certificates: []tls.Certificate{leaf}})
						io.Copy(server, server)
						server.CloseWrite()
					})
				}
				rigs := []*rig{newRig(t, s, e.addr), newProcess(t, s, e.addr)}
				client := enter(rigs[0].dial(t))
				testwait.Until(t, "the first move", func() bool { // not before the first payload of a TLS 1.3 endpoint
					send(t, client, []byte("hello"))
					receiveText(t, client, "hello")
					return rigs[0].handOverTo(t, rigs[1]) == 1
				})
				slices.Reverse(rigs)
				const moves, share = 20, 256 << 10
				sent := make([]byte, moves*share)
				rand.NewChaCha8([32]byte{}).Read(sent)
				moved := make(chan struct{})
				go func() {
					for b := sent; len(b) > 0; {
						n := min(1+rand.IntN(64<<10), len(b))
						client.Write(b[:n])
						b = b[n:]
					}
					<-moved
					client.CloseWrite()
				}()
				for i := range moves {
					if got := receive(t, client, share); !bytes.Equal(got, sent[i*share:(i+1)*share]) {
						t.Fatalf("other bytes came after %d moves", i)
					}
					if n := rigs[i%2].handOverTo(t, rigs[1-i%2]); n != 1 {
						t.Fatalf("%d moved after %d moves", n, i)
					}
				}
				close(moved)
				if rest := receiveEnd(t, client); len(rest) > 0 {
					t.Errorf("%d more bytes came", len(rest))
				}
			})
		})
	}
}

func TestAWebSocketIsHandedOverWithinAFrame(t *testing.T) {
	t.Parallel()
	eachTransport(t, func(t *testing.T, secure func(*Settings), enter func(*net.TCPConn) stream) {
		s := settings(MQTTOverWebSocket)
		secure(s)
		addr := webSocketEndpoint(t, connackOf(5, 0))
		before, after := newRig(t, s, addr), newProcess(t, s, addr)
		wire := enter(before.dial(t))
		client := webSocketClient(t, wire)
		must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
		if _, got, err := client.ReadMessage(); err != nil || !bytes.Equal(got, connackOf(5, 0)) {
			t.Fatalf("got %x, %v", got, err)
		}
		served := func() uint64 {
			if list := before.list("browser", 0); list[0].BytesOut > 0 {
				return list[0].BytesIn
			}
			return 0
		}
		testwait.Until(t, "the relay has the connection", func() bool { return served() > 0 })
		had := served()
		frame := append([]byte{0x82, 0x80 | byte(len(published)), 0, 0, 0, 0}, published...) // masked with zeros
		send(t, wire, frame[:9])
		testwait.Until(t, "the first bytes of the frame", func() bool { return served() == had+9 })
		if n := before.handOverTo(t, after); n != 1 {
			t.Fatalf("%d moved", n)
		}
		send(t, wire, frame[9:])
		if _, got, err := client.ReadMessage(); err != nil || !bytes.Equal(got, published) {
			t.Fatalf("got %x, %v", got, err)
		}
		after.Kick("browser")
		if _, got, err := client.ReadMessage(); err != nil || !bytes.Equal(got, []byte{0xe0, 2, 0x98, 0}) {
			t.Errorf("got %x, %v", got, err)
		}
		after.wantClosed(t, "kicked")
	})
}
