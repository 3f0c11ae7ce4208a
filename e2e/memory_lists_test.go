package e2e

import (
	"fmt"
	"os"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestLongALargeListIsUsedAndOneThatDoesNotFitIsPostponed(t *testing.T) {
	t.Parallel()
	e := newEdge(t, fmt.Sprintf(`
listeners:
  mqtt: {bind: 127.0.0.1:0, routes: [{client_id_file: ids.txt, refuse: true}], upstream: emqx}
upstreams:
  emqx: {send_proxy: v2, endpoints: %s}
`, endpoints(startBroker(t).Addr())))
	replaceList := func(format string) {
		var text []byte
		for i := range 400_000 {
			text = fmt.Appendf(text, format+"\n", i)
		}
		mustWrite(t, e.path("ids.new"), text)
		must.Succeed(t, os.Rename(e.path("ids.new"), e.path("ids.txt")))
	}
	expectBlocked := func(id string) {
		t.Helper()
		if _, err := connect(e.addr("mqtt"), nil, id); err == nil {
			t.Errorf("%s is not blocked", id)
		}
	}
	replaceList("6ba7b810-9dad-11d1-80b4-%012d")
	e.cmd.Env = append(e.cmd.Env, "GOMEMLIMIT=48MiB")
	e.launch()
	e.awaitReady()

	replaceList("tenant-*-%d") // Such patterns cannot be kept as hashes.
	e.awaitProblem("file_unusable", "postponed for lack of memory")
	if !e.hup() {
		t.Error("the postponed list has failed a reload")
	}
	expectBlocked("6ba7b810-9dad-11d1-80b4-000000399999")
	mustConnect(t, e.addr("mqtt"), nil, "tenant-a-1")

	replaceList("stolen-%d")
	e.awaitNoProblems()
	expectBlocked("stolen-399999")
	mustConnect(t, e.addr("mqtt"), nil, "6ba7b810-9dad-11d1-80b4-000000399999")
}
