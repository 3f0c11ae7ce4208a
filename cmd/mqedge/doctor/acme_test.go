package doctor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestAnAutomaticCertificateThatWasNotRenewedIsFound(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "acme")
	config := &configs.Config{Listeners: map[string]*configs.Listener{
		"mqtts": {Bind: []string{"0.0.0.0:0"}, Protocol: "mqtt", TLS: &configs.TLS{ACME: &configs.ACME{Names: []string{"mqtt.example.com"}, StateDir: dir}}},
	}}
	look := func() []Finding {
		h := Read(t.Context(), Options{Config: config, Root: t.TempDir(), Offline: true})
		return findings("automatic certificates", config, h)
	}
	if found := look(); len(found) != 1 || found[0].Severity != Note || !strings.Contains(found[0].What, "no certificate for mqtt.example.com yet") {
		t.Errorf("before the first start: %+v", found)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	authority := testcert.NewCA(t)
	for left, want := range map[time.Duration]Severity{24 * time.Hour: "", 5 * time.Minute: Warning, -time.Hour: Error} {
		cert, _ := testcert.PEM(t, authority, ca.Leaf{DNSNames: []string{"mqtt.example.com"}, NotAfter: time.Now().Add(left)})
		if err := os.WriteFile(acmeFiles(config)[0].path, cert, 0o600); err != nil {
			t.Fatal(err)
		}
		found := look()
		if len(found) != 0 && found[0].Severity != want || len(found) == 0 && want != "" {
			t.Errorf("%v before it expires: %+v", left, found)
		}
	}
	config.Listeners["mqtts"].TLS.ACME.StateDir = filepath.Join(acmeFiles(config)[0].path, "acme") // below a file
	if found := look(); len(found) != 1 || found[0].Severity != Error || !strings.Contains(found[0].What, "acme cannot be written") {
		t.Errorf("a folder that cannot be written: %+v", found)
	}
}
