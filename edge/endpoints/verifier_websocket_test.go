package endpoints

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/mqedge/mqedge/proxy"
)

func TestABrokerThatAnswersOnlyWebSocketsPassesItsProbe(t *testing.T) {
	broker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		upgrader := websocket.Upgrader{Error: func(http.ResponseWriter, *http.Request, int, error) { panic(http.ErrAbortHandler) }}
		if c, err := upgrader.Upgrade(w, r, nil); err == nil {
			c.Close()
		}
	}))
	defer broker.Close()
	settings := VerifierSettings{Protocol: proxy.MQTTOverWebSocket, Mismatches: NewMismatches("test", slog.New(slog.DiscardHandler))}
	if err := settings.prober().Probe(t.Context(), broker.Listener.Addr().String()); err != nil {
		t.Error(err)
	}
}
