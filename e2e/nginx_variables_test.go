package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

const variablesConf = `%s
daemon off;
pid %[2]s/nginx.pid;
error_log stderr crit;
events {}
stream {
  log_format all '%[3]s';
  access_log %[2]s/access.log all;
  map $ssl_preread_server_name $to { edge.example %[5]s; }
  server {
    listen %[4]s ssl proxy_protocol;
    set_real_ip_from 127.0.0.0/8;
    ssl_protocols TLSv1.2 TLSv1.3;
    ssl_certificate %[8]s;
    ssl_certificate_key %[9]s;
    ssl_client_certificate %[10]s;
    ssl_verify_client optional;
    ssl_alpn mqtt;
    proxy_pass %[6]s;
    proxy_protocol on;
  }
  server { listen %[7]s proxy_protocol; set_real_ip_from 127.0.0.0/8; ssl_preread on; proxy_pass $to; }
}
`

func TestAnImportedLogFormatPrintsTheSameValuesAsNginx(t *testing.T) {
	t.Parallel()
	binary := testneed.Program(t, "nginx")
	names := strings.Fields(`status remote_addr remote_port hostname server_addr server_port realip_remote_addr proxy_protocol_port
		proxy_protocol_server_addr proxy_protocol_server_port ssl_alpn_protocol ssl_session_reused ssl_curve ssl_client_verify ssl_client_s_dn
		ssl_client_i_dn ssl_client_serial ssl_client_fingerprint ssl_client_v_start ssl_client_v_end ssl_client_v_remain
		ssl_preread_server_name ssl_preread_protocol ssl_preread_alpn_protocols
		connection pid msec realip_remote_port upstream_first_byte_time upstream_session_time`)
	const varying = 6 // Of the last names, only the form of the value is compared.

	pki, dir := newAuthority(t), t.TempDir()
	pair, leaf := pki.server(), issued("Gerät, 7")
	leaf.NotAfter = time.Now().Add(36 * time.Hour) // Far from a whole number of days, so that both programs count the same days.
	leaf.Client, leaf.DNSNames = true, nil
	own, foreign := pki.issue("device", leaf), newAuthority(t).issue("device", leaf)
	node, secure, passing := startBroker(t), deadAddress(t), deadAddress(t)
	inner := start(t, fmt.Sprintf("listeners: {mqtts: {bind: 127.0.0.1:0, upstream: u, tls: {certificates: [%s]}}}\nupstreams: {u: {send_proxy: v1, endpoints: %s}}",
		pair.yaml(), endpoints(node.Addr())))
	conf, log := filepath.Join(dir, "nginx.conf"), filepath.Join(dir, "access.log")
	mustWrite(t, conf, fmt.Appendf(nil, variablesConf, loadStream(), dir, "$"+strings.Join(names, "|$"), secure, inner.addr("mqtts"), node.Addr(),
		passing, pair.cert, pair.key, pki.file()))
	must.Succeed(t, os.Chmod(dir, 0o777))

	// Each visit has the variables in which mqedge differs from nginx, with its value.
	visits := []struct {
		name, addr string
		shown      []keyPair
		differs    map[string]string
	}{
		{"without a certificate", secure, nil, nil},
		{"with a certificate", secure, []keyPair{own}, nil},
		{"resumed", secure, []keyPair{own}, map[string]string{"ssl_client_fingerprint": "-"}},
		{"rejected", secure, []keyPair{foreign}, map[string]string{"status": "400", "ssl_alpn_protocol": "-"}},
		{"passed through", passing, nil, map[string]string{"upstream_first_byte_time": "-"}},
	}
	visitAll := func() (lines []string) {
		var sessions tls.ClientSessionCache
		for i, v := range visits {
			if v.name != "resumed" {
				sessions = tls.NewLRUClientSessionCache(1)
			}
			config := pki.trusting(v.shown...)
			config.NextProtos, config.CurvePreferences, config.ClientSessionCache = []string{"mqtt", "x"}, []tls.CurveID{tls.CurveP256}, sessions
			visitBehindBalancer(t, v.addr, config)
			eventually(t, func() string {
				text, _ := os.ReadFile(log)
				if lines = strings.Split(string(text), "\n"); len(lines) != i+2 {
					return v.name + ": the log is " + string(text)
				}
				return ""
			})
		}
		must.Succeed(t, os.Remove(log))
		return lines
	}
	stop := runOther(t, exec.Command(binary, "-p", dir, "-c", conf), filepath.Join(dir, "nginx.pid"))
	ofNginx := visitAll()
	stop()
	config, notes, status := run(t, "import", "nginx", "--protocol=mqtt", conf)
	if status != 0 {
		t.Fatal(notes)
	}
	start(t, config)
	ofMqedge := visitAll()

	whole, digit, reason := regexp.MustCompile(`^\d+`), regexp.MustCompile(`\d`), regexp.MustCompile(`^FAILED:.+`)
	for i, v := range visits {
		t.Logf("%s:\n%s\n%s", v.name, ofNginx[i], ofMqedge[i])
		want, got := strings.Split(ofNginx[i], "|"), strings.Split(ofMqedge[i], "|")
		for j, name := range names {
			form := func(value string) string {
				if j >= len(names)-varying {
					return digit.ReplaceAllString(whole.ReplaceAllString(value, "N"), "n")
				}
				return reason.ReplaceAllString(value, "FAILED")
			}
			if value, differs := v.differs[name]; differs {
				want[j] = value
			}
			if form(got[j]) != form(want[j]) {
				t.Errorf("%s: $%s is %s, want %s", v.name, name, got[j], want[j])
			}
		}
	}
}

// visitBehindBalancer sends a PROXY header, and then tries to connect with TLS and MQTT. The log shows whether that has worked.
func visitBehindBalancer(t *testing.T, addr string, config *tls.Config) {
	t.Helper()
	c := dial(t, addr)
	defer c.Close()
	must.Value(io.WriteString(c, "PROXY TCP4 192.0.2.1 192.0.2.2 1111 2222\r\n"))(t)
	if d, err := introduce(tls.Client(c, config), "visitor", 0); err == nil {
		must.Succeed(t, d.leave())
	}
}
