package proxy

import (
	"net"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/testmqtt"
	"github.com/mqedge/mqedge/internal/test/testwait"
	"github.com/mqedge/mqedge/proxy/reason"
)

// park opens n connections that are served and do nothing.
func park(t *testing.T, r *rig, n int) []*net.TCPConn {
	t.Helper()
	out := make([]*net.TCPConn, n)
	for i := range out {
		out[i] = r.dial(t)
		send(t, out[i], []byte("x"))
		receive(t, out[i], 1)
	}
	return out
}

func TestADrainEndsConnectionsInEveryStage(t *testing.T) {
	t.Parallel()
	for _, closedBefore := range []bool{false, true} {
		e := newEndpoint(t, echo)
		s := trusting(MQTT)
		s.TLS = serverTLS(t)
		r := newRig(t, s, e.addr)
		header := headerOf(t, 1)
		inHeader, inHandshake, inConnect := r.dial(t), r.dial(t), r.dial(t)
		send(t, inHeader, header[:10])
		send(t, inHandshake, header)
		client := tlsClient(t, &withPrefix{inConnect, header}, clientTLS(t))
		send(t, client, testmqtt.Connect("half", 0)[:5])
		testwait.Until(t, "three connections", func() bool { return r.Stats().Active == 3 })

		if closedBefore {
			r.closeEach(reason.Shutdown, time.Hour)
		}
		FinishDrain([]*Listener{r.Listener})
		receiveEnd(t, inHeader)
		receiveEnd(t, inHandshake)
		receiveEnd(t, client)
		for _, l := range r.lines(t, 3) {
			if l.Reason != reason.Shutdown || l.Status != 503 {
				t.Errorf("access log: %+v", l)
			}
		}
		e.wantNoDials(t)
	}
}

func TestCloseAllEndsAllAtOnce(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t, echo)
	r := newRig(t, settings(TCP), e.addr)
	conns := park(t, r, 20)
	CloseAll([]*Listener{r.Listener}, reason.Shutdown)
	CloseAll([]*Listener{r.Listener}, "another") // the first reason counts
	for _, c := range conns {
		receiveEnd(t, c)
	}
	r.Wait()
	if s := r.Stats(); s.Closed[reason.Shutdown] != 20 {
		t.Errorf("closed %v", s.Closed)
	}
}
