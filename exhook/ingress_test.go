package exhook_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

const rejected = "\x08\x02\x18\x00" // STOP_AND_RETURN, false

// loadRelease sends OnProviderLoaded of a node that runs this release of EMQX, and returns the hooks that it is told.
func (r *rig) loadRelease(v hook.Version, node, release string) string {
	r.t.Helper()
	reply, err := r.invoke(hook.Method{Version: v, Hook: hook.ProviderLoaded}.Path(), hook.AppendLoadedRequest(nil, hook.Broker{Node: node, Version: release}))
	if err != nil {
		r.t.Fatal(err)
	}
	told, err := hook.DecodeLoaded(reply)
	if err != nil {
		r.t.Fatal(err)
	}
	return shown(told)
}

func (r *rig) ingress(topic string) string {
	r.t.Helper()
	reply, err := r.invoke(hook.Method{Version: hook.V3, Hook: hook.MessageIngress}.Path(), request(hook.MessageIngress, "c", topic, node1))
	if err != nil {
		r.t.Fatal(err)
	}
	return string(reply)
}

func TestIngressIsOfferedOnlyToNodesThatKnowIt(t *testing.T) {
	const without, with = "[client.connected]", "[client.connected message.ingress]"
	for source, s := range map[string]struct {
		configured, registered []string
	}{
		"registered": {nil, []string{"client.connected", "message.ingress"}},
		"configured": {[]string{"message.ingress"}, []string{"client.connected"}},
	} {
		t.Run(source, func(t *testing.T) {
			bubble(t, setup{settings: withHooks(s.configured...)}, func(t *testing.T, r *rig, _ *provider) {
				for release, want := range map[string]string{
					"": without, "unknown": without, "5.10.3": without, "6.2.2": without, "6.3.0-beta.2": without,
					"6.3.0-rc.1": with, "6.3.0": with, "6.10.1": with, "7.0.0": with,
				} {
					if got := r.loadRelease(hook.V3, "emqx@"+release, release); got != want {
						t.Errorf("EMQX %q is told %s, want %s", release, got, want)
					}
				}
				if got := r.loadRelease(hook.V2, "emqx@v2", "6.3.0"); got != without {
					t.Errorf("in v2, EMQX is told %s", got)
				}
				if log := r.log.String(); strings.Contains(log, "EMQX does not know of") {
					t.Error("an older node is reported for not calling the hook")
				}
			}, s.registered...)
		})
	}
}

// During a rolling upgrade of EMQX, an older node may be the last to load its hooks.
func TestAProviderKeepsIngressThoughItOmitsItForAnOlderNode(t *testing.T) {
	bubble(t, setup{}, func(t *testing.T, r *rig, p *provider) {
		p.answers(func(_ context.Context, h received, _ []byte) ([]byte, error) {
			switch {
			case h.hook == hook.MessageIngress:
				return []byte(rejected), nil
			case h.node == node1:
				return hook.AppendLoaded(nil, specs("client.connected", "message.ingress private/#")), nil
			}
			return nil, nil
		})
		r.loadRelease(hook.V3, node1, "6.3.0")
		r.loadRelease(hook.V3, node2, "6.2.2")
		if got := r.ingress("private/a"); got != rejected {
			t.Errorf("a registered topic got %q", got)
		}
		if got, _ := hook.Neutral(hook.MessageIngress); r.ingress("public/a") != got {
			t.Error("another topic reached the provider")
		}
	}, "client.connected")
}

func TestIngressCanBeDeniedWhenNoProviderAnswers(t *testing.T) {
	s := setup{settings: exhook.Settings{Hooks: &exhook.Hooks{OnFailure: map[hook.Hook]hook.Fallback{hook.MessageIngress: hook.Deny}}}}
	bubble(t, s, func(t *testing.T, r *rig, p *provider) {
		r.loadRelease(hook.V3, node1, "6.3.0")
		p.kill()
		time.Sleep(time.Minute)
		if got := r.ingress("a"); got != rejected {
			t.Errorf("got %q", got)
		}
	}, "message.ingress")
}

func TestIngressSurvivesARestart(t *testing.T) {
	var state []byte
	bubble(t, setup{}, func(t *testing.T, r *rig, _ *provider) {
		r.loadRelease(hook.V3, node1, "6.3.0")
		state = r.u.State(t.Context())
	}, "client.connected", "message.ingress a/#")

	bubble(t, setup{state: state}, func(t *testing.T, r *rig, p *provider) {
		p.kill()
		if got := r.loadRelease(hook.V3, node2, "6.3.0"); got != "[client.connected message.ingress a/#]" {
			t.Errorf("after a restart EMQX is told %s", got)
		}
	}, "client.connected", "message.ingress a/#")
}
