package exhook_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/exhook/hook"
)

func TestOnlyDenyAppliesToAStatusThatBlamesTheRequest(t *testing.T) {
	blaming := []codes.Code{codes.InvalidArgument, codes.NotFound, codes.AlreadyExists, codes.PermissionDenied, codes.FailedPrecondition,
		codes.Aborted, codes.OutOfRange, codes.Unimplemented, codes.DataLoss, codes.Unauthenticated}
	simulate(t, func(t *testing.T, in *pipes) {
		var code codes.Code
		var headerFirst bool
		hooks := []string{"message.publish", "client.authenticate", "client.authorize"}
		a, b := in.provider(t, hooks...), in.provider(t, hooks...)
		for _, p := range []*provider{a, b} {
			p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
				if h.hook == hook.ProviderLoaded {
					return nil, nil
				}
				if headerFirst {
					grpc.SendHeader(ctx, metadata.MD{})
				}
				return nil, grpcstatus.Error(code, "no")
			})
		}
		fallbacks := map[hook.Hook]hook.Fallback{hook.MessagePublish: hook.Deny, hook.ClientAuthenticate: hook.Allow, hook.ClientAuthorize: hook.Ignore}
		r := aRig(t, setup{settings: exhook.Settings{Retries: 1, Hooks: &exhook.Hooks{OnFailure: fallbacks}}}, a, b)
		r.mustLoad(node1)
		calls := 0
		for _, code = range blaming {
			for _, headerFirst = range []bool{false, true} {
				if reply := r.mustCall(hook.MessagePublish, "c", "t"); !bytes.Contains(reply, []byte("allow_publish\x12\x05false")) {
					t.Errorf("after %v, the response is %q", code, reply)
				}
				for _, h := range []hook.Hook{hook.ClientAuthenticate, hook.ClientAuthorize} {
					_, err := r.call(h, "c", "t")
					wantCode(t, err, code)
				}
				calls += len(hooks)
			}
		}
		if got := len(a.got()) + len(b.got()); got != calls {
			t.Errorf("the providers have got %d calls, want %d", got, calls)
		}
		for _, s := range r.pool.Status().Endpoints {
			if s.FailuresTotal != 0 {
				t.Errorf("%+v", s)
			}
		}
	})
}

func TestAHedgeDoesNotOverrideADenialByStatus(t *testing.T) {
	const allowed = "\x08\x02\x18\x01"
	simulate(t, func(t *testing.T, in *pipes) {
		refusing, accepting := aProviderIn(t, in, "a", "client.authenticate"), aProviderIn(t, in, "b", "client.authenticate")
		refusing.answers(after(400*time.Millisecond, "", grpcstatus.Error(codes.PermissionDenied, "no")))
		accepting.answers(after(800*time.Millisecond, allowed, nil))
		hooks := exhook.Hooks{HedgeAfter: 100 * time.Millisecond, OnFailure: map[hook.Hook]hook.Fallback{hook.ClientAuthenticate: hook.Deny}}
		for _, client := range []string{"c1", "c2", "c3", "c4"} { // Either provider may be asked first.
			r := aRig(t, setup{settings: exhook.Settings{Hooks: &hooks}}, refusing, accepting)
			r.mustLoad(node1)
			r.loaded(refusing, accepting)
			if reply := r.mustCall(hook.ClientAuthenticate, client, ""); string(reply) == allowed {
				t.Errorf("%s is admitted", client)
			}
		}
	})
}
