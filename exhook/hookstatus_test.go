package exhook_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
)

func TestTheStatusListsHooksThatAreRegisteredOrCalled(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected", "message.publish"), in.provider(t, "message.publish", "made.up")
		a.slowAt(hook.ClientConnected, time.Millisecond)
		b.slowAt(hook.ProviderLoaded, time.Millisecond)
		r := aRig(t, setup{}, a, b)
		r.mustLoad("emqx@10.0.0.1")
		r.loaded(a, b)
		r.mustCall(hook.ClientConnected, "c", "")
		r.mustCall(hook.ClientConnected, "c", "")
		var got []string
		for _, h := range r.u.Status().Hooks {
			got = append(got, fmt.Sprintf("%s: %d providers, %d calls, %d errors", h.Name, h.Providers, h.Calls, h.Errors))
			if (h.Calls > 0) != (h.Seconds > 0) {
				t.Errorf("%d calls of %s took %v s", h.Calls, h.Name, h.Seconds)
			}
		}
		want := []string{
			"client.connected: 1 providers, 2 calls, 0 errors",
			"message.publish: 2 providers, 0 calls, 0 errors",
			"provider.loaded: 0 providers, 1 calls, 0 errors",
		}
		if strings.Join(got, "\n") != strings.Join(want, "\n") {
			t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	})
}

func TestTheStatusNamesAMisspelledHookUntilTheServerIsCorrected(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		r.mustLoad(node1)
		r.loaded(p)
		s := r.status(p.addr)
		if got := fmt.Sprint(s.Hooks, s.UnknownHooks); got != `[emqx.exhook.v2 client.connected] ["client.auth" (emqx.exhook.v2 has no such hook)]` {
			t.Errorf("the valid and the unknown hooks are %s", got)
		}
		p.kill()
		p.register("client.authenticate", "client.connected")
		p.start()
		synctest.Sleep(2 * time.Second)
		if s := r.status(p.addr); len(s.Hooks) != 2 || len(s.UnknownHooks) != 0 {
			t.Errorf("after the correction, the valid hooks are %v, and the unknown hooks %v", s.Hooks, s.UnknownHooks)
		}
	}, "client.auth", "client.connected")
}
