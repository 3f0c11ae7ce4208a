package e2e

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/standin/broker"
)

const (
	plainConnect = "\x10\x0d\x00\x04MQTT\x04\x02\x00\x3c\x00\x01c"
	upgraded     = "GET /mqtt HTTP/1.1\r\nHost: edge\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n" +
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: mqtt\r\n\r\n\x82\x8f\x00\x00\x00\x00" + plainConnect
)

func TestAPROXYProtocolMismatchIsReportedWithoutAnActiveCheck(t *testing.T) {
	t.Parallel()
	expects := startBrokerWith(t, broker.Options{ProxyProtocol: true}).Addr()
	expectsAtOnce := startBrokerWith(t, broker.Options{ProxyProtocol: true, SocketBackend: true}).Addr()
	plain := startBrokerWith(t, broker.Options{}).Addr()
	for name, c := range map[string]struct {
		protocol, sendProxy, node, says, opening string
	}{
		"header missing":       {"mqtt", `"off"`, expects, "the endpoint expects a PROXY header, but send_proxy is off", plainConnect},
		"the same on EMQX 6.3": {"mqtt", `"off"`, expectsAtOnce, "the endpoint expects a PROXY header, but send_proxy is off", plainConnect},
		"header unexpected":    {"mqtt", "v2", plain, "the endpoint does not expect a PROXY header, but send_proxy is on", plainConnect},
		"version 1":            {"mqtt", "v1", plain, "the endpoint does not expect a PROXY header, but send_proxy is on", plainConnect},
		"over a WebSocket":     {"mqtt_ws", "v2", startWebSocketBroker(t), "the endpoint does not expect a PROXY header, but send_proxy is on", upgraded},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := start(t, fmt.Sprintf(`
listeners: {in: {bind: "127.0.0.1:0", protocol: %s, upstream: emqx}}
upstreams: {emqx: {send_proxy: %s, connack_timeout: 4s, endpoints: %s}}
`, c.protocol, c.sendProxy, endpoints(c.node)))
			eventually(t, func() string {
				client, err := net.Dial("tcp", e.addr("in"))
				if err != nil {
					return err.Error()
				}
				defer client.Close()
				client.SetDeadline(time.Now().Add(5 * time.Second))
				io.WriteString(client, c.opening)
				io.Copy(io.Discard, client) // until mqedge refuses the client
				if reason := e.endpoint("emqx", c.node).Reason; !strings.Contains(reason, c.says) {
					return "the reason is " + reason
				}
				return ""
			})
			e.awaitLog("PROXY protocol on one side only", c.says, "proxy_protocol = ")
			// On a busy host the broker may close so late that a probe passes. The warning is then withdrawn, and may come again.
			log := e.stderr.String()
			if n, withdrawn := strings.Count(log, "PROXY protocol on one side only"), strings.Count(log, "now agree"); n > withdrawn+1 {
				t.Errorf("it was logged %d times, and withdrawn %d times", n, withdrawn)
			}
		})
	}
}

func TestANodeWithTheDefaultListenerOfEMQX63PassesItsChecksAndReturnsAfterAnEjection(t *testing.T) {
	t.Parallel()
	options := broker.Options{ProxyProtocol: true, SocketBackend: true}
	first := startBrokerWith(t, options)
	checked := balanced(t, fmt.Sprintf(`{send_proxy: v2, health: {active: {type: mqtt, %s}, delivery: {}}, endpoints: %s}`, frequentChecks, endpoints(first.Addr())))
	eventually(t, func() string {
		if got := checked.endpoint("emqx", first.Addr()); first.probes() < 3 || !got.Up {
			return fmt.Sprintf("%d probes have logged in: %+v", first.probes(), got)
		}
		return ""
	})

	options.Addr = deadAddress(t)
	e := balanced(t, fmt.Sprintf(`{send_proxy: v2, balance: round_robin, health: {passive: {max_fails: 1, fail_timeout: 1s}}, endpoints: %s}`,
		endpoints(first.Addr(), options.Addr)))
	crowd(t, e, 2)
	e.awaitLog("endpoint is down", options.Addr)
	startBrokerWith(t, options)
	e.awaitLog("endpoint is back", options.Addr)
}
