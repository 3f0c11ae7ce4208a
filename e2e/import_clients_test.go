package e2e

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/mqedge/mqedge/internal/standin/broker"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testneed"
)

func TestAnImportedLogNamesTheSameClientsAsNginx(t *testing.T) {
	t.Parallel()
	binary, dir, node, address := testneed.Program(t, "nginx"), t.TempDir(), startBrokerWith(t, broker.Options{}), deadAddress(t)
	conf, ready, log := filepath.Join(dir, "nginx.conf"), filepath.Join(dir, "nginx.pid"), filepath.Join(dir, "access.log")
	mustWrite(t, conf, fmt.Appendf(nil, `%s
pid %s;
daemon off;
error_log stderr;
events {}
stream {
    log_format who '$remote_addr through $realip_remote_addr: $status';
    access_log %s who;
    server { listen %s proxy_protocol; set_real_ip_from 127.0.0.0/8; proxy_pass %s; }
}
`, loadStream(), ready, log, address, node.Addr()))
	must.Succeed(t, os.Chmod(dir, 0o777))
	client := visitor{peer: "127.1.0.1", client: "198.51.100.1"}
	logged := func() string {
		t.Helper()
		if !client.isServed(t, address) {
			t.Error("the client was not served")
		}
		return awaitText(t, log)
	}

	stop := runOther(t, exec.Command(binary, "-p", dir, "-c", conf), ready)
	want := logged()
	stop()
	must.Succeed(t, os.Remove(log))
	config, stderr, code := run(t, "import", "nginx", conf)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	start(t, config)
	if got := logged(); got != want {
		t.Errorf("mqedge logs %q, nginx %q", got, want)
	}
}

func TestImportedListenersPassTLSOnWhereHAProxyDoes(t *testing.T) {
	t.Parallel()
	binary, dir, pki := testneed.Program(t, "haproxy"), t.TempDir(), newAuthority(t)
	server := pki.server()
	pair, err := tls.LoadX509KeyPair(server.cert, server.key)
	must.Succeed(t, err)
	secure := startBrokerWith(t, broker.Options{TLS: &tls.Config{Certificates: []tls.Certificate{pair}}})
	conf, ready := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "haproxy.pid")
	names := []string{"mqtt-wss", "mqtts", "brokers"} // none of which says where TLS ends
	var addresses []string
	text := "global\n pidfile " + ready + "\ndefaults\n mode tcp\n timeout connect 5s\n timeout client 1m\n timeout server 1m\n"
	for _, name := range names {
		addresses = append(addresses, deadAddress(t))
		text += fmt.Sprintf("listen %s\n bind %s\n server a %s\n", name, addresses[len(addresses)-1], secure.Addr())
	}
	mustWrite(t, conf, []byte(text))
	connectAll := func(program string) {
		t.Helper()
		for i, address := range addresses {
			d, err := connect(address, pki.trusting(), program+"-"+names[i])
			if err != nil {
				t.Errorf("%s does not serve a client of %s: %v", program, names[i], err)
				continue
			}
			must.Succeed(t, d.leave())
		}
	}

	stop := runOther(t, exec.Command(binary, "-W", "-f", conf), ready)
	connectAll("haproxy")
	stop()
	config, stderr, code := run(t, "import", "haproxy", conf)
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, stderr)
	}
	start(t, config)
	connectAll("mqedge")
}
