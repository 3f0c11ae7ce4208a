package exhook_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

func TestAnUpstreamWithoutHooksDoesNotSpeakOfHookServers(t *testing.T) {
	bubble(t, setup{general: true}, func(t *testing.T, r *rig, p *provider) {
		p.answers(func(ctx context.Context, _ received, _ []byte) ([]byte, error) {
			<-time.After(6 * time.Second)
			return nil, status.FromContextError(ctx.Err()).Err()
		})
		_, err := r.invoke("/shop.Stock/Get", nil)
		wantCode(t, err, codes.DeadlineExceeded)
		p.answers(func(context.Context, received, []byte) ([]byte, error) { return nil, status.Error(codes.Internal, "") })
		_, err = r.invoke("/shop.Stock/Get", nil)
		wantCode(t, err, codes.Internal)
		p.server.GracefulStop()
		synctest.Sleep(10 * time.Second)

		shown := strings.ReplaceAll(r.log.String(), "upstream=hooks", "") + r.status(p.addr).Reason + r.status(p.addr).LastError
		for _, want := range []string{"connected to a gRPC server", "a call to a gRPC server failed", "lost the connection to a gRPC server", "cannot connect"} {
			if !strings.Contains(shown, want) {
				t.Errorf("the log lacks %q", want)
			}
		}
		if strings.Contains(shown, "hook") {
			t.Errorf("the log or the status mentions hooks:\n%s", shown)
		}
	})
}
