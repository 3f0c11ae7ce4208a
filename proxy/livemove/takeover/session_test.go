package takeover

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/mqedge/mqedge/internal/test/testfuzz"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

func connack5(props ...[]byte) []byte { return packet(0x20, []byte{1, 0}, properties(props...)) }

func session5(t testing.TB) *Session {
	s, obstacle := newSession(kind{level: 5, id: "a"}.connect(), connack5())
	if obstacle != None {
		t.Fatal(obstacle)
	}
	return s
}

func TestEachKindOfClientHasItsObstacle(t *testing.T) {
	for _, c := range []struct {
		kind kind
		want Reason
	}{
		{kind{level: 3, id: "a"}, Version31},
		{kind{level: 4, id: "a"}, None},
		{kind{level: 4}, UnknownClientID},
		{kind{level: 4, id: "a", will: true}, WillWithoutDelay},
		{kind{level: 4, id: "a", clean: true}, CleanSession},
		{kind{level: 4, id: "a", clean: true, will: true}, CleanSessionWithWill},
		{kind{level: 5, clean: true}, None},
		{kind{level: 5, id: "a", will: true}, None},
		{kind{level: 5, id: "a", will: true, props: expiry}, WillWithoutDelay},
		{kind{level: 5, id: "a", will: true, props: expiry, willing: []byte{0x18, 0, 0, 0, 0}}, WillWithoutDelay},
		{kind{level: 5, id: "a", will: true, props: expiry, willing: willDelay}, None},
		{kind{level: 5, id: "a", props: append([]byte{0x15}, str("SCRAM-SHA-1")...)}, EnhancedAuthentication},
		{kind{level: 5, id: "a", props: []byte{0x7f, 0}}, Malformed},
		{kind{level: 5, id: "a", props: slices.Concat(expiry, expiry)}, Malformed},
	} {
		if got := Classify(c.kind.connect(), false); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.kind, got, c.want)
		}
	}
	if s, got := newSession(kind{level: 5}.connect(), connack5()); s != nil || got != UnknownClientID {
		t.Errorf("without an assigned id: got %q", got)
	}
}

func TestAWillOverWebSocketMustHaveItsOwnDelay(t *testing.T) {
	for willing, want := range map[string]Reason{"": WillWithoutDelay, string(willDelay): None} {
		if got := Classify(kind{level: 5, id: "a", will: true, willing: []byte(willing)}.connect(), true); got != want {
			t.Errorf("will properties %x: got %q, want %q", willing, got, want)
		}
	}
}

func TestPrepareOnlyDelaysAWillWhoseSessionEndsWithTheConnection(t *testing.T) {
	delayed := kind{level: 5, id: "a", will: true, willing: []byte{0x01, 1, 0x18, 0, 0, 0, 1}}.connect()
	for _, willing := range [][]byte{{0x01, 1}, {0x18, 0, 0, 0, 0, 0x01, 1}} {
		if got := Prepare(kind{level: 5, id: "a", will: true, willing: willing}.connect()); !bytes.Equal(got, delayed) {
			t.Errorf("got %x, want %x", got, delayed)
		}
	}
	for _, k := range []kind{
		{level: 5, id: "a"},
		{level: 4, id: "a", will: true},
		{level: 5, id: "a", will: true, props: expiry},
		{level: 5, id: "a", will: true, willing: willDelay},
	} {
		if got := Prepare(k.connect()); !bytes.Equal(got, k.connect()) {
			t.Errorf("%+v was changed to %x", k, got)
		}
	}
}

func TestOnlyLimitsThatAreNoStricterAreCompatible(t *testing.T) {
	connect := mqtt.ConnectFields{Level: mqtt.Level5, KeepAlive: 60}
	agreed := newNegotiatedParams(&connect, mqtt.Properties{0x21, 0, 32})
	for props, want := range map[string]bool{
		"":                     true,
		"\x21\x00\x21":         true,
		"\x13\x00\x3c":         true,
		"\x21\x00\x1f":         true,
		"\x13\x00\x1e":         false,
		"\x11\x00\x00\x00\x01": false,
		"\x27\x00\x10\x00\x00": false,
		"\x24\x01":             false,
		"\x25\x00":             false,
		"\x28\x00":             false,
		"\x29\x00":             false,
		"\x2a\x00":             false,
	} {
		if got := newNegotiatedParams(&connect, mqtt.Properties(props)).honours(agreed); got != want {
			t.Errorf("properties %x: got %v", props, got)
		}
	}
}

func TestATopicAliasIsFoundAmongOtherPropertiesInPiecesOfAnySize(t *testing.T) {
	lookalike := str(strings.Repeat("\x23", 200))
	others := slices.Concat([]byte{0x01, 0x23, 0x02, 0x23, 0x23, 0x23, 0x23, 0x09}, lookalike, []byte{0x26}, str(""), lookalike)
	for size := 1; size < 300; size += 7 {
		for qos := range byte(3) {
			s := session5(t)
			show := func(props ...[]byte) Reason {
				for p := (message{qos: qos, id: 0x2323, number: 0x2323}).encode(5, 0, props...); len(p) > 0; {
					skip := min(s.ClientSkippable(), size/2)
					s.SkipClient(skip)
					end := min(skip+size, len(p))
					s.FromClient(p[skip:end])
					p = p[end:]
				}
				return s.Obstacle()
			}
			if show() != None || show(others) != None || show(others, aliasProperty) != TopicAliases || !s.atBoundary(clientToNode) {
				t.Fatalf("pieces of %d bytes at QoS %d: obstacle %q", size, qos, s.Obstacle())
			}
		}
	}
}

func TestASessionIsSmallAndRelayingDoesNotAllocate(t *testing.T) {
	if size := unsafe.Sizeof(Session{}); size > 48 {
		t.Errorf("a Session has %d bytes", size)
	}
	s, connect := session5(t), movableKinds[len(movableKinds)-1].connect()
	msg, response := message{qos: 1, id: 7}.encode(5, 0), ack(puback, 7)
	if n := testing.AllocsPerRun(100, func() {
		Classify(connect, false)
		s.FromServer(msg)
		s.FromClient(response)
		s.FromClient(msg)
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestPrintingASessionDoesNotRevealThePassword(t *testing.T) {
	if got := fmt.Sprintf("%v %+v", session5(t), session5(t)); strings.Contains(got, "secret") {
		t.Error(got)
	}
}

func TestRestoreRefusesWhatItCannotRead(t *testing.T) {
	good := string(session5(t).Save())
	for _, b := range []string{"", "{}", strings.Replace(good, `"Step":0`, `"Step":99`, 1), strings.Replace(good, `"Obstacle":0`, `"Obstacle":99`, 1)} {
		if restore([]byte(b)) != nil {
			t.Errorf("%s was restored", b)
		}
	}
}

func FuzzAnyBytesLeaveAMoveThatFinishes(f *testing.F) {
	f.Add(movableKinds[3].connect(), []byte{0x32, 3, 0xff, 0xff}, []byte{0xd0, 0, 0xe0, 1, 0x8e}, append(connack5(), 0x3a, 1, 0))
	f.Add(movableKinds[3].connect(), []byte{}, []byte{0xd0, 0, 0xe0, 1, 0x8e}, append(connack5(), 0x3a, 1, 0))
	f.Add(movableKinds[2].connect(), []byte{0x30, 0xff, 0xff, 0xff, 0xff}, []byte{0x30, 0xff, 0xff, 0xff, 0xff}, []byte("HTTP/1.1"))
	testfuzz.Fuzz(f, func(t *testing.T, connect, fromClient, fromOld, fromNew []byte) {
		clientSplits, oldSplits, newSplits := testfuzz.Splits(fromClient), testfuzz.Splits(fromOld), testfuzz.Splits(fromNew)
		for i := range clientSplits {
			s, _ := newSession(connect, connack5())
			if s == nil {
				return
			}
			s.FromClient(fromClient)
			m := s.Begin()
			receive := func(from Peer, pieces [][]byte) {
				for _, piece := range pieces {
					m.Receive(from, piece)
				}
			}
			receive(Old, oldSplits[i])
			if obstacle, decided := m.Ready(); decided && obstacle == None {
				m.Accepted()
			} else {
				m.GiveUp(TimedOut)
			}
			receive(New, newSplits[i])
			receive(Client, clientSplits[i])
			for range 3*Patience + 1 { // The first one does not count if the old node has just sent something.
				m.Tick()
			}
			if _, done := m.Result(); !done && !m.WantsRescue() {
				t.Fatal("the move outlasted its ticks")
			}
		}
	})
}

func BenchmarkSessionFollowsAMessageAndItsAcknowledgement(b *testing.B) {
	s := session5(b)
	msg, response := message{qos: 1, id: 7}.encode(5, 0), ack(puback, 7)
	for b.Loop() {
		s.FromServer(msg)
		s.FromClient(response)
	}
}

// newSession returns nil if the client cannot move.
func newSession(connect, connack []byte) (*Session, Reason) {
	s := new(Session)
	if obstacle := s.Init(connect, connack); obstacle != None {
		return nil, obstacle
	}
	return s, None
}

// restore returns nil if b is unreadable.
func restore(b []byte) *Session {
	if s := new(Session); s.Restore(b) {
		return s
	}
	return nil
}

// FuzzSession checks that what a session knows depends neither on the pieces nor on whether it sees the bytes that it may skip.
func FuzzSession(f *testing.F) {
	const (
		publishes = "\x32\x06\x00\x01t\x00\x01\x00" + "\x32\x06\x00\x01t\x00\x07\x00"
		withAlias = "\x30\x0e\x00\x01t\x0a\x26\x00\x01k\x00\x01v\x23\x00\x01"
	)
	f.Add([]byte(publishes+"\xd0\x00"), []byte("\x40\x02\x00\x01\xc0\x00"+withAlias))
	testfuzz.Fuzz(f, func(t *testing.T, fromServer, fromClient []byte) {
		whole := session5(t)
		whole.FromServer(fromServer)
		whole.FromClient(fromClient)
		want := whole.Save()

		serverSplits, clientSplits := testfuzz.Splits(fromServer), testfuzz.Splits(fromClient)
		for i := range serverSplits {
			s := session5(t)
			for _, piece := range serverSplits[i] {
				skipped := min(s.ServerSkippable(), len(piece))
				s.SkipServer(skipped)
				s.FromServer(piece[skipped:])
			}
			for _, piece := range clientSplits[i] {
				skipped := min(s.ClientSkippable(), len(piece))
				s.SkipClient(skipped)
				s.FromClient(piece[skipped:])
			}
			if got := s.Save(); !bytes.Equal(got, want) {
				t.Fatalf("in pieces %s, whole %s", got, want)
			}
		}
	})
}
