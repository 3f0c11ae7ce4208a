package e2e

import (
	"bufio"
	"testing"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
	"github.com/mqedge/mqedge/internal/test/must"
)

// This test has no edge. It passes with a real cluster too, which shows that the stand-in behaves as EMQX does.
func TestLiveNodesRepeatMessagesAndPublishUndelayedWillsOnATakeover(t *testing.T) {
	t.Parallel()
	a, b := liveNodes(t)
	for _, c := range []struct {
		kind  clientKind
		wills int
	}{
		{clientKind{version: 5, will: true}, 1},
		{clientKind{version: 5, will: true, willDelay: 600}, 0},
		{clientKind{version: 4, will: true}, 1},
	} {
		id := uniqueName("device")
		backend := connectBackend(t, a, id)
		open := func(n liveNode, kind clientKind) (send func(packets.Packet), expect func(byte) packets.Packet) {
			conn := dialNode(t, n)
			r := bufio.NewReader(conn)
			send = func(pk packets.Packet) { must.Succeed(t, codec.Write(conn, kind.version, pk)) }
			send(kind.connect(id, backend.name))
			return send, func(want byte) packets.Packet {
				t.Helper()
				pk, err := codec.Read(r, kind.version)
				if err != nil || pk.FixedHeader.Type != want {
					t.Fatalf("%+v: got packet type %d, %v, want %s", kind, pk.FixedHeader.Type, err, packets.PacketNames[want])
				}
				return pk
			}
		}
		send, expectOld := open(a, c.kind)
		expectOld(packets.Connack)
		send(subscription(id))
		expectOld(packets.Suback)
		backend.exchange(message(id, "released", 2), packets.Pubrec)
		released := expectOld(packets.Publish).PacketID
		send(codec.New(packets.Pubrec, released))
		expectOld(packets.Pubrel)
		backend.exchange(message(id, "unacknowledged", 1), packets.Puback)
		unacknowledged := expectOld(packets.Publish).PacketID

		c.kind.persistent = true
		send, expectNew := open(b, c.kind)
		if !expectNew(packets.Connack).SessionPresent {
			t.Fatalf("%+v: the session is not present", c.kind)
		}
		rel, again := expectNew(packets.Pubrel), expectNew(packets.Publish)
		if rel.PacketID != released || again.PacketID != unacknowledged || !again.FixedHeader.Dup {
			t.Errorf("%+v: repeated %+v and %+v", c.kind, rel, again)
		}
		if c.kind.version == 5 && expectOld(packets.Disconnect).ReasonCode != packets.ErrSessionTakenOver.Code {
			t.Errorf("%+v: the old connection got the wrong code", c.kind)
		}
		send(message(backend.name, "1", 0))
		backend.await("the wills and a message", func() bool { return backend.wills == c.wills && backend.received[0] == 1 })
	}
}
