package edge

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testport"
)

// threeAddresses takes the addresses of a listener, of the admin server and of gossip.
const threeAddresses = `
access_log: {path: ""}
listeners: {front: {bind: %q, protocol: tcp, upstream: back}}
upstreams: {back: {endpoints: [{address: "ECHO"}]}}
admin: {bind: %q}
gossip: {bind: %q}
`

func reloadRemedy(t *testing.T, h *harness) string {
	t.Helper()
	all := h.problems.Current()
	i := slices.IndexFunc(all, func(p problem.Problem) bool { return p.Kind == problem.ReloadFailed })
	if i < 0 {
		t.Fatalf("no failed reload among %v", all)
	}
	return all[i].Remedy
}

// Another spelling of an address conflicts as 0.0.0.0 does, and keeps the test on loopback.
func TestAReloadSaysHowToGetAPortThatMqedgeItselfHas(t *testing.T) {
	for i, key := range []string{"listeners.front.bind", "admin.bind", "gossip.bind"} {
		t.Run(key, func(t *testing.T) {
			binds := []any{testport.Reserve(t), testport.Reserve(t), testport.ReserveWithUDP(t)}
			h := startEdge(t, fmt.Sprintf(threeAddresses, binds...), Options{})
			client := h.talk("front")
			before := binds[i].(string)
			_, port, _ := net.SplitHostPort(before)
			wanted, between := "[::ffff:127.0.0.1]:"+port, testport.ReserveWithUDP(t)

			want := fmt.Sprintf("%s: cannot listen on %s: address already in use, because mqedge itself listens on %s: restart mqedge, or reload twice", key, wanted, before)
			if key == "admin.bind" { // On another host than loopback, the second reload would need a token.
				want += ", first with another port of 127.0.0.1 and then with this address; give each reload the previous address with --admin"
			}
			if err := h.rewrite(before, wanted); err == nil || !strings.HasPrefix(err.Error(), want) {
				t.Fatalf("got %v, want %s", err, want)
			}
			if got := reloadRemedy(t, h); !strings.HasPrefix(got, "a restart avoids") {
				t.Errorf("the remedy is %q", got)
			}
			must.Succeed(t, h.rewrite(wanted, between))
			must.Succeed(t, h.rewrite(between, wanted))
			say(t, client, "still connected")
		})
	}
}

func TestAPortOfAnotherProcessIsNoReasonToRestart(t *testing.T) {
	admin := testport.Reserve(t)
	h := startEdge(t, fmt.Sprintf(threeAddresses, testport.Reserve(t), admin, testport.ReserveWithUDP(t)), Options{})
	if err := h.rewrite(admin, testport.Listen(t).Addr().String()); err == nil || !strings.Contains(err.Error(), "another process") {
		t.Fatal(err)
	}
	if got := reloadRemedy(t, h); !strings.Contains(got, "a restart would probably fail") {
		t.Errorf("the remedy is %q", got)
	}
}
