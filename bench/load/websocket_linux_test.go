package load_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/mqedge/mqedge/bench/load"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testwait"
)

func TestMessagesOfAnySizeReturnOverWebSocket(t *testing.T) {
	s := listen(t)
	clients, _, err := load.Connect(t.Context(), load.Options{Addr: s.Addrs()[0], Conns: 5, FirstPublish: 200, WebSocket: true})
	must.Succeed(t, err)
	defer clients.Close()
	if pinged := clients.Ping(); pinged.OK != 5 {
		t.Errorf("%+v, want 5 answers", pinged)
	}
	opts := steady
	opts.MaxPayload = 3000 // Such a message needs several reads.
	if r := must.Value(clients.Run(opts))(t); r.Due == 0 || r.Received != r.Due {
		t.Errorf("%+v, want all messages back", r)
	}
}

func TestBulkTransfersWorkOverWebSocket(t *testing.T) {
	s := listen(t)
	clients, _, err := load.Connect(t.Context(), load.Options{Addr: s.Addrs()[0], Conns: 2, WebSocket: true})
	must.Succeed(t, err)
	defer clients.Close()
	for _, down := range []bool{false, true} { // A packet to the sink needs several frames.
		if got := clients.Bulk(load.BulkOptions{Down: down, Packets: 2}); got.OK != 2 {
			t.Errorf("down %v: %+v, want 2 streams", down, got)
		}
	}
}

func TestAWebSocketThatClosesIsNotMalformed(t *testing.T) {
	s := listen(t)
	opts := load.SetupOptions{Addr: s.Addrs()[0], Conns: 5, WebSocket: true, Workers: 2}
	result := must.Value(new(load.Setups).Run(t.Context(), opts))(t)
	testwait.Until(t, "the sink has no connections", func() bool { return s.Stats().Open == 0 })
	if seen := s.Stats(); result.OK != 5 || seen.Connections != 5 || seen.Malformed != 0 {
		t.Errorf("%+v, and the sink saw %+v", result, seen)
	}
}

func TestARefusedWebSocketIsReportedWithItsStatus(t *testing.T) {
	site := httptest.NewServer(http.NotFoundHandler())
	defer site.Close()
	opts := load.Options{Addr: site.Listener.Addr().String(), Conns: 2, WebSocket: true}
	_, connected, err := load.Connect(t.Context(), opts)
	must.Succeed(t, err)
	setups := must.Value(new(load.Setups).Run(t.Context(), load.SetupOptions{Options: opts, Workers: 1}))(t)
	for _, outcome := range []load.Outcome{connected, setups.Outcome} {
		if outcome.Failed["websocket: bad handshake: 404 Not Found"] != 2 {
			t.Errorf("%+v, want 2 refusals", outcome)
		}
	}
}
