package probe_test

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/mqedge/mqedge/internal/test/testport"
	"github.com/mqedge/mqedge/proxy/dial"
	"github.com/mqedge/mqedge/proxy/probe"
)

// startGRPC runs a server, with the health service if there is one.
func startGRPC(t *testing.T, h *health.Server) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	if h != nil {
		grpc_health_v1.RegisterHealthServer(s, h)
	}
	served := make(chan struct{})
	go func() {
		defer close(served)
		s.Serve(l) // until Stop
	}()
	t.Cleanup(func() {
		s.Stop()
		<-served
	})
	return l.Addr().String()
}

func TestGRPCAsksTheHealthServiceWhereThereIsOne(t *testing.T) {
	h := health.NewServer()
	addr := startGRPC(t, h)
	if err := (probe.GRPC{}).Probe(t.Context(), addr); err != nil {
		t.Error(err)
	}
	h.SetServingStatus("", grpc_health_v1.HealthCheckResponse_NOT_SERVING)
	if err := (probe.GRPC{}).Probe(t.Context(), addr); err == nil || !strings.Contains(err.Error(), "NOT_SERVING") {
		t.Errorf("not serving: %v", err)
	}
	if err := (probe.GRPC{}).Probe(t.Context(), startGRPC(t, nil)); err != nil {
		t.Errorf("without the service: %v", err)
	}
}

func TestGRPCNamesWhatKeepsItFromAsking(t *testing.T) {
	addr := testport.Reserve(t)
	if err := (probe.GRPC{}).Probe(t.Context(), addr); err == nil || !strings.Contains(err.Error(), "refused") {
		t.Errorf("nobody listens: %v", err)
	}
}

func TestWithAnyStatusAGRPCServerIsAliveUnlessItSaysThatItIsNot(t *testing.T) {
	for says, alive := range map[grpc_health_v1.HealthCheckResponse_ServingStatus]bool{
		grpc_health_v1.HealthCheckResponse_SERVING: true, grpc_health_v1.HealthCheckResponse_UNKNOWN: true, grpc_health_v1.HealthCheckResponse_NOT_SERVING: false,
	} {
		h := health.NewServer()
		h.SetServingStatus("", says)
		if err := (probe.GRPC{AnyStatus: true}).Probe(t.Context(), startGRPC(t, h)); (err == nil) != alive {
			t.Errorf("%v: %v", says, err)
		}
	}
	denies := grpc.NewServer(grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
		return grpcstatus.Error(codes.Unauthenticated, "who are you")
	}))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan struct{})
	go func() { defer close(served); denies.Serve(l) }()
	defer func() { denies.Stop(); <-served }()
	mustBeAlive(t, probe.GRPC{AnyStatus: true}.Probe(within(t, patience), l.Addr().String()))
	mustFail(t, probe.GRPC{}.Probe(within(t, patience), l.Addr().String()), "who are you")
}

func TestGRPCSendsTheAuthorityOfCallsAndNeedsNoALPN(t *testing.T) {
	server, client := certificate(t) // the server has no protocols for ALPN
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	authorities := make(chan string, 1)
	s := grpc.NewServer(grpc.UnaryInterceptor(func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
		authorities <- metadata.ValueFromIncomingContext(ctx, ":authority")[0]
		return h(ctx, request)
	}))
	grpc_health_v1.RegisterHealthServer(s, health.NewServer())
	served := make(chan struct{})
	go func() { defer close(served); s.Serve(l) }()
	defer func() { s.Stop(); <-served }()
	addr := l.Addr().String()
	for authority, want := range map[string]string{"": addr, "hooks.example.com": "hooks.example.com"} {
		if err := (probe.GRPC{Dialer: dial.Dialer{TLS: client, Authority: authority}}).Probe(within(t, patience), addr); err != nil {
			t.Fatal(err)
		}
		if got := <-authorities; got != want {
			t.Errorf(":authority is %q, want %q", got, want)
		}
	}
}
