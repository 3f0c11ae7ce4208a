package probe_test

import (
	"crypto/tls"
	"io"
	"net"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

// stalled is a node of EMQX whose cluster waits for a hung one: it answers no CONNECT, but closes for anything else.
func stalled(c net.Conn) {
	if p := readPacket(c); p != nil && p[0] == 0x10 {
		silent(c)
	}
}

func TestANodeThatWaitsForItsClusterIsAliveAndAHungOneIsNot(t *testing.T) {
	t.Parallel()
	server, client := certificate(t)
	overTLS := func(talk func(net.Conn)) func(net.Conn) {
		return func(c net.Conn) { talk(tls.Server(c, server)) }
	}
	for name, c := range map[string]struct {
		proxy  byte
		secure bool
	}{"plain": {}, "PROXY": {proxy: 2}, "TLS": {secure: true}, "PROXY and TLS": {1, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ping, mqtt := probe.Ping{Dialer: dial.Dialer{Proxy: c.proxy}}, probe.MQTT{Dialer: dial.Dialer{Proxy: c.proxy}}
			waits, hangs := stalled, silent
			if c.secure {
				ping.Dialer.TLS, mqtt.Dialer.TLS = client, client
				waits, hangs = overTLS(waits), overTLS(hangs)
			}
			if c.proxy != 0 {
				waits, hangs = withProxy(waits), withProxy(hangs)
			}
			alive, hung := listen(t, waits), listen(t, hangs)
			mustBeAlive(t, ping.Probe(within(t, patience), alive))
			mustBeAlive(t, probeBriefly(t, mqtt, alive, ""))
			mustFail(t, probeBriefly(t, ping, hung, "PINGREQ"), "no response to PINGREQ: i/o timeout")
			mustFail(t, probeBriefly(t, mqtt, hung, "CONNACK"), "no CONNACK: i/o timeout")
		})
	}
}

func TestAPingTellsABrokerFromWhatIsNone(t *testing.T) {
	b := start(t, broker.Options{})
	mustBeAlive(t, probe.Ping{}.Probe(within(t, patience), b.Addr()))
	mustBeAlive(t, probe.Ping{}.Probe(within(t, patience), listen(t, func(c net.Conn) { readPacket(c); c.Write([]byte{0xd0, 0}) })))
	web := listen(t, func(c net.Conn) { readPacket(c); io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n") })
	mustFail(t, probe.Ping{}.Probe(within(t, patience), web), "answers PINGREQ with the unexpected byte 0x48")
	mustDetect(t, probe.Ping{}, listen(t, func(net.Conn) {}), "closes them immediately")
}
