package proxy

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/livemove/takeover"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/ws"
)

func deviceCertificate(t *testing.T) tls.Certificate {
	return certificate(t, ca.Leaf{CommonName: "device-1", Client: true})
}

// plainLiveRig has a client of MQTT 5 without TLS and WebSocket.
func plainLiveRig(t *testing.T) *liveRig {
	l := newLiveRig(t, liveTransport{})
	l.connect(connects("device")["5"])
	return l
}

func TestAClientMovesLiveOverEveryTransport(t *testing.T) {
	t.Parallel()
	eachLiveTransport(t, func(t *testing.T, l *liveRig) {
		if l.version != 0 && !strings.Contains(l.old.opening, "device-1") {
			t.Errorf("no identity in %q", l.old.opening)
		}
		addrs := []string{l.old.addr}
		for range 2 {
			next := l.beginMove()
			send(t, l.client, message("held"))
			send(t, l.old, message("late"))
			l.completeMove(next)
			l.expect(next, message("held"))
			l.expect(l.client, message("late"))
			l.exchange(next)
			if got := l.conn().Info().Endpoint; got != next.addr {
				t.Errorf("the connection is at %s, want %s", got, next.addr)
			}
			addrs = append(addrs, next.addr)
		}
		hangUp(t, l.client, l.old)
		if got := l.wantClosed(t, "client_closed"); got.UpstreamAddr != strings.Join(addrs, ", ") {
			t.Errorf("the access log has the endpoints %s, want %v", got.UpstreamAddr, addrs)
		}
		if s := l.Stats(); s.MessagesIn != 4 || s.MessagesOut != 4 {
			t.Errorf("%d messages in and %d out, want 4 each", s.MessagesIn, s.MessagesOut)
		}
	})
}

func TestTheAccessLogCountsTheBytesOfAllEndpoints(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	first := l.old
	next := l.beginMove()
	send(t, l.client, message("held"))
	l.completeMove(next)
	l.expect(next, message("held"))
	l.exchange(next)
	l.client.Close()
	next.Close()
	size := func(parts ...[]byte) int { return len(slices.Concat(parts...)) }
	up, down := slices.Concat(message("held"), message("up")), message("down")
	got, s := l.lines(t, 1)[0], l.Stats()
	for name, pair := range map[string][2]int{
		"from the client": {got.BytesReceived, size(first.connect, up)},
		"to the client":   {got.BytesSent, size(newSession, down)},
		"to the nodes":    {got.UpstreamSent, 2*len(first.opening) + size(first.connect, pingreq, next.connect, pingreq, up)},
		"from the nodes":  {got.UpstreamReceived, size(newSession, pingresp, takenOver, sessionPresent, pingresp, down)},
		"in, in total":    {int(s.BytesIn), got.BytesReceived},
		"out, in total":   {int(s.BytesOut), got.BytesSent},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%d bytes %s, want %d", pair[0], name, pair[1])
		}
	}
}

func TestALiveMoveBeginsAndEndsInsidePackets(t *testing.T) {
	t.Parallel()
	eachLiveTransport(t, func(t *testing.T, l *liveRig) {
		large := message(strings.Repeat("x", 20000))
		for _, way := range [][2]io.ReadWriter{{l.client, l.old}, {l.old, l.client}} {
			way[0].Write(large[:100])
			l.expect(way[1], large[:100])
		}
		l.startMove()
		next := l.accept()
		send(t, l.old, large[100:])
		l.expect(l.client, large[100:])
		send(t, l.client, large[100:])
		l.expect(l.old, large[100:], pingreq)
		send(t, l.old, pingresp)
		next.readConnect(t)
		l.takeOver(next)
		send(t, l.client, large[:100])
		send(t, next, slices.Concat(pingresp, large[:9000]))
		l.wantResult(served.Moved, "")
		send(t, l.client, large[100:])
		send(t, next, large[9000:])
		l.expect(next, large)
		l.expect(l.client, large)
		l.exchange(next)
	})
}

func TestARefusedClientStaysWithItsNode(t *testing.T) {
	t.Parallel()
	eachLiveTransport(t, func(t *testing.T, l *liveRig) {
		next := l.beginMove()
		send(t, l.client, message("held"))
		send(t, next, badPassword)
		receiveEnd(t, next)
		next.Close()
		l.expect(l.old, pingreq, message("held"))
		send(t, l.old, pingresp)
		l.wantResult(served.Stayed, takeover.Refused.String())
		l.exchange(l.old)
		l.completeMove(l.beginMove())
	})
}

func TestAClientStaysIfNoOtherNodeCanBeReached(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	for why, others := range map[string][]balancer.Endpoint{
		served.NoEndpoint: nil, takeover.Unreachable.String(): {{Addr: testport.Reserve(t)}},
	} {
		l.pool.Update(append(others, balancer.Endpoint{Addr: l.old.addr}))
		l.startMove()
		l.wantResult(served.Stayed, why)
		l.exchange(l.old)
	}
}

func TestAClientThatNeverCompletesItsPacketStays(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	l.moveStageTimeout = time.Millisecond
	send(t, l.client, message("slow")[:3])
	l.expect(l.old, message("slow")[:3])
	l.startMove()
	next := l.accept()
	l.wantResult(served.Stayed, served.MidPacket)
	receiveEnd(t, next)
	next.Close()
	send(t, l.client, message("slow")[3:])
	l.expect(l.old, message("slow")[3:])
	l.exchange(l.old)
}

func TestAMoveFromASilentNodeSendsNoConnect(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	l.moveStageTimeout = time.Millisecond
	l.startMove()
	next := l.accept()
	if got := receiveEnd(t, next); len(got) > 0 {
		t.Errorf("the new node got %x", got)
	}
	receiveEnd(t, l.client)
	l.client.Close()
	l.old.Close()
	l.wantResult(served.Ended, served.OldNodeSilent)
}

func TestTheOldNodeGetsTheWillIfTheNewOneDies(t *testing.T) {
	t.Parallel()
	// If the nodes speak WebSocket, the client must ask for the will delay itself.
	for tr, willProperties := range map[liveTransport][]byte{{}: nil, terminatedTransport: nil, {version: tls.VersionTLS13, webSocket: true}: {0x18, 0, 0, 0, 1}} {
		connect := testmqtt.Login{Level: 5, KeepAlive: 60, ClientID: "device", Will: true, WillProperties: willProperties}.Packet()
		l := newLiveRig(t, tr)
		l.connect(connect)
		if want := takeover.Prepare(connect); !bytes.Equal(l.old.connect, want) || !bytes.Contains(want, []byte{0x18, 0, 0, 0, 1}) {
			t.Errorf("the first CONNECT is %x, want %x with a will delay", l.old.connect, want)
		}
		next := l.beginMove()
		l.takeOver(next)
		next.Close()
		again := l.accept()
		again.readConnect(t)
		if again.addr != l.old.addr || !bytes.Equal(again.connect, next.connect) {
			t.Errorf("%s got %x", again.addr, again.connect)
		}
		send(t, again, newSession)
		if rest := receiveEnd(t, again); len(rest) > 0 {
			t.Errorf("the node got %x before the end", rest)
		}
		hangUp(t, again, l.client)
		l.wantResult(served.Ended, takeover.NewNodeClosed.String())
		if got := l.wantClosed(t, reason.EndpointDrained).Error; got != "the live move failed: closed by the new node" {
			t.Errorf("the access log has the error %q", got)
		}
	}
}

func TestConnectionsEndDuringALiveMove(t *testing.T) {
	t.Parallel()
	for why, end := range map[string]func(l *liveRig){
		"client_closed": func(l *liveRig) { l.client.Close() },
		reason.Shutdown: func(l *liveRig) { l.conn().Close(reason.Shutdown, time.Hour) },
	} {
		t.Run(why, func(t *testing.T) {
			l := plainLiveRig(t)
			next := l.beginMove()
			end(l)
			l.takeOver(next)
			send(t, next, pingresp)
			if rest := receiveEnd(t, next); len(rest) > 0 { // A DISCONNECT would clear the will.
				t.Errorf("the node got %x before the end", rest)
			}
			next.Close()
			l.client.Close()
			l.wantClosed(t, why)
			testwait.Until(t, "the result of the move", func() bool { return len(l.results) > 0 })
		})
	}
}

func TestACloseResetsAnOutstandingLoginBeforeItReleasesTheClient(t *testing.T) {
	t.Parallel()
	for why, end := range map[string]func(l *liveRig){
		reason.Kicked:   func(l *liveRig) { l.Kick("device") },
		reason.Revoked:  func(l *liveRig) { l.conn().Close(reason.Revoked, 0) },
		reason.Shutdown: func(l *liveRig) { FinishDrain([]*Listener{l.Listener}) },
		reason.EndpointDrained: func(l *liveRig) {
			c := l.conn()
			c.Close(reason.EndpointDrained, time.Hour)
			c.Close(reason.EndpointDrained, time.Millisecond)
		},
	} {
		t.Run(why, func(t *testing.T) {
			t.Parallel()
			l := plainLiveRig(t)
			next := l.beginMove()
			end(l)
			receiveEnd(t, l.client)
			if _, err := next.Write(sessionPresent); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the login was not reset: %v", err)
			}
			l.old.Close()
			l.client.Close()
			l.wantClosed(t, why)
			l.wantResult(served.Ended, takeover.TimedOut.String())
		})
	}
}

func TestAnUpgradeWaitsForALiveMoveAndPassesConnectOn(t *testing.T) {
	t.Parallel()
	for _, tr := range []liveTransport{{}, terminatedTransport, {version: tls.VersionTLS13, webSocket: true}} {
		l := newLiveRig(t, tr)
		l.connect(connects("device")["5"])
		first, successor := l.old.addr, newProcess(t, l.settings, l.addrs...)
		next := l.beginMove()
		m := NewHandover([]*Listener{l.Listener}, everything)
		if moving := m.Next(1); len(moving) > 0 || m.Staying()[StaysConnecting] != 1 {
			t.Fatalf("%d connections were detached, and %v stay", len(moving), m.Staying())
		}
		l.completeMove(next)
		if n := l.handOverTo(t, successor); n != 1 {
			t.Fatalf("%d connections moved to the next process", n)
		}
		l.use(successor)
		l.exchange(next)
		last := l.beginMove()
		if !bytes.Equal(last.connect, next.connect) {
			t.Errorf("CONNECT is %x after the upgrade, and was %x", last.connect, next.connect)
		}
		l.completeMove(last)
		l.exchange(last)
		l.client.Close()
		last.Close()
		if got, want := l.lines(t, 1)[0].UpstreamAddr, first+", "+next.addr+", "+last.addr; got != want {
			t.Errorf("the access log has the endpoints %s, want %s", got, want)
		}
	}
}

func TestConnectionsSayWhyAClientCannotMove(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		version            string
		wasLive, isLive    bool
		obstacle, inTheAPI string
	}{
		{"5", true, true, "", ""},
		{"5", false, false, "", served.NotEnabled},
		{"5", true, false, "", served.NotEnabled},
		{"5", false, true, served.NotKept, served.NotKept},
		{"3.1.1", true, true, "clean_session", "clean_session"},
		{"3.1.1", false, false, "clean_session", served.NotEnabled},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			e, s := newEndpoint(t, nil), settings(MQTT)
			s.Route.MoveLive = c.wasLive
			r := newRig(t, s, e.addr)
			attend(t, r, e, func(c *net.TCPConn) stream { return c }, c.version)
			conn, reloaded := r.open(t, 1)[0], *s
			reloaded.Route.MoveLive = c.isLive
			r.Configure(&reloaded)
			listed := r.list("", 0)[0]
			if conn.Obstacle() != c.obstacle || listed.Obstacle != c.inTheAPI || listed.CanMove != (c.inTheAPI == "") {
				t.Errorf("the obstacle is %q, and the API has %+v", conn.Obstacle(), listed)
			}
			if c.inTheAPI != "" {
				var result served.MoveResult
				conn.Move(reason.EndpointDrained, func(r served.MoveResult) { result = r })
				if result != (served.MoveResult{Reason: cmp.Or(c.obstacle, served.NotEnabled)}) {
					t.Errorf("%+v", result)
				}
			}
			moving := NewHandover([]*Listener{r.Listener}, everything).Next(1)[0]
			defer moving.Resume()
			if kept := moving.Saved.Live != nil; kept != (c.wasLive && c.version == "5") {
				t.Errorf("CONNECT is kept: %t", kept)
			}
		})
	}
}

func TestThePasswordIsNeitherListedNorLogged(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	l.completeMove(l.beginMove())
	listed, err := json.Marshal([]any{l.list("", 0), l.Stats()})
	l.client.Close()
	l.old.Close()
	l.lines(t, 1)
	logged, errLog := os.ReadFile(l.log)
	must.Succeed(t, errors.Join(err, errLog))
	if !bytes.Contains(l.old.connect, []byte("secret")) || bytes.Contains(slices.Concat(listed, logged), []byte("secret")) {
		t.Errorf("the node got %q; listed: %s; logged: %s", l.old.connect, listed, logged)
	}
}

func TestLiveMovesCostAnIdleConnectionLittleBesidesItsConnect(t *testing.T) {
	t.Parallel()
	if n := unsafe.Sizeof(livemove.Follower{}); n > 80 {
		t.Errorf("%d bytes", n)
	}
	l := newLiveRig(t, liveTransport{version: tls.VersionTLS13, webSocket: true})
	l.connect(connects("one")["5"])
	l.connect(connects("two")["5"])
	both := l.open(t, 2)
	a, b := relay.FollowerOf(both[0].(*conn).pair).(*livemove.Follower), relay.FollowerOf(both[1].(*conn).pair).(*livemove.Follower)
	if a.Save().Opening != b.Save().Opening { // Equal openings are stored once.
		t.Errorf("two clients do not share %+v and %+v", a.Save().Opening, b.Save().Opening)
	}
}

func TestWebSocketControlFramesAreHandledDuringALiveMove(t *testing.T) {
	t.Parallel()
	t.Run("forwarded", func(t *testing.T) { testControlFramesDuringALiveMove(t, liveTransport{webSocket: true}) })
	t.Run("terminated", func(t *testing.T) { testControlFramesDuringALiveMove(t, terminatedTransport) })
}

func testControlFramesDuringALiveMove(t *testing.T, tr liveTransport) {
	l := newLiveRig(t, tr)
	l.connect(connects("device")["5"])
	client, next := l.client.(*messageConn).ws, l.beginMove()
	client.SetPongHandler(func(data string) error { return errors.New("pong " + data) })
	must.Succeed(t, client.WriteMessage(websocket.PingMessage, []byte("alive")))
	if _, _, err := client.ReadMessage(); err == nil || err.Error() != "pong alive" {
		t.Errorf("the ping got %v", err)
	}
	send(t, l.client, message("last"))
	must.Succeed(t, client.WriteMessage(websocket.CloseMessage, nil))
	receiveEnd(t, client.NetConn())
	l.client.Close()
	l.takeOver(next)
	send(t, next, pingresp)
	if got := receiveEnd(t, next); !bytes.Equal(got, message("last")) {
		t.Errorf("the new node got %x before the end", got)
	}
	next.Close()
	l.wantResult(served.Ended, takeover.Closing.String())
	l.wantClosed(t, "client_closed")
}

func TestAWebSocketFrameMayBeIncompleteAtTheEndOfALiveMove(t *testing.T) {
	t.Parallel()
	l := newLiveRig(t, liveTransport{webSocket: true})
	l.connect(connects("device")["5"])
	next, payload := l.beginMove(), message("in two parts")
	client, node := l.client.(*messageConn).Conn, next.Conn.(*messageConn).Conn
	up, down := ws.AppendClientFrame(nil, payload), ws.AppendFrame(nil, slices.Concat(pingresp, payload))
	before := l.Stats().BytesIn
	send(t, client, up[:9])
	testwait.Until(t, "the first part has been read", func() bool { return l.Stats().BytesIn == before+9 })
	l.takeOver(next)
	send(t, node, down[:9])
	l.wantResult(served.Moved, "")
	send(t, client, up[9:])
	send(t, node, down[9:])
	l.expect(next, payload)
	l.expect(l.client, payload)
	l.old = next
	l.completeMove(l.beginMove()) // The follower still knows where frames and packets end.
}
