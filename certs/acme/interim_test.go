package acme

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestTheInterimCertificateIsTheOneThatMostClientsAccept(t *testing.T) {
	o := Options{Names: []string{"a.example", "b.example", "c.example"}, Directory: "https://real.test/dir", StateDir: t.TempDir()}
	root := testcert.NewCA(t)
	want := ""
	for i, added := range []struct {
		authority string
		names     []string
		left      time.Duration
		age       time.Duration
		better    bool
	}{
		{"real.test", []string{"other.example"}, time.Hour, 0, false},
		{"real.test", o.Names, -time.Minute, 0, false},
		{"staging.test", o.Names, 9 * time.Hour, 0, true},
		{"real.test", o.Names[:1], 5 * time.Hour, 0, true},
		{"real.test", o.Names[:2], 3 * time.Hour, 3 * time.Hour, true},
		{"real.test", o.Names[:2], time.Hour, time.Hour, true},
		{"real.test", o.Names[:2], 4 * time.Hour, 2 * time.Hour, false},
	} {
		cert, key := testcert.PEM(t, root, ca.Leaf{DNSNames: added.names, NotAfter: time.Now().Add(added.left)})
		file := filepath.Join(o.StateDir, fmt.Sprintf("%d.pem", i))
		ordered := time.Now().Add(-added.age).Format(time.RFC3339Nano)
		must.Succeed(t, os.WriteFile(file, fmt.Appendf(nil, "%shttps://%s/1\n%s%s\n%s%s", accountLine, added.authority, timeLine, ordered, key, cert), 0o600))
		if added.better {
			want = file
		}
		if got := o.Interim(); got != want {
			t.Errorf("with %+v: got %q, want %q", added, got, want)
		}
	}
}
