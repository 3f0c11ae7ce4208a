package edge

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/goversion"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

const fileWithProtocol = `
access_log: {path: ""}
admin: {bind: ""}
listeners: {front: {bind: "127.0.0.1:0", protocol: mqtt, upstream: emqx}}
upstreams: {emqx: {endpoints: [{address: "ECHO"}]}}
`

func (h *harness) wantHTTP2Warnings(want int) {
	h.t.Helper()
	// The log is written in the background, in order, so wait for a line that follows any warning.
	last := rand.Text()
	h.Log().Info(last)
	testwait.Until(h.t, "the log is written", func() bool { return h.log.Count(last) > 0 })
	if got := h.log.Count(goversion.Advisory); got != want {
		h.t.Errorf("%d warnings about Go, want %d:\n%s", got, want, h.log.String())
	}
}

func TestOnlyAnAffectedBuildWarnsOfTheHTTP2CrashAndOnlyOnce(t *testing.T) {
	for version, want := range map[string]int{"go1.26.8": 1, "go1.27.3": 0} {
		h := startEdge(t, strings.Replace(fileWithProtocol, "protocol: mqtt", "protocol: auto", 1), Options{GoVersion: version})
		h.wantHTTP2Warnings(want)
		must.Succeed(t, h.Reload())
		h.wantHTTP2Warnings(want)
	}
}

func TestTheWarningOfTheHTTP2CrashComesWithTheFirstListenerThatIsExposed(t *testing.T) {
	h := startEdge(t, fileWithProtocol, Options{GoVersion: "go1.26.8"})
	h.wantHTTP2Warnings(0)
	must.Succeed(t, h.rewrite("protocol: mqtt", "protocol: auto"))
	h.wantHTTP2Warnings(1)
}
