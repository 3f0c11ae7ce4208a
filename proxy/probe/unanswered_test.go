package probe_test

import (
	"errors"
	"net"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/probe"
)

func TestOnlyACloseBeforeAnyResponseCountsAsUnanswered(t *testing.T) {
	closesAfterConnack := func(c net.Conn) {
		readPacket(c)
		c.Write([]byte{0x20, 3, 0, 0, 0})
	}
	for situation, c := range map[string]struct {
		talk       func(net.Conn)
		unanswered bool
	}{
		"a reset":               {reset, true},
		"a close":               {func(c net.Conn) { readPacket(c) }, true},
		"a refusal":             {answer(0x20, 3, 0, 0x88, 0), false},
		"a close after CONNACK": {closesAfterConnack, false},
	} {
		err := probe.MQTT{}.Probe(within(t, patience), listen(t, c.talk))
		if err == nil || errors.Is(err, balancer.ErrUnanswered) != c.unanswered {
			t.Errorf("%s: the result is %v, and should be unanswered: %t", situation, err, c.unanswered)
		}
	}
}
