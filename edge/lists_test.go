package edge

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/edge/upgrade"
)

// startWithList runs an edge whose list of refused addresses has the address of the test.
func startWithList(t *testing.T, file string, o Options) *harness {
	t.Helper()
	return startEdge(t, fmt.Sprintf(`
admin: {bind: ""}
access_log: {path: ""}
listeners:
  a: {bind: 127.0.0.1:0, protocol: tcp, upstream: echo, routes: [{source: 192.0.2.1, source_file: %q, refuse: true}]}
upstreams: {echo: {endpoints: [{address: ECHO}]}}
`, file), o)
}

func writeList(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (h *harness) expectRefused(listener string) {
	h.t.Helper()
	c, err := net.Dial("tcp", h.Addresses(listener)[0].String())
	if err != nil {
		return // The reset came before the end of the call.
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(10 * time.Second))
	fmt.Fprintln(c, "hello")
	if n, _ := c.Read(make([]byte, 1)); n > 0 {
		h.t.Errorf("the client is served\n%s", h.log.String())
	}
}

func TestAListThatIsBeingRewrittenSurvivesAReloadThatMovesItsRoute(t *testing.T) {
	file := filepath.Join(t.TempDir(), "refused.txt")
	writeList(t, file, "127.0.0.1\n")
	h := startWithList(t, file, Options{})
	writeList(t, file, "")
	if err := h.rewrite("routes: [", "routes: [{source: 192.0.2.2, refuse: true}, "); err != nil {
		t.Fatal(err)
	}
	h.expectRefused("a")
	writeList(t, file, "# nobody\n")
	if err := h.Reload(); err != nil {
		t.Fatal(err)
	}
	h.talk("a")
}

func TestAListThatIsBeingRewrittenSurvivesAnUpgrade(t *testing.T) {
	file := filepath.Join(t.TempDir(), "refused.txt")
	writeList(t, file, "127.0.0.1\n")
	previous := startWithList(t, file, Options{})
	state := previous.handoverState()
	writeList(t, file, "")
	next := startWithList(t, file, Options{Predecessor: &upgrade.Predecessor{State: state}})
	next.expectRefused("a")
	if !strings.Contains(next.log.String(), "the file is empty") {
		t.Errorf("the log does not mention the list:\n%s", next.log.String())
	}
}
