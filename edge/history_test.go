package edge

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestTheCountersOfALiveEdgeAreSampled(t *testing.T) {
	h := startEdge(t, `
admin: {bind: ""}
listeners:
  in: {bind: 127.0.0.1:0, protocol: tcp, upstream: u, proxy_protocol: {trust: [127.0.0.0/8], timeout: 5s}}
upstreams:
  u: {endpoints: [{address: ECHO}]}
`, Options{})
	for range 3 {
		c, err := net.Dial("tcp", h.Addresses("in")[0].String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		fmt.Fprintln(c, "this is no PROXY header at all")
		c.SetReadDeadline(time.Now().Add(10 * time.Second))
		c.Read(make([]byte, 1))
	}
	testwait.Until(t, "three connections are counted as refused", func() bool {
		in := h.current.snapshot().Listeners["in"]
		return in.Accepted == 3 && in.Refused["proxy_header_invalid"] == 3
	})
	if s := h.current.snapshot(); len(s.Upstreams["u"].Endpoints) != 1 || s.Upstreams["u"].Calls != nil || s.Members != nil {
		t.Errorf("got %+v", s)
	}
	testwait.Until(t, "the history has the listener", func() bool { return len(h.journal.History(0).Listeners) == 1 })
}

func TestReloadsAreEventsWhateverTheLevelOfTheLogIs(t *testing.T) {
	h := startEdge(t, `
log: {level: error}
admin: {bind: ""}
listeners:
  in: {bind: 127.0.0.1:0, protocol: tcp, upstream: u}
upstreams:
  u: {endpoints: [{address: ECHO}]}
`, Options{})
	if err := h.rewrite("protocol: tcp", "protocol: tpc"); err == nil {
		t.Fatal("it was loaded")
	}
	if err := h.rewrite("protocol: tpc", "protocol: tcp"); err != nil {
		t.Fatal(err)
	}
	var texts []string
	for _, e := range h.journal.Events(0).Events {
		texts = append(texts, e.Level+" "+e.Text)
	}
	for _, want := range []string{"error reload failed; the previous configuration stays in use", "info reloaded"} {
		if !slices.Contains(texts, want) {
			t.Errorf("%q is missing in %q", want, texts)
		}
	}
}
