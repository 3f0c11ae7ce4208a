package web

import (
	"bufio"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/budget"
)

// get sends a request of HTTP/1.1 with exactly these lines in its header, and returns the status and the body of the response.
func (r *budgetRig) get(t *testing.T, path, header string) (int, string) {
	c, _ := r.connect(t, false)
	must.Value(io.WriteString(c, "GET "+path+" HTTP/1.1\r\nHost: app\r\n"+header+"\r\n\r\n"))(t)
	response := must.Value(http.ReadResponse(bufio.NewReader(c), nil))(t)
	defer response.Body.Close()
	return response.StatusCode, string(must.Value(io.ReadAll(response.Body))(t))
}

const h2cOffer = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk"

func TestOnlyAnUpgradeToWebSocketIsOfferedToTheEndpoint(t *testing.T) {
	const webSocket = "Connection: Upgrade\r\nUpgrade: websocket\r\n"
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 100})
	for offer, want := range map[string]string{
		h2cOffer: "",
		"connection: keep-alive, UPGRADE\r\nupgrade: H2C\r\nhttp2-settings: AAMAAABk": "",
		"Connection: Upgrade\r\nUpgrade: TLS/1.2, h2":                                 "",
		"Connection: Upgrade\r\nUpgrade: not-websocket":                               "",
		"Connection: Upgrade\r\nUpgrade: WebSocket":                                   webSocket,
		"Connection: Upgrade\r\nUpgrade: h2c, websocket":                              webSocket,
		h2cOffer + "\r\nUpgrade: websocket":                                           webSocket,
	} {
		status, header := r.get(t, "/header", offer)
		if got, _, _ := strings.Cut(header, "X-Forwarded-"); status != http.StatusOK || got != want {
			t.Errorf("%q: the status is %d and the endpoint got %q, want %q", offer, status, got, want)
		}
	}
}

func TestARequestThatOffersH2CIsAnsweredLikeAnyOther(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 100})
	r.server.Configure(Settings{HeaderTimeout: time.Minute, IdleTimeout: time.Minute, HealthPath: "/health", Ready: func() bool { return false }})
	r.action.Outgoing.AddSlash = "/app/"
	for path, want := range map[string]int{"/health": http.StatusServiceUnavailable, "/app": http.StatusMovedPermanently} {
		if status, _ := r.get(t, path, h2cOffer); status != want {
			t.Errorf("%s: the status is %d, want %d", path, status, want)
		}
	}
	if status, _ := r.get(t, "/health", h2cOffer+"\r\nUpgrade: websocket"); status != http.StatusServiceUnavailable {
		t.Errorf("a check that also offers WebSocket, without a handshake, got %d", status)
	}
}

func TestAResponseHasOnlyTheContentTypeThatTheEndpointSent(t *testing.T) {
	r := newBudgetRig(t, budget.Amount{Memory: 1 << 30, Files: 100})
	for _, http2 := range []bool{false, true} {
		for query, want := range map[string][]string{"": nil, "hints": nil, "type=text/csv": {"text/csv"}, "hints&type=text/csv": {"text/csv"}} {
			// After a complete upload the head leaves together with the body, which is when net/http guesses.
			response := must.Value(r.client(t, http2).Post("http://app/typed?"+query, "text/plain", strings.NewReader("x")))(t)
			response.Body.Close()
			if got := response.Header["Content-Type"]; !slices.Equal(got, want) {
				t.Errorf("%s, query %q: the Content-Type is %q, want %q", response.Proto, query, got, want)
			}
		}
	}
}
