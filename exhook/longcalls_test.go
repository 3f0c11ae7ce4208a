package exhook_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/exhook/hook"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/served"
)

func TestAnEndlessStreamCanBeEndedButAHookCannot(t *testing.T) {
	simulate(t, func(t *testing.T, in *pipes) {
		p, finish := in.provider(t), make(chan struct{})
		p.answers(func(ctx context.Context, h received, _ []byte) ([]byte, error) {
			if h.hook != hook.None {
				<-finish
				return nil, nil
			}
			grpc.SendHeader(ctx, nil) // The response has begun.
			<-ctx.Done()
			return nil, ctx.Err()
		})
		r := aRig(t, setup{general: true}, p)
		hookEnded, streamEnded := make(chan error, 1), make(chan error, 1)
		go func() {
			path := hook.Method{Version: hook.V2, Hook: hook.ClientAuthenticate}.Path()
			_, err := r.invokeIn(time.Minute, path, request(hook.ClientAuthenticate, "device", "", "node"))
			hookEnded <- err
		}()
		testwait.Until(t, "the hook is at the provider", func() bool { return len(p.got(hook.ClientAuthenticate)) == 1 })
		go func() {
			_, err := r.invokeIn(time.Minute, "/test.Service/Watch", []byte("x"))
			streamEnded <- err
		}()
		var long []served.Conn
		testwait.Until(t, "a long call", func() bool { long = slices.Collect(r.u.LongCalls()); return len(long) > 0 })
		if info := long[0].Info(); len(long) != 1 || info.Upstream != "hooks" || info.Endpoint != p.addr || info.State != served.Open {
			t.Errorf("%d calls are listed, the first as %+v", len(long), info)
		}
		long[0].Close(reason.EndpointDrained, 0)
		wantCode(t, <-streamEnded, codes.Unavailable)
		close(finish)
		wantCode(t, <-hookEnded, codes.OK)
		testwait.Until(t, "the provider is empty", func() bool {
			return r.pool.Connections(p.addr) == 0 && len(slices.Collect(r.u.LongCalls())) == 0
		})
	})
}
