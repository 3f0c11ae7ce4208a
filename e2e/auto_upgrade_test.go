package e2e

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"
	"google.golang.org/grpc/credentials"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestClientsOfAllProtocolsOnOnePortSurviveAnUpgrade(t *testing.T) {
	t.Parallel()
	pki, node := newAuthority(t), startBrokerWith(t, broker.Options{})
	l := startUpgradable(t, fmt.Sprintf(`
listeners:
  front:
    bind: 127.0.0.1:0
    protocol: auto
    tls: {certificates: [%s]}
    routes:
      - {protocol: grpc, source: 127.0.0.1, upstream: hooks}
      - {host: dash.example, upstream: dashboard}
      - {protocol: mqtt_ws, upstream: sockets}
    upstream: emqx
upstreams:
  hooks: {exhook: {state_file: hooks.json}, endpoints: %s}
  dashboard: {endpoints: %s}
  sockets: {endpoints: %s}
  emqx: {endpoints: %s}
`, pki.server().yaml(), endpoints(startProvider(t, "127.0.0.1:0", "client.authenticate", "client.authorize", "message.publish").addr),
		endpoints(startApplication(t, "dashboard")), endpoints(startWebSocketBroker(t)), endpoints(node.Addr())))
	addr := l.addr("front")

	conn, err := tls.Dial("tcp", addr, pki.trusting())
	must.Succeed(t, err)
	device := connect311(t, conn, "device")
	device.subscribe("device")
	browser := dial311(t, "wss://"+addr+"/mqtt", "browser", func(o *paho3.ClientOptions) { o.SetTLSConfig(pki.trusting()) })
	browser.subscribe("browser")
	hooks := startEMQX(t, addr, "emqx@10.0.0.1", credentials.NewTLS(pki.trusting()))
	checkHooks(t, hooks)
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: pki.trusting()}, Timeout: patience()}
	defer web.CloseIdleConnections()

	for _, moment := range []string{"before", "after"} {
		for topic, c := range map[string]client{"device": device, "browser": browser} {
			c.publish(topic, moment)
			if got := receive(t, c); got != moment {
				t.Errorf("%s: %s received %q", moment, topic, got)
			}
		}
		if status, text := browse(t, web, "POST", "https://"+addr, "dash.example", moment); status != 200 || text != "dashboard "+moment {
			t.Errorf("%s: %d %q", moment, status, text)
		}
		if got, err := hooks.authenticate("device"); err != nil || got != allowed {
			t.Errorf("%s: %q %v", moment, got, err)
		}
		if moment == "before" {
			l.upgrade()
			l.awaitReady()
		}
	}
}
