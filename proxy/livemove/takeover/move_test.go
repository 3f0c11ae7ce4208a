package takeover

import (
	"bytes"
	"slices"
	"testing"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// connectingMove returns the move of a client with a will, when its CONNECT may be sent.
func connectingMove() *Move {
	s, _ := newSession(kind{level: 5, id: "a", will: true}.connect(), connack5())
	m := s.Begin()
	m.Receive(Old, packet(mqtt.PingrespType))
	m.Output(Old)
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
	m.Failed(TimedOut)
	m.GiveUp(Unreachable)
	m.Receive(Old, packet(mqtt.PingrespType))
	wantResult(t, m, Result{Ended, TimedOut})
	if !bytes.HasSuffix(m.Output(Old), goodbye) || !bytes.Equal(m.Output(New), goodbye) {
		t.Error("a node would publish the will")
	}
}

func TestTheClientHearsOfAKickButNotOfTheTakeover(t *testing.T) {
	for code, hidden := range map[byte]bool{sessionTakenOver: true, mqtt.AdministrativeAction: false} {
		m := connectingMove()
		m.Receive(Old, mqtt.AppendDisconnect(nil, code))
		m.Accepted()
		m.Receive(New, connack5([]byte{0x24, 0}))
		wantResult(t, m, Result{Ended, LimitsDiffer})
		if got := m.Output(Client); (len(got) == 0) != hidden || m.MayDisconnect() != hidden {
			t.Errorf("code %#x: the client got %x; MayDisconnect is %v", code, got, m.MayDisconnect())
		}
	}
}

func TestOnlyANodeThatClosedAfterTheTakeoverMakesAMoveRescueTheWill(t *testing.T) {
	// After a silence it is more likely that the device has connected again, and the rescue would throw it out.
	for why, want := range map[Reason]bool{NewNodeClosed: true, TimedOut: false, Closing: false} {
		m := connectingMove()
		m.Receive(Old, mqtt.AppendDisconnect(nil, sessionTakenOver))
		m.Failed(why)
		m.GiveUp(Unreachable)
		if m.WantsRescue() != want {
			t.Errorf("%s: want a rescue: %t", why, want)
		}
		m.End()
		wantResult(t, m, Result{Ended, why})
	}
}

func TestASlowLoginKeepsOnlyALiveClientAlive(t *testing.T) {
	m, ping, pong, message := connectingMove(), packet(mqtt.PingreqType), packet(mqtt.PingrespType), packet(0x30, str("t"), []byte{0})
	for range 100 {
		m.Tick()
	}
	if got := m.Output(Old); len(got) > 0 {
		t.Errorf("the old node got %x for a silent client", got)
	}
	m.Receive(Client, slices.Concat(message, ping, message[:2]))
	m.Tick()
	m.Receive(Old, pong)
	if toOld, toClient := m.Output(Old), m.Output(Client); !bytes.Equal(toOld, ping) || !bytes.Equal(toClient, pong) {
		t.Errorf("the old node got %x, and the client %x", toOld, toClient)
	}
	m.Receive(Client, make([]byte, maxHeld))
	m.Tick()
	m.Tick()
	if got := m.Output(Old); !bytes.Equal(got, slices.Concat(ping, ping)) {
		t.Errorf("the old node got %x for a client that is not read", got)
	}
}

func TestAMoveHoldsABoundedNumberOfBytes(t *testing.T) {
	m := connectingMove()
	m.Receive(Client, make([]byte, maxHeld))
	m.Accepted()
	m.Receive(New, append(connack5(), make([]byte, maxHeld)...))
	if m.Reads(Client) || m.Reads(New) || !m.Reads(Old) {
		t.Error("only the old node should be read now")
	}
	m.Receive(Old, append([]byte{0x30, 0xff, 0xff, 0xff, 0x7f}, make([]byte, maxPacket)...))
	wantResult(t, m, Result{Ended, PacketTooLarge})
}

func TestAClientThatStaysWaitsForANodeThatIsStillSending(t *testing.T) {
	m, message := connectingMove(), packet(0x30, str("t"), []byte{0})
	m.Failed(Refused)
	m.GiveUp(Unreachable)
	for range 10 * Patience {
		m.Receive(Old, message)
		for range Patience { // The pauses of a download must not add up.
			m.Tick()
		}
	}
	m.Receive(Old, packet(mqtt.PingrespType))
	wantResult(t, m, Result{Stayed, Refused})
}

func TestAClientThatStaysDoesNotWaitForANodeThatHasStoppedSending(t *testing.T) {
	m := connectingMove()
	m.Failed(Refused)
	m.GiveUp(Unreachable)
	m.Receive(Old, packet(0x30, str("t"), []byte{0}))
	m.Tick()
	for range returnTimeoutTicks {
		m.Tick()
	}
	wantResult(t, m, Result{Ended, Refused})
}

func TestASlowClientIsKnownToStayWheneverItsBuffersFill(t *testing.T) {
	for name, c := range map[string]struct {
		failedLogin   Reason
		before, after func(*Move) // How time passes before and after the move is given up.
		want          bool
	}{
		"buffers that fill early": {None, (*Move).Stall, (*Move).Tick, true},
		"buffers that fill late":  {None, (*Move).Tick, (*Move).Stall, true},
		"a silent node":           {None, (*Move).Tick, (*Move).Tick, false},
		"a possible takeover":     {TimedOut, (*Move).Stall, (*Move).Stall, false},
	} {
		s, _ := newSession(kind{level: 5, id: "a"}.connect(), connack5())
		m := s.Begin()
		if c.failedLogin != None {
			m.Receive(Old, packet(mqtt.PingrespType))
			m.Failed(c.failedLogin)
		}
		for range Patience {
			c.before(m)
		}
		obstacle, _ := m.Ready()
		m.GiveUp(obstacle)
		c.after(m)
		if got := m.SlowClientStays(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
