package e2e

import (
	"crypto/tls"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

// namesAsked are server names that the configurations below distinguish, and some that they do not.
var namesAsked = []string{
	"", "mqtt.example.com", "MQTT.example.com", "example.com", "a.example.com", "x.a.example.com", "old.a.example.com", "b.a.example.com", "gw-17.example.net",
	"gw-x.example.net.org", "mail.example.org", "mailx.example.org", "other.test",
}

// reached returns the endpoint that shows its certificate for each name, at each address.
func reached(t testing.TB, addresses []string) map[string]string {
	t.Helper()
	all := map[string]string{}
	for i, address := range addresses {
		for _, name := range namesAsked {
			all[fmt.Sprintf("%q at listener %d", name, i)] = shownCertificate(t, address, &tls.Config{ServerName: name}).Subject.CommonName
		}
	}
	return all
}

// compareRoutes checks that clients reach the same endpoints by a running program, and by mqedge with its imported configuration.
func compareRoutes(t *testing.T, program, conf string, addresses []string, stop func(), flags ...string) {
	t.Helper()
	want := reached(t, addresses)
	stop()
	config, stderr, code := run(t, append([]string{"import", program, conf}, flags...)...)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	start(t, config)
	got := reached(t, addresses)
	for asked, endpoint := range want {
		if got[asked] != endpoint {
			t.Errorf("a client that requests %s reaches %s by mqedge, and %s by %s", asked, got[asked], endpoint, program)
		}
	}
	endpoints := map[string]bool{}
	for endpoint := range maps.Values(want) {
		endpoints[endpoint] = true
	}
	if len(endpoints) < 3 {
		t.Errorf("%s uses only %v", program, endpoints)
	}
}

func TestImportedMapsOfNginxLeadToTheSameEndpoints(t *testing.T) {
	t.Parallel()
	binary, dir, pki := testneed.Program(t, "nginx"), t.TempDir(), newAuthority(t)
	conf, ready, addresses := filepath.Join(dir, "nginx.conf"), filepath.Join(dir, "nginx.pid"), []string{deadAddress(t), deadAddress(t), deadAddress(t)}
	mustWrite(t, conf, fmt.Appendf(nil, `%s
pid %s;
daemon off;
error_log stderr;
events {}
stream {
	map $ssl_preread_server_name $wildcards {
		hostnames;
		default            rest;
		mqtt.example.com   %s;
		.a.example.com     one;
		old.a.example.com  two;
		*.example.com      two;
		mail.*             one;
		"~^gw-.*\.example\.net$" two;
	}
	map $ssl_preread_server_name $exact { "" one; mqtt.example.com two; default $wildcards; }
	geo $remote_addr $near { default two; 127.0.0.0/8 one; }
	upstream one { server %s; }
	upstream two { server %s; }
	upstream rest { server %s; }
	server { listen %s; ssl_preread on; proxy_pass $wildcards; }
	server { listen %s; ssl_preread on; proxy_pass $exact; }
	server { listen %s; ssl_preread on; proxy_pass $near; }
}
`, loadStream(), ready, startTLSEndpoint(t, pki, "mqtt"), startTLSEndpoint(t, pki, "one"), startTLSEndpoint(t, pki, "two"), startTLSEndpoint(t, pki, "rest"),
		addresses[0], addresses[1], addresses[2]))
	must.Succeed(t, os.Chmod(dir, 0o777))
	compareRoutes(t, "nginx", conf, addresses, runOther(t, exec.Command(binary, "-p", dir, "-c", conf), ready))
}

func TestLongImportedRulesOfHAProxyLeadToTheSameEndpoints(t *testing.T) {
	t.Parallel()
	binary, dir, pki := testneed.Program(t, "haproxy"), t.TempDir(), newAuthority(t)
	conf, ready := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "haproxy.pid")
	names, table := filepath.Join(dir, "names.list"), filepath.Join(dir, "names.map")
	mustWrite(t, names, []byte("# names\nmqtt.example.com\na.example.com\n"))
	mustWrite(t, table, []byte("mqtt.example.com one\nother.test two\n"))
	var text strings.Builder
	fmt.Fprintf(&text, "global\n pidfile %s\ndefaults\n mode tcp\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n", ready)
	var addresses []string
	for i, rules := range []string{
		"use_backend one if { req.ssl_sni -i mqtt.example.com }",
		"acl a req.ssl_sni -i a.example.com\n acl a req.ssl_sni -m end .a.example.com\n use_backend two if { req.ssl_sni -i old.a.example.com }\n use_backend one if a",
		"use_backend one if { src 127.0.0.0/8 } { req.ssl_sni -m reg ^gw-.*\\.example\\.net$ }\n use_backend two if { src 10.0.0.0/8 } or { req.ssl_sni -m beg mail. }",
		"use_backend one unless { req.ssl_sni -i mqtt.example.com other.test }",
		"use_backend one if { req.ssl_sni -m dom example.com } !{ src 10.0.0.0/8 }\n use_backend two if { req.ssl_hello_type 1 }",
		"use_backend two if { req.ssl_sni -i -f " + names + " }",
		"use_backend %[req.ssl_sni,lower,map(" + table + ",rest)]",
	} {
		addresses = append(addresses, deadAddress(t))
		fmt.Fprintf(&text, "frontend tls%d\n bind %s\n tcp-request inspect-delay 5s\n tcp-request content accept if { req.ssl_hello_type 1 }\n %s\n default_backend rest\n", i, addresses[i], rules)
	}
	for _, name := range []string{"one", "two", "rest"} {
		fmt.Fprintf(&text, "backend %s\n server a %s\n", name, startTLSEndpoint(t, pki, name))
	}
	mustWrite(t, conf, []byte(text.String()))
	// A route by req.ssl_hello_type also takes clients without TLS, which this test does not send.
	before, _, _ := strings.Cut(text.String(), "two if { req.ssl_hello_type")
	looser := fmt.Sprintf("--accept-looser=haproxy.cfg:%d", 1+strings.Count(before, "\n"))
	compareRoutes(t, "haproxy", conf, addresses, runOther(t, exec.Command(binary, "-W", "-f", conf), ready), looser)
}
