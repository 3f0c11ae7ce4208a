package haproxy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/test/must"
)

// inDirectoryWith changes to a new directory that has the files.
func inDirectoryWith(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		must.Succeed(t, os.MkdirAll(filepath.Dir(name), 0o755))
		must.Succeed(t, os.WriteFile(name, []byte(text), 0o600))
	}
}

func TestFilesAndDirectoriesAreReadAsHAProxyReadsThem(t *testing.T) {
	inDirectoryWith(t, map[string]string{
		"haproxy.cfg":          "global\n setenv NODE 10.0.0.1\ndefaults\n timeout client 77s\n",
		"conf.d/10-front.cfg":  "frontend f\n bind :1883\n default_backend emqx\n",
		"conf.d/20-back.cfg":   "defaults\n timeout client 5s\nbackend emqx\n tcp-request content reject if { src 192.0.2.0/24 }\n server a $NODE:1883\n",
		"conf.d/.hidden.cfg":   "broken",
		"conf.d/old.cfg.bak":   "broken",
		"conf.d/sub.cfg/a.cfg": "broken",
	})
	result, err := Import([]string{"haproxy.cfg", "conf.d"}, convert.Options{})
	must.Succeed(t, err)
	for _, want := range []string{"idle_timeout: 77s", "deny: [192.0.2.0/24]", "10.0.0.1:1883", "# conf.d/20-back.cfg:3"} {
		if !strings.Contains(string(result.YAML), want) {
			t.Errorf("%s is missing in\n%s", want, result.YAML)
		}
	}
}

func TestSeveralFilesCannotHideARule(t *testing.T) {
	inDirectoryWith(t, map[string]string{
		"main.cfg":       listenWith(""),
		"rule.cfg":       " tcp-request content reject\n",
		"other/path.cfg": "global\n default-path config\n",
		"none/notes.txt": "",
	})
	if _, err := Import([]string{"main.cfg", "rule.cfg"}, convert.Options{}); err == nil || !strings.HasPrefix(err.Error(), "rule.cfg:1: ") {
		t.Errorf("a line outside a section: %v", err)
	}
	if _, err := Import([]string{"none"}, convert.Options{}); !errors.Is(err, convert.ErrNothing) {
		t.Errorf("a directory without configurations: %v", err)
	}
	result, err := Import([]string{"main.cfg", "other"}, convert.Options{})
	must.Succeed(t, err)
	if result.LeftOut == nil {
		t.Errorf("default-path config with two directories is imported: %v", result.Notes)
	}
}

func TestAListOrMapAboveItsLimitIsRefusedWithThatLimit(t *testing.T) {
	huge := fileWith(t, "")
	must.Succeed(t, os.Truncate(huge, 4<<30))
	shortLines := fileWith(t, strings.Repeat("\n", maxListLines+1))
	for rule, limit := range map[string]string{
		"http-request deny if { src -f " + huge + " }":             "limit of 16 MiB",
		"use_backend %[hdr(host),map(" + huge + ")]":               "limit of 16 MiB",
		"use_backend %[hdr(host),map(/dev/zero)]":                  "limit of 16 MiB",
		"http-request deny if { hdr(host) -f " + huge + " }":       "limit of 64 MiB",
		"http-request deny if { hdr(host) -f " + shortLines + " }": "maximum of 4000000 lines",
		"use_backend %[hdr(host),map(" + shortLines + ")]":         "maximum of 500000 lines",
	} {
		wantImport(t, webWith(rule, ""), limit, "looser than before", "!a host that has this file")
	}
}

func TestAListFromAPipeKeepsItsAddresses(t *testing.T) {
	r, w, err := os.Pipe()
	must.Succeed(t, err)
	defer r.Close()
	must.Value(w.WriteString("192.0.2.7\n"))(t)
	must.Succeed(t, w.Close())
	wantImport(t, webWith(fmt.Sprintf("http-request deny if { src -f /dev/fd/%d }", r.Fd()), ""), "deny: [192.0.2.7/32]")
}

func TestVariablesThatMultiplyEachOtherAreRefusedByALimit(t *testing.T) {
	_, err := importText(t, "global\n setenv A a\n"+strings.Repeat(" setenv A \"$A$A\"\n", 26), convert.Options{})
	if err == nil || !strings.Contains(err.Error(), "variables exceed the maximum of 16 MiB") {
		t.Errorf("error = %v, want the limit", err)
	}
}
