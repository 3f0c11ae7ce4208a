package takeover

import (
	"bytes"
	"testing"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// connectingMove returns the move of a client with a will, just after its CONNECT was sent.
func connectingMove() *Move {
	s, _ := newSession(kind{level: 5, id: "a", will: true}.connect(), connack5())
	m := s.Begin()
	m.Receive(Old, packet(mqtt.PingrespType))
	m.Output(Old)
	m.Output(New)
	return m
}

func wantResult(t *testing.T, m *Move, want Result) {
	t.Helper()
	if got, done := m.Result(); !done || got != want {
		t.Errorf("got %v (finished: %v), want %v", got, done, want)
	}
}

func TestAFailedMoveTellsBothNodesOfTheClientsDisconnect(t *testing.T) {
	m, goodbye := connectingMove(), packet(mqtt.DisconnectType)
	m.Receive(Client, append(packet(mqtt.PingreqType), goodbye...))
	m.Timeout()
	m.Timeout()
	wantResult(t, m, Result{Ended, TimedOut})
	if m.WantsRedial() || !bytes.Equal(m.Output(Old), goodbye) || !bytes.Equal(m.Output(New), goodbye) {
		t.Error("a node would publish the will")
	}
}

func TestTheClientHearsOfAKickButNotOfTheTakeover(t *testing.T) {
	for code, hidden := range map[byte]bool{sessionTakenOver: true, mqtt.AdministrativeAction: false} {
		m := connectingMove()
		m.Receive(Old, mqtt.AppendDisconnect(nil, code))
		m.Receive(New, connack5([]byte{0x24, 0}))
		wantResult(t, m, Result{Ended, LimitsDiffer})
		if got := m.Output(Client); (len(got) == 0) != hidden || m.MayDisconnect() != hidden {
			t.Errorf("code %#x: the client got %x; MayDisconnect is %v", code, got, m.MayDisconnect())
		}
	}
}

func TestAMoveEndsIfTheWillCannotBeRescued(t *testing.T) {
	m := connectingMove()
	m.Closed(New)
	if !m.WantsRedial() || m.WantsRedial() {
		t.Fatal("want exactly one request to redial")
	}
	m.Redialed(false)
	wantResult(t, m, Result{Ended, NewNodeClosed})
}

func TestAMoveHoldsABoundedNumberOfBytes(t *testing.T) {
	m := connectingMove()
	m.Receive(Client, make([]byte, maxHeld))
	m.Receive(New, append(connack5(), make([]byte, maxHeld)...))
	if m.Reads(Client) || m.Reads(New) || !m.Reads(Old) {
		t.Error("only the old node should be read now")
	}
	m.Receive(Old, append([]byte{0x30, 0xff, 0xff, 0xff, 0x7f}, make([]byte, maxPacket)...))
	wantResult(t, m, Result{Ended, PacketTooLarge})
}
