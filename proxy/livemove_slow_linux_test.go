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
	l := prepareLiveRig(t, liveTransport{})
	l.settings.IdleTimeout = time.Hour // The client is silent during the download, however long that takes.
	l.use(newRig(t, l.settings, l.addrs...))
	l.connect(connects("device")["5"])
	l.moveStageTimeout = time.Second
	l.startMove()
	next := l.accept()
	l.expect(l.old, pingreq)
	go sendFirmware(l.old, pingresp)

	l.wantResult(served.Stayed, served.SlowClient)
	if got := receiveEnd(t, next); len(got) > 0 {
		t.Errorf("the new node got %x", got)
	}
	next.Close()
	send(t, l.client, message("progress")) // The node would give up a client that it does not hear.
	l.expect(l.old, message("progress"))
	<-time.After(4 * l.moveStageTimeout) // A node gets three times that for its PINGRESP.
	part := firmwarePart()
	for range firmwareParts { // On a busy host the whole download can outlast the sockets' deadline, so each part gets its own.
		l.client.SetDeadline(time.Now().Add(testTimeout))
		l.old.SetDeadline(time.Now().Add(testTimeout))
		must.Value(io.ReadFull(l.client, part))(t)
	}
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

// firmwareParts makes a download larger than all buffers.
const firmwareParts = 2000

func firmwarePart() []byte { return message(strings.Repeat("x", 20000)) }

// sendFirmware writes a download, and then further packets. The parts share their memory, which a busy host is slow to provide.
func sendFirmware(n *node, further ...[]byte) {
	packets := slices.Repeat(net.Buffers{firmwarePart()}, firmwareParts)
	packets = append(packets, further...)
	packets.WriteTo(n)
}

func TestAClientThatVanishesDuringADownloadIsOrphaned(t *testing.T) {
	t.Parallel()
	testneed.SocketFilters(t)
	idle, l := impatientLiveRig(t), impatientLiveRig(t)
	vanish(t, l.client.(*net.TCPConn))
	go sendFirmware(l.old)
	testwait.Until(t, "the connection is orphaned", func() bool { return l.conn().Info().Orphaned })
	if idle.conn().Info().Orphaned {
		t.Error("a client that is only silent is orphaned too, although its node may have lengthened its keepalive")
	}
}

func TestAClientThatStallsDuringItsMoveIsClosed(t *testing.T) {
	t.Parallel()
	l := impatientLiveRig(t)
	l.moveStageTimeout = time.Second
	l.startMove()
	next := l.accept()
	l.expect(l.old, pingreq)
	go sendFirmware(l.old, pingresp)
	receiveEnd(t, next)
	next.Close()
	l.open(t, 0)
}
