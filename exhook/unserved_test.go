package exhook_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/must"
)

// wantUnserved checks the unserved hooks after a simulated time in which all providers can reconnect.
func (r *rig) wantUnserved(when, want string) {
	r.t.Helper()
	time.Sleep(6 * time.Second)
	if got := fmt.Sprint(r.u.Status().Unserved); got != want {
		r.t.Errorf("unserved hooks %s = %s, want %s", when, got, want)
	}
}

func TestOnlyDecidingHooksThatNoProviderRegistersAreUnserved(t *testing.T) {
	for _, c := range []struct {
		protocol                       hook.Version
		emqx, listed, registered, want string
	}{
		{hook.V2, "5.8.9", "client.authenticate", "client.connected", "[client.authenticate]"},
		{hook.V2, "5.8.9", "message.publish a/#", "client.connected", "[message.publish]"},
		{hook.V1, "4.4.19", "client.authorize", "client.connected", "[client.authorize]"},
		{hook.V3, "6.3.0", "message.ingress", "client.connected", "[message.ingress]"},
		{hook.V3, "6.2.0", "message.ingress", "client.connected", "[]"},
		{hook.V1, "4.4.19", "client.authorize", "client.check_acl", "[]"},
		{hook.V2, "5.8.9", "message.publish", "message.publish a/#", "[]"},
		{hook.V2, "5.8.9", "client.connected", "client.authenticate", "[]"},
	} {
		bubble(t, setup{settings: withHooks(c.listed)}, func(t *testing.T, r *rig, _ *provider) {
			path := hook.Method{Version: c.protocol, Hook: hook.ProviderLoaded}.Path()
			must.Value(r.invoke(path, hook.AppendLoadedRequest(nil, hook.Broker{Node: "n", Version: c.emqx})))(t)
			r.wantUnserved("with "+c.listed+" on EMQX "+c.emqx, c.want)
		}, c.registered)
	}
}

func TestAHookIsUnservedOnlyOnceAllProvidersHaveRegistered(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		a, b := in.provider(t, "client.connected"), in.provider(t, "client.connected")
		b.kill()
		r := aRig(t, setup{settings: withHooks("client.authorize")}, a, b)
		r.wantUnserved("without a node", "[]")
		r.mustLoad(node1)
		r.wantUnserved("before the second provider has registered", "[]")
		b.start()
		const unserved = "[client.authorize]"
		r.wantUnserved("after both have registered", unserved)
		b.kill()
		r.wantUnserved("while one is away", unserved)
		b.register("client.authorize")
		b.start()
		r.wantUnserved("after one has registered the hook", "[]")
		b.kill()
		r.wantUnserved("while its only provider is away", "[]")
	})
}

func TestAHookIsNoLongerUnservedOnceItIsRemovedFromTheList(t *testing.T) {
	bubble(t, setup{settings: withHooks("client.authenticate")}, func(_ *testing.T, r *rig, _ *provider) {
		r.mustLoad(node1)
		r.mustLoad(node2)
		r.wantUnserved("with two nodes", "[client.authenticate]")
		corrected := withHooks("message.publish")
		corrected.Dial = r.dialProvider
		r.configure(corrected)
		r.wantUnserved("after the reload", "[]")
	}, "message.publish")
}
