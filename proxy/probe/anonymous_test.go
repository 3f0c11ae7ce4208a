package probe_test

import (
	"bytes"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/probe"
)

// guarded is a broker that counts the logins which reach its authentication.
type guarded struct {
	emptyIDBefore byte // It refuses an empty client id before it authenticates in the levels of MQTT up to this one.
	code          atomic.Int32
	logins        atomic.Int32
	evacuates     atomic.Bool
}

func (g *guarded) talk(c net.Conn) {
	connect := readPacket(c)
	if len(connect) < 10 {
		return
	}
	level, cleanStart := connect[8], connect[9]&2 != 0
	code := byte(g.code.Load())
	switch {
	case g.evacuates.Load():
		code = 0x9c
	case bytes.HasSuffix(connect, []byte{0, 0}) && !cleanStart && level <= g.emptyIDBefore:
		code = 0x85
	default:
		g.logins.Add(1)
	}
	connack := []byte{0x20, 3, 0, code, 0}
	if level == 4 {
		connack = []byte{0x20, 2, 0, map[byte]byte{0x85: 2, 0x86: 4}[code]}
	}
	c.Write(connack)
	if code == 0 && readPacket(c) != nil {
		c.Write([]byte{0xd0, 0})
	}
}

func TestACheckWithoutAUserNameDoesNotKeepFailingLogins(t *testing.T) {
	const checks = 6
	for situation, c := range map[string]struct {
		emptyIDBefore byte
		code          int32
		username      string
		wantLogins    int32
	}{
		"EMQX":                              {emptyIDBefore: 5, code: 0x86, wantLogins: 1},
		"Mosquitto":                         {emptyIDBefore: 4, code: 0x86, wantLogins: 2},
		"a broker that authenticates first": {code: 0x86, wantLogins: 3},
		"a broker that accepts the check":   {emptyIDBefore: 5, wantLogins: checks},
		"a check with a wrong user name":    {emptyIDBefore: 5, code: 0x86, username: "check", wantLogins: checks},
	} {
		broker := &guarded{emptyIDBefore: c.emptyIDBefore}
		broker.code.Store(c.code)
		addr, p := listen(t, broker.talk), probe.MQTT{Memory: new(probe.Memory), Username: c.username}
		for range checks {
			if err := p.Probe(within(t, patience), addr); err != nil {
				t.Errorf("%s: %v", situation, err)
			}
		}
		if got := broker.logins.Load(); got != c.wantLogins {
			t.Errorf("%s: %d logins, want %d", situation, got, c.wantLogins)
		}
	}
}

func TestACheckThatNoLongerLogsInStillSeesAnEvacuation(t *testing.T) {
	broker := &guarded{emptyIDBefore: 5}
	broker.code.Store(0x86)
	addr, p := listen(t, broker.talk), probe.MQTT{Memory: new(probe.Memory)}
	must.Succeed(t, p.Probe(within(t, patience), addr))
	broker.evacuates.Store(true)
	err := p.Probe(within(t, patience), addr)
	if _, drains := errors.AsType[balancer.Draining](err); !drains {
		t.Errorf("the result is %v", err)
	}
}
