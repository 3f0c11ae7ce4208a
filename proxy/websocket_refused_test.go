package proxy

import (
	"net"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/refused"
)

func TestAWebSocketClientWithoutARouteIsListedWithItsPathButNotItsQuery(t *testing.T) {
	t.Parallel()
	s := settings(MQTTOverWebSocket)
	s.Routes = routesTo(s, false)
	s.Routes.Choices[0].Upstream = ""
	r := newRig(t, s)
	dialer := websocket.Dialer{Subprotocols: []string{"mqtt"}, NetDial: func(_, _ string) (net.Conn, error) { return r.dial(t), nil }}
	client, _, err := dialer.Dial("ws://broker.test/app/socket?token=secret", nil)
	must.Succeed(t, err)
	must.Succeed(t, client.WriteMessage(websocket.BinaryMessage, connects("browser")["5"]))
	r.wantRefused(t, "no_route", 403)
	if got := r.refusedHistory.Find(refused.Filter{}); len(got) != 1 || !strings.HasSuffix(got[0].Error, `path is "/app/socket"`) {
		t.Errorf("refused clients = %+v, want one with its path", got)
	}
}
