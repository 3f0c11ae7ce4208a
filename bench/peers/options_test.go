//go:build linux

package peers

import (
	"os"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOptionsReachTheConfigurations(t *testing.T) {
	for _, c := range []struct {
		peer string
		opts Options
		want string
	}{
		{"nginx", Options{}, "backlog=4096;"},
		{"nginx", Options{Cores: 32}, " reuseport;"},
		{"nginx", Options{Cores: 32}, "worker_processes 32;"},
		{"nginx-buffered-w1", Options{}, " flush=1s;"},
		{"nginx-setup-w1", Options{}, " flush=1s;"},
		{"nginx", Options{Cert: "cert.pem"}, "ssl_conf_command "},
		{"haproxy-setup-w1", Options{}, "option tcp-smart-accept\n    option tcp-smart-connect\n"},
		{"haproxy-setup-w1", Options{Cert: "cert.pem"}, "tune.ssl.cachesize 0\n"},
		{"haproxy", Options{}, "nbthread 2\n"},
		{"haproxy", Options{Cores: 32}, "nbthread 32\n"},
		{"haproxy-w1", Options{Cores: 32}, "nbthread 1\n"},
		{"haproxy-setup-w1", Options{Endpoints: []string{"127.0.0.2:1883"}, HealthChecks: true}, " check inter 5s\n"},
		{"mqedge-translate", Options{HealthChecks: true}, "health: {active: {type: mqtt}}\n"},
		{"mqedge", Options{OverWebSocket: true}, "protocol: mqtt_ws\n"},
		{"nginx", Options{Cert: "cert.pem", ClientCA: "ca.pem"}, "ssl_verify_client on;"},
		{"haproxy", Options{Cert: "cert.pem", ClientCA: "ca.pem"}, " verify required ca-file ca.pem "},
		{"mqedge", Options{Cert: "cert.pem", ClientCA: "ca.pem"}, "client_auth: require\n"},
	} {
		t.Run(c.peer, func(t *testing.T) {
			p := named(t, c.peer)
			if p.Family == "nginx" { // Its configuration names an installed module.
				installedVersion(t, p)
			}
			c.opts.Dir = t.TempDir()
			path := must.Value(p.writeConfig(t.Context(), settings{Options: c.opts}))(t)
			if config := string(must.Value(os.ReadFile(path))(t)); !strings.Contains(config, c.want) {
				t.Errorf("no %q in:\n%s", c.want, config)
			}
		})
	}
}

func TestImitatedCoresReplaceTheInheritedGOMAXPROCS(t *testing.T) {
	t.Setenv("GOMAXPROCS", "3")
	for cores, want := range map[int]string{0: "has 3 loops", 16: "has 16 loops"} {
		_, err := shell("mqedge", "echo has $GOMAXPROCS loops").Start(t.Context(), Options{Dir: t.TempDir(), Cores: cores})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want the output %q", err, want)
		}
	}
}
