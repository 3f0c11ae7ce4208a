package admintest

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/edge/admin"
)

// Addresses for [Scene.Serve]. What a server allows depends on them.
const (
	Loopback = "127.0.0.1:0"
	Anywhere = "0.0.0.0:0"
)

// AnotherUser is a [Scene].IsOwner for a caller who is neither root nor mqedge's user.
func AnotherUser(net.Conn) (bool, error) { return false, nil }

const host = "edge-1"

// Serve runs a real admin server for the scene until the test ends, and returns its address on loopback.
func (s *Scene) Serve(t *testing.T, bind, tokenFile string) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", bind)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.start(t, l, time.Now().Add(-75*time.Hour), tokenFile))
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return net.JoinHostPort("127.0.0.1", port)
}

// Run serves the scene on l until stop is called. Clients tell processes apart by when they started.
func (s *Scene) Run(t *testing.T, l net.Listener, started time.Time) (stop func()) {
	return s.start(t, l, started, "")
}

func (s *Scene) start(t *testing.T, l net.Listener, started time.Time, tokenFile string) (stop func()) {
	isOwner := s.IsOwner
	if isOwner == nil {
		isOwner = func(net.Conn) (bool, error) { return true, nil }
	}
	server := admin.New(admin.Options{
		Source: s.Source(), Control: control{Scene: s}, Gatherer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
		Version: admin.Version{Version: "1.2.3", Started: started}, Host: host, TokenFile: tokenFile, ProtectReads: s.ProtectReads,
		ReadTokenFile: s.ReadTokenFile, IsOwner: isOwner,
	})
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(ctx, l) }()
	return func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("Serve: %v", err)
		}
	}
}
