package exhook_test

import (
	"testing"
	"testing/synctest"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/must"
)

func TestOnlyTheDisconnectOfATakeoverIsHidden(t *testing.T) {
	hide := exhook.Hooks{HideTakeovers: true}
	hideEarly := exhook.Hooks{HideTakeovers: true, EarlyAck: []hook.Hook{hook.ClientDisconnected}}
	for name, c := range map[string]struct {
		hooks     exhook.Hooks
		hook      hook.Hook
		reason    string
		delivered int
	}{
		"by default":                   {exhook.Hooks{}, hook.ClientDisconnected, "takenover", 1},
		"a takeover":                   {hide, hook.ClientDisconnected, "takenover", 0},
		"a lost client":                {hide, hook.ClientDisconnected, "tcp_closed", 1},
		"a clean start":                {hide, hook.ClientDisconnected, "discarded", 1},
		"another hook":                 {hide, hook.SessionTerminated, "takenover", 1},
		"a takeover with early_ack":    {hideEarly, hook.ClientDisconnected, "takenover", 0},
		"a lost client with early_ack": {hideEarly, hook.ClientDisconnected, "tcp_closed", 1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, in *pipes) {
				p := in.provider(t, "client.disconnected", "session.terminated")
				r := aRig(t, setup{settings: exhook.Settings{Hooks: &c.hooks}}, p)
				r.mustLoad(node1)
				r.loaded(p)
				// The client's id must not be taken for the reason.
				message := append(request(c.hook, "takenover", "", node1), text(2, c.reason)...)
				_, err := r.invoke(hook.Method{Version: hook.V3, Hook: c.hook}.Path(), message)
				must.Succeed(t, err)
				synctest.Wait()
				if got := len(p.got(c.hook)); got != c.delivered {
					t.Errorf("the hook server got %d calls, want %d", got, c.delivered)
				}
			})
		})
	}
}
