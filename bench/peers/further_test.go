//go:build linux

package peers

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/bench/sink"
	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestTheSetupVariantOfABuildThatIsGivenByPathResumesSessions(t *testing.T) {
	for _, program := range []Peer{nginx(""), haproxy("")} {
		t.Run(program.Name, func(t *testing.T) {
			want := installedVersion(t, program)
			variants := must.Value(program.further(t.Context(), hostPath(program.binary)))(t)
			p := variants[slices.IndexFunc(variants, func(p Peer) bool { return p.Variant() == "setup-w1" })]
			if got := must.Value(p.Version(t.Context()))(t); got != want || !strings.Contains(got, "SSL") {
				t.Errorf("version = %q, want %q with a TLS library", got, want)
			}
			s := must.Value(sink.Listen("127.0.0.1:0"))(t)
			defer s.Close()
			root, dir := testcert.NewCA(t), t.TempDir()
			cert, key := testcert.PEM(t, root, ca.Leaf{DNSNames: []string{"bench.test"}})
			opts := Options{Dir: dir, Endpoints: s.Addrs(), Cert: filepath.Join(dir, "c.pem"), Key: filepath.Join(dir, "k.pem")}
			must.Succeed(t, errors.Join(os.WriteFile(opts.Cert, append(cert, key...), 0o600), os.WriteFile(opts.Key, key, 0o600)))
			proxy := must.Value(p.Start(t.Context(), opts))(t)
			defer proxy.Stop()

			clients := load.Options{Addr: proxy.Addr, CA: root.PEM(), ServerName: "bench.test", Conns: 3}
			r := must.Value(new(load.Setups).Run(t.Context(), load.SetupOptions{Options: clients, Workers: 1, Resume: true}))(t)
			if r.OK != 3 || r.Resumed != 2 {
				t.Errorf("setups = %+v, want 3 connections, of which 2 are resumed", r)
			}
		})
	}
}

func TestNginxGetsSSLConfCommandOnlyWithOpenSSL(t *testing.T) {
	conf := must.Value(template.ParseFS(templates, "templates/nginx.conf"))(t)
	for _, openSSL := range []bool{false, true} {
		var b strings.Builder
		must.Succeed(t, conf.Execute(&b, settings{Cert: "cert.pem", OpenSSL: openSSL}))
		if got := strings.Contains(b.String(), "ssl_conf_command"); got != openSSL {
			t.Errorf("with OpenSSL %t, the configuration has ssl_conf_command = %t", openSSL, got)
		}
	}
}
