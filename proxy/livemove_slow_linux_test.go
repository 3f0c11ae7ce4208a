package proxy

import (
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testneed"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/served"
)

// The node's PINGRESP is behind more bytes than all buffers take, and the client reads nothing until the move has given up.
func TestASlowClientsTimeDoesNotCountAgainstItsNode(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	l.stageTimeout = time.Second
	part := message(strings.Repeat("x", 20000))
	download := slices.Repeat(part, 2000)
	response := slices.Concat(download, pingresp)
	l.startMove()
	next := l.accept()
	l.expect(l.old, pingreq)
	go l.old.Write(response)

	l.wantResult(served.Stayed, served.SlowClient)
	if got := receiveEnd(t, next); len(got) > 0 {
		t.Errorf("the new node got %x", got)
	}
	next.Close()
	send(t, l.client, message("progress")) // The node would give up a client that it does not hear.
	l.expect(l.old, message("progress"))
	<-time.After(4 * l.stageTimeout) // A node gets three times that for its PINGRESP.
	_, err := io.CopyN(io.Discard, l.client, int64(len(download)))
	must.Succeed(t, err)
	testwait.Until(t, "the connection can move again", func() bool { return l.conn().Obstacle() == "" })
	l.exchange(l.old)
}

func TestALiveMoveThatOneNodeRefusesGoesToTheNext(t *testing.T) {
	t.Parallel()
	l := prepareLiveRig(t, liveTransport{})
	l.addrs = append(l.addrs, newEndpoint(t, answers(badPassword)).addr)
	l.use(newRig(t, l.settings, l.addrs[0]))
	l.connect(connects("device")["5"])
	l.pool.Update([]balancer.Endpoint{{Addr: l.addrs[0]}, {Addr: l.addrs[2]}, {Addr: l.addrs[1], Backup: true}})

	l.startMove()
	l.expect(l.old, pingreq)
	send(t, l.old, pingresp)
	l.completeMove(l.beginAttempt())
}

func TestAConnectionIsOrphanedOnceItsNodeHasClosedIt(t *testing.T) {
	t.Parallel()
	l := plainLiveRig(t)
	c := l.conn()
	if c.Info().Orphaned {
		t.Error("it is orphaned from the start")
	}
	l.old.Close()
	receiveEnd(t, l.client)
	if !c.Info().Orphaned {
		t.Error("it is still the node's client")
	}
}

// impatientLiveRig has a client with a keepalive of a second, and no timeout that would end it during a test.
func impatientLiveRig(t *testing.T) *liveRig {
	l := prepareLiveRig(t, liveTransport{})
	l.settings.IdleTimeout = time.Hour
	l.use(newRig(t, l.settings, l.addrs...))
	sessionExpiry := []byte{0x11, 0, 0, 0, 60}
	l.connect(testmqtt.Login{Level: 5, KeepAlive: 1, ClientID: "car", Properties: sessionExpiry}.Packet())
	return l
}

// firmware is more than all buffers take.
func firmware() []byte { return slices.Repeat(message(strings.Repeat("x", 20000)), 2000) }

func TestAClientThatVanishesDuringADownloadIsOrphaned(t *testing.T) {
	t.Parallel()
	testneed.SocketFilters(t)
	idle, l := impatientLiveRig(t), impatientLiveRig(t)
	vanish(t, l.client.(*net.TCPConn))
	go l.old.Write(firmware())
	testwait.Until(t, "the connection is orphaned", func() bool { return l.conn().Info().Orphaned })
	if idle.conn().Info().Orphaned {
		t.Error("a client that is only silent is orphaned too, although its node may have lengthened its keepalive")
	}
}

func TestAClientThatStallsDuringItsMoveIsClosed(t *testing.T) {
	t.Parallel()
	l := impatientLiveRig(t)
	l.stageTimeout = time.Second
	response := slices.Concat(firmware(), pingresp)
	l.startMove()
	next := l.accept()
	l.expect(l.old, pingreq)
	go l.old.Write(response)
	receiveEnd(t, next)
	next.Close()
	l.open(t, 0)
}
