package e2e

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

func TestBadClientsReachNoEndpointAndAreCountedByReason(t *testing.T) {
	t.Parallel()
	pki, sink := newAuthority(t), startRawFake(t, "127.0.0.1:0", swallow)
	e := start(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, mqtt: {connect_timeout: 1h, max_connect_size: 1KiB}}
  mqtts: {bind: 127.0.0.2:0, upstream: emqx, handshake_timeout: 1h, mqtt: {connect_timeout: 300ms}, tls: {certificates: [%s]}}
  hasty: {bind: 127.0.0.3:0, upstream: emqx, mqtt: {connect_timeout: 300ms}}
  hasty_tls: {bind: 127.0.0.4:0, upstream: emqx, handshake_timeout: 300ms, tls: {certificates: [%[1]s]}}
upstreams:
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(sink.address())))

	whole, clients := testmqtt.Connect("slow", 60), 0
	type sent struct {
		listener, reason string
		bytes            []byte
	}
	for name, bad := range map[string]sent{
		"a web browser":            {"mqtt", "not_mqtt", []byte("GET / HTTP/1.1\r\nHost: a\r\n\r\n")},
		"TLS where there is none":  {"mqtt", "not_mqtt", []byte("\x16\x03\x01\x02\x00\x01\x00\x01\xfc")},
		"PINGREQ first":            {"mqtt", "not_mqtt", []byte{packetPingreq, 0}},
		"random bytes":             {"mqtt", "not_mqtt", bytes.Repeat([]byte{0xa5}, 1<<14)},
		"a wrong protocol name":    {"mqtt", "not_mqtt", []byte("\x10\x0c\x00\x04MQXX\x04\x02\x00\x3c\x00\x00")},
		"a truncated client id":    {"mqtt", "malformed_connect", []byte("\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x09")},
		"a length without end":     {"mqtt", "malformed_connect", []byte("\x10\xff\xff\xff\xff\xff\xff")},
		"a CONNECT over the limit": {"mqtt", "connect_too_large", testmqtt.Connect(string(bytes.Repeat([]byte("x"), 2000)), 60)},
		"256 MB announced":         {"mqtt", "connect_too_large", []byte("\x10\xff\xff\xff\x7f\x00\x04MQTT")},
		"half a CONNECT":           {"hasty", "connect_timeout", whole[:len(whole)-1]},
		"nothing at all":           {"hasty", "connect_timeout", nil},
		"no TLS where there is":    {"mqtts", "tls_failed", whole},
		"no handshake":             {"hasty_tls", "tls_timeout", nil},
		"half a handshake":         {"hasty_tls", "tls_timeout", []byte("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03")},
	} {
		t.Run(name, func(t *testing.T) {
			e := e.in(t)
			series := fmt.Sprintf("mqedge_connections_refused_total{listener=%q,reason=%q}", bad.listener, bad.reason)
			before := e.metrics()[series]
			clients++
			source := fmt.Sprint("127.0.1.", clients) // identifies the line in the access log, as two clients can get the same port
			c, err := dialer(source).Dial("tcp", e.addr(bad.listener))
			must.Succeed(t, err)
			defer c.Close()
			c.Write(bad.bytes) // ignore errors: the edge may have closed the connection
			awaitClosed(t, c)
			e.awaitMetric(series, before+1)
			line := e.awaitAccess("remote_addr", source)
			if line["reason"] != bad.reason || line["status"] != 400.0 || line["upstream_addr"] != nil {
				t.Errorf("access log: %v", line)
			}
		})
	}

	t.Run("a port scan", func(t *testing.T) {
		e := e.in(t)
		c := dial(t, e.addr("mqtt"))
		must.Succeed(t, c.Close())
		e.awaitMetric(`mqedge_connections_refused_total{listener="mqtt",reason="client_gone"}`, 1)
	})
	t.Run("TLS without CONNECT", func(t *testing.T) {
		e := e.in(t)
		c := dialTLS(t, e.addr("mqtts"), pki.trusting())
		awaitClosed(t, c)
		e.awaitMetric(`mqedge_connections_refused_total{listener="mqtts",reason="connect_timeout"}`, 1)
	})
	if sink.came() != 0 {
		t.Errorf("%d connections reached the endpoint", sink.came())
	}
	for _, listener := range []string{"mqtt", "mqtts", "hasty", "hasty_tls"} {
		e.awaitActive(listener, 0)
	}
}

func TestClientsBeyondRulesAndLimitsAreRefused(t *testing.T) {
	t.Parallel()
	node := startFake(t, acknowledge)
	e := start(t, fmt.Sprintf(`
listeners:
  denied:  {bind: 127.0.0.1:0, upstream: emqx, allow: [127.0.0.0/8], deny: [127.0.0.1]}
  allowed: {bind: 127.0.0.2:0, upstream: emqx, allow: [10.0.0.0/8]}
  two:     {bind: 127.0.0.3:0, upstream: emqx, max_connections: 2}
  one_ip:  {bind: 127.0.0.4:0, upstream: emqx, max_connections_per_ip: 1}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(node.address())))
	var guests []*device
	for _, listener := range []string{"two", "two", "one_ip"} {
		guests = append(guests, mustConnect(t, e.addr(listener), nil, "guest"))
	}
	for listener, reason := range map[string]string{
		"denied": "denied", "allowed": "denied", "two": "max_connections", "one_ip": "max_connections_per_ip",
	} {
		if _, err := connect(e.addr(listener), nil, "uninvited"); err == nil {
			t.Errorf("%s accepted a client", listener)
		}
		e.awaitMetric(fmt.Sprintf("mqedge_connections_refused_total{listener=%q,reason=%q}", listener, reason), 1)
	}
	for _, d := range guests {
		must.Succeed(t, d.ping())
		must.Succeed(t, d.leave())
	}
	e.awaitActive("two", 0)
	e.awaitActive("one_ip", 0)
	mustConnect(t, e.addr("two"), nil, "next")
	mustConnect(t, e.addr("one_ip"), nil, "next")
}
