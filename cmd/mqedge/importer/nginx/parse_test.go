package nginx

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

// importFromPipe imports text as `… | mqedge import nginx /dev/stdin` does.
func importFromPipe(t *testing.T, text string) (*convert.Result, error) {
	r, w, err := os.Pipe()
	must.Succeed(t, err)
	defer r.Close()
	must.Value(w.WriteString(text))(t)
	must.Succeed(t, w.Close())
	return Import(fmt.Sprintf("/dev/fd/%d", r.Fd()), convert.Options{})
}

func TestAPipeMustHaveTheOutputOfNginxT(t *testing.T) {
	const text = "stream { server { listen 1883; include *.acl; proxy_pass 10.0.0.1:1883; } }\n"
	if _, err := importFromPipe(t, text); err == nil || !strings.Contains(err.Error(), "pipe the output of `nginx -T`") {
		t.Errorf("a configuration without its included files gave %v, want the remedy", err)
	}

	const dump = "# configuration file /etc/nginx/nginx.conf:\n" + text + "\n# configuration file /etc/nginx/a.acl:\nallow 10.0.0.0/8; deny all;\n"
	if result := must.Value(importFromPipe(t, dump))(t); !strings.Contains(string(result.YAML), "10.0.0.0/8") {
		t.Errorf("the included rule is missing from\n%s", result.YAML)
	}
}
