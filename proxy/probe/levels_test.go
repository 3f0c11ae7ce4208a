package probe_test

import (
	"net"
	"sync"
	"testing"

	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

var accepted311 = []byte{0x20, 2, 0, 0}

// versioned is a broker whose CONNACK depends on the level of the CONNECT. Without one, it closes the connection.
type versioned struct {
	mu       sync.Mutex
	to5, to4 []byte
	levels   string // of the CONNECT packets so far
}

func (b *versioned) talk(c net.Conn) {
	p := readPacket(c)
	if len(p) < 9 || p[0] != 0x10 {
		return
	}
	b.mu.Lock()
	connack := map[byte][]byte{5: b.to5, 4: b.to4}[p[8]]
	b.levels += string('0' + rune(p[8]))
	b.mu.Unlock()
	if connack == nil {
		return
	}
	c.Write(connack)
	for readPacket(c) != nil {
		c.Write([]byte{0xd0, 0})
	}
}

// change sets the responses, and returns the levels that the broker has seen since the previous change.
func (b *versioned) change(to5, to4 []byte) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	levels := b.levels
	b.to5, b.to4, b.levels = to5, to4, ""
	return levels
}

func TestAProbeUsesTheVersionThatABrokerSpeaks(t *testing.T) {
	t.Parallel()
	type step struct {
		to5, to4 []byte
		levels   string
		failure  string // "" = alive
	}
	unknown, unavailable := []byte{0x20, 2, 0, 1}, []byte{0x20, 2, 0, 3}
	for name, steps := range map[string][]step{
		"it closes on 5":         {{nil, accepted311, "54", ""}, {nil, accepted311, "4", ""}},
		"it rejects 5":           {{unknown, accepted311, "54", ""}, {unknown, accepted311, "4", ""}},
		"it rejects 5 with 0x84": {{[]byte{0x20, 3, 0, 0x84, 0}, accepted311, "54", ""}},
		"it rejects both":        {{unknown, unknown, "54", ""}},
		"it is old and ill":      {{unknown, unavailable, "54", "3 server unavailable"}, {unknown, nil, "54", "no CONNACK"}},
		"it is full":             {{nil, nil, "54", "no CONNACK"}, {accepted5, accepted311, "5", ""}},
		"it is ill in 5":         {{[]byte{0x20, 3, 0, 0x88, 0}, accepted311, "5", "0x88"}},
		"it begins to close":     {{accepted5, accepted311, "5", ""}, {nil, accepted311, "5", "no CONNACK"}},
		"it was full for a moment, and evacuates": {
			{nil, accepted311, "54", ""}, {[]byte{0x20, 3, 0, 0x9c, 0}, unavailable, "45", "draining"}, {accepted5, accepted311, "5", ""},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var b versioned
			addr, p := listen(t, b.talk), probe.MQTT{Memory: new(probe.Memory)}
			for i, s := range steps {
				b.change(s.to5, s.to4)
				if err := p.Probe(within(t, patience), addr); s.failure == "" {
					mustBeAlive(t, err)
				} else {
					mustFail(t, err, s.failure)
				}
				if got := b.change(nil, nil); got != s.levels {
					t.Errorf("probe %d used the levels %s, want %s", i, got, s.levels)
				}
			}
		})
	}
}

func TestAMismatchIsNamedForAnOldBroker(t *testing.T) {
	t.Parallel()
	b := versioned{to4: accepted311}
	mustMismatch(t, probeUntil(t, probe.MQTT{}, listen(t, withProxy(b.talk)), "send_proxy"), true)
	mustMismatch(t, probeUntil(t, probe.MQTT{Dialer: dial.Dialer{Proxy: 2}}, listen(t, withoutProxy(b.talk)), "send_proxy"), false)
}
