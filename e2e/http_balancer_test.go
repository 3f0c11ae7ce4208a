package e2e

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	paho3 "github.com/eclipse/paho.mqtt.golang"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// startHAProxy starts HAProxy with more lines for its configuration.
func startHAProxy(t testing.TB, lines string) {
	t.Helper()
	binary, dir := testneed.Program(t, "haproxy"), t.TempDir()
	conf, ready := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "haproxy.pid")
	mustWrite(t, conf, fmt.Appendf(nil, `global
 pidfile %s
defaults
 timeout connect 5s
 timeout client 1m
 timeout server 1m
%s`, ready, lines))
	runOther(t, exec.Command(binary, "-W", "-f", conf), ready)
}

func TestBehindAnHTTPBalancerTheClientIsKnownAndChecksAreAnswered(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "haproxy")
	e := start(t, fmt.Sprintf(`
drain: {delay: 60s, deadline: 90s}
listeners:
  ws:
    bind: 127.0.0.1:0
    protocol: mqtt_ws
    upstream: emqx
    allow: [127.0.0.1]
    max_connections_per_ip: 1
    websocket: {trust_forwarded: [127.0.0.6], health_path: /health}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(startWebSocketBroker(t))))
	e.awaitReadyz()
	front := deadAddress(t)
	// HAProxy makes its first check at once. The interval is also the timeout of a check, which must not fire.
	startHAProxy(t, fmt.Sprintf(`listen ws
 mode http
 bind %s
 option forwardfor
 option httpchk GET /health
 server edge %s source 127.0.0.6 check inter 1h
`, front, e.addr("ws")))

	forged := func(o *paho3.ClientOptions) { o.SetHTTPHeaders(http.Header{"X-Forwarded-For": {"203.0.113.9"}}) }
	browser := dial311(t, "ws://"+front+"/mqtt", "browser", forged)
	list := fetch[[]connectionState](e, "/api/v1/connections?client_id=browser")
	if len(list) != 1 || list[0].Client != "127.0.0.1:0" {
		t.Errorf("/api/v1/connections: %+v", list)
	}
	browser.(*client311).paho.Disconnect(100)
	if line := e.awaitAccess("mqtt_client_id", "browser"); line["forwarded_addr"] != "127.0.0.1" || line["remote_addr"] != "127.0.0.6" {
		t.Errorf("access log: %v", line)
	}
	if line := e.awaitAccess("reason", "health_check"); line["status"] != 200.0 {
		t.Errorf("access log: %v", line)
	}

	e.signal(syscall.SIGTERM)
	eventually(t, func() string {
		got, err := http.Get("http://" + e.addr("ws") + "/health")
		if err != nil {
			return err.Error()
		}
		got.Body.Close()
		if got.StatusCode != 503 {
			return "while draining a check gets " + got.Status
		}
		return ""
	})
	e.signal(syscall.SIGTERM) // without the delay
}

func TestNginxUsesOneConnectionForPagesAndThenForMQTT(t *testing.T) {
	t.Parallel()
	pair, nginx, dir, front := newAuthority(t).server(), testneed.Program(t, "nginx"), t.TempDir(), deadAddress(t)
	e := start(t, fmt.Sprintf(`
listeners:
  front:
    bind: 127.0.0.1:0
    protocol: auto
    tls: {certificates: [{cert_file: %s, key_file: %s}]}
    websocket: {trust_forwarded: [127.0.0.1]}
    routes:
      - {path: /mqtt, protocol: mqtt_ws, upstream: emqx}
      - {path: /, upstream: dashboard}
upstreams:
  emqx: {endpoints: %s}
  dashboard: {endpoints: %s}
`, pair.cert, pair.key, endpoints(startWebSocketBroker(t)), endpoints(startApplication(t, "dashboard"))))
	conf, ready := filepath.Join(dir, "nginx.conf"), filepath.Join(dir, "nginx.pid")
	mustWrite(t, conf, fmt.Appendf(nil, `pid %s;
daemon off;
worker_processes 1;
error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path %s;
	map $http_upgrade $connection_header { default upgrade; "" ""; }
	upstream edge { server %s; keepalive 1; }
	server {
		listen %s;
		location / {
			proxy_pass https://edge;
			proxy_http_version 1.1;
			proxy_set_header Upgrade $http_upgrade;
			proxy_set_header Connection $connection_header;
			proxy_set_header X-Forwarded-For 203.0.113.9;
		}
	}
}
`, ready, dir, e.addr("front"), front))
	must.Succeed(t, os.Chmod(dir, 0o777))
	runOther(t, exec.Command(nginx, "-p", dir, "-c", conf), ready)

	client := &http.Client{Transport: new(http.Transport), Timeout: patience()}
	defer client.CloseIdleConnections()
	for range 2 {
		if status, got := browse(t, client, "GET", "http://"+front+"/page", "dash.example", ""); status != 200 || got != "dashboard " {
			t.Errorf("got %d %q", status, got)
		}
	}
	browser := dial311(t, "ws://"+front+"/mqtt", "browser")
	browser.subscribe("chat")
	browser.publish("chat", "hello")
	if got := receive(t, browser); got != "hello" {
		t.Errorf("received %q", got)
	}
	if list := fetch[[]connectionState](e, "/api/v1/connections"); len(list) != 1 || list[0].ClientID != "browser" || list[0].Client != "203.0.113.9:0" {
		t.Errorf("/api/v1/connections: %+v", list)
	}
	if n := e.metrics()[`mqedge_connections_accepted_total{listener="front"}`]; n != 1 {
		t.Errorf("nginx has opened %v connections", n)
	}
}

func TestTheNameInACertificateReachesTheBrokerThroughABalancer(t *testing.T) {
	t.Parallel()
	testneed.Program(t, "haproxy")
	pki, node := newAuthority(t), startBroker(t)
	pair, both := pki.server(), filepath.Join(t.TempDir(), "both.pem")
	cert, err := os.ReadFile(pair.cert)
	must.Succeed(t, err)
	key, err := os.ReadFile(pair.key)
	must.Succeed(t, err)
	mustWrite(t, both, bytes.Join([][]byte{cert, key}, nil))
	e := start(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, upstream: emqx, proxy_protocol: {trust: [127.0.0.1]}}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, endpoints(node.Addr())))
	front := deadAddress(t)
	startHAProxy(t, fmt.Sprintf(`listen mqtts
 mode tcp
 bind %s ssl crt %s ca-file %s verify optional
 server edge %s send-proxy-v2-ssl-cn
`, front, both, pki.file(), e.addr("mqtt")))

	device := pki.issue("device", ca.Leaf{CommonName: "device-7", Client: true})
	d := mustConnect(t, front, pki.trusting(device), "with")
	mustConnect(t, front, pki.trusting(), "without")
	if got := node.client(t, "with"); got.TLVs.CN != "device-7" || got.TLVs.Verify != 0 || got.Addr.String() != d.LocalAddr().String() {
		t.Errorf("with a certificate the broker was told %+v", got)
	}
	if got := node.client(t, "without").TLVs; got.CN != "" || !got.SSL {
		t.Errorf("without one the broker was told %+v", got)
	}
	eventually(t, func() string {
		if list := fetch[[]connectionState](e, "/api/v1/connections?client_id=with"); len(list) != 1 || list[0].CommonName != "device-7" {
			return fmt.Sprintf("/api/v1/connections: %+v", list)
		}
		return ""
	})
	must.Succeed(t, d.leave())
	if line := e.awaitAccess("mqtt_client_id", "with"); line["ssl_client_s_dn_cn"] != "device-7" {
		t.Errorf("access log: %v", line)
	}
}
