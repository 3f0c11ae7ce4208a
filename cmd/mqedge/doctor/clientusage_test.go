package doctor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/certs/ca"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testcert"
)

func TestDoctorAndCheckReportTheSameLackOfClientAuth(t *testing.T) {
	for client, want := range map[bool]int{true: 0, false: 1} {
		dir := t.TempDir()
		cert, key := testcert.PEM(t, testcert.NewCA(t), ca.Leaf{CommonName: "edge", Client: client, NotAfter: time.Now().AddDate(1, 0, 0)})
		must.Succeed(t, os.WriteFile(filepath.Join(dir, "pair"), slices.Concat(cert, key), 0o600))
		config, warnings := configs.Parse(filepath.Join(dir, "mqedge.yaml"), []byte(`
listeners: {mqtts: {bind: 127.0.0.1:0, upstream: emqx, tls: {certificates: [{cert_file: pair, key_file: pair}]}}}
upstreams: {emqx: {endpoints: [{address: 127.0.0.1:8883}], tls: {cert_file: pair, key_file: pair}}}
`))
		found := findings("files", config, Read(t.Context(), Options{Config: config, Root: t.TempDir(), Offline: true}))
		if len(found) != want || len(warnings) != want {
			t.Fatalf("doctor: %+v\ncheck: %v", found, warnings)
		}
		if want > 0 && !strings.Contains(warnings[0].String(), found[0].What) {
			t.Errorf("doctor: %s\ncheck: %s", found[0].What, warnings[0])
		}
	}
}
