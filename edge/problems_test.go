package edge

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/testport"
	"github.com/mqedge/mqedge/internal/testwait"
)

func TestTheStatusShowsAProblemWhileItLasts(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "files")
	create := func() {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "deny.txt"), []byte("192.0.2.1\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	create()
	syslog := fmt.Sprintf("log: {syslog: {address: 'tcp://%s'}}", testport.Reserve(t))
	h := startEdge(t, fmt.Sprintf(`
admin: {bind: ""}
access_log: {path: %[1]s/access.log}
listeners: {a: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo, deny_file: %[1]s/deny.txt}}
upstreams: {echo: {endpoints: [{address: ECHO}]}}
`, dir)+syslog, Options{})
	await := func(want ...string) {
		t.Helper()
		testwait.Until(t, fmt.Sprintf("the problems are %q", want), func() bool { return slices.EqualFunc(source{h.Edge}.Problems(), want, strings.Contains) })
	}
	await("log.syslog")
	if err := h.rewrite(syslog, ""); err != nil {
		t.Fatal(err)
	}
	await()

	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	h.ReopenLogs()
	await("listeners.a.deny_file: the list file cannot be used", "the access log could not be reopened")
	create()
	h.ReopenLogs()
	await()
}
