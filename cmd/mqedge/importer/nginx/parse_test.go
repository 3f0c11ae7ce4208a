package nginx

import (
	"fmt"
	"os"
	"path/filepath"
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

func TestFilesThatMultiplyEachOtherAreRefusedByALimit(t *testing.T) {
	const count = 30
	for name, c := range map[string]struct{ main, last, limit string }{
		"in a server":       {"stream { server { include f0; " + mqttServer + " } }", "deny 192.0.2.1;", "100000 included files"},
		"in a geo":          {"stream { geo $a { include f0; } }", "192.0.2.1 1;", "100000 included files"},
		"with a large file": {"stream { include f0; }", "#" + strings.Repeat("x", 1<<16), "16 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			dump := ""
			write := func(name, text string) {
				must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600))
				dump += "# configuration file /etc/nginx/" + name + ":\n" + text + "\n"
			}
			write("nginx.conf", c.main)
			for i := range count {
				write(fmt.Sprint("f", i), fmt.Sprintf("include f%d; include f%[1]d;", i+1))
			}
			write(fmt.Sprint("f", count), c.last)
			write("dump", dump)
			for _, file := range []string{"nginx.conf", "dump"} {
				_, err := Import(filepath.Join(dir, file), convert.Options{})
				if err == nil || !strings.Contains(err.Error(), ":1: include: the configuration exceeds the maximum of "+c.limit) {
					t.Errorf("error for %s = %v, want the line and the limit of %s", file, err, c.limit)
				}
			}
		})
	}
}
