package nginx

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestADistributionsBoilerplateGetsNoNotes(t *testing.T) {
	const text = `load_module modules/ngx_stream_module.so;
events { worker_connections 768; }
http { sendfile on; gzip on; }
stream { server { listen 1883; proxy_pass 10.0.0.1:1883; } }`
	result, err := importText(t, text, convert.Options{})
	must.Succeed(t, err)
	if got := result.Messages(false); len(got) > 0 {
		t.Errorf("messages = %q, want none", got)
	}
}

func TestASiteThatIsLeftOutGetsOneNote(t *testing.T) {
	const text = "http { server { listen 80; root /var/www; } } stream { server { listen 1883; proxy_pass 10.0.0.1:1883; } }"
	result, err := importText(t, text, convert.Options{})
	must.Succeed(t, err)
	if got := result.Messages(false); len(got) != 1 || !strings.Contains(got[0], "keep nginx") {
		t.Errorf("messages = %q, want one that says to keep nginx", got)
	}
}

func TestTheSuggestedFlagsAreQuotedForTheShell(t *testing.T) {
	const text = `stream {
  server { listen 1883; frobnicate on; proxy_pass 10.0.0.1:1883; }
  server { listen 1884; proxy_pass unix:/run/mqtt.sock; }
}`
	file := filepath.Join(t.TempDir(), "nginx (1).conf")
	must.Succeed(t, os.WriteFile(file, []byte(text), 0o600))
	result, err := Import(file, convert.Options{})
	must.Succeed(t, err)
	got := strings.Join(result.Messages(false), "\n")
	for _, want := range []string{"--accept-looser='nginx (1).conf:2'", "--accept-left-out='nginx (1).conf:3'"} {
		if !strings.Contains(got, want) {
			t.Errorf("no note has %s:\n%s", want, got)
		}
	}
}
