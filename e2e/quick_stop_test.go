package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

func TestTheOnlyEdgeClosesItsClientsQuickly(t *testing.T) {
	t.Parallel()
	e := start(t, draining(t, "{}", endpoints(startFake(t, acknowledge).address())))
	devices := crowd(t, e, 20)
	e.signal(syscall.SIGTERM)
	e.awaitLog("msg=draining", "over=2ms")
	for _, d := range devices {
		awaitClosed(t, d)
	}
	if code := e.exit(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestAQuickStopWaitsForAQoS2ExchangeButNotForEver(t *testing.T) {
	t.Parallel()
	e := start(t, draining(t, "{deadline: 1h}", endpoints(startFake(t, acknowledge).address())))
	d := mustConnect(t, e.addr("mqtt"), nil, "publisher")
	_, err := d.Write([]byte{0x34, 5, 0, 1, 'q', 0, 7}) // The broker never acknowledges this PUBLISH.
	must.Succeed(t, err)
	must.Succeed(t, d.ping())
	stopped := time.Now()
	e.signal(syscall.SIGTERM)
	awaitClosed(t, d)
	if waited := time.Since(stopped); waited < 4*time.Second {
		t.Errorf("the exchange was cut after %v", waited)
	}
	e.exit()
}

func TestAQuickStopLetsAResponseWithoutALengthFinish(t *testing.T) {
	t.Parallel()
	application := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		select {
		case <-time.After(7 * time.Second): // It takes longer than the minimum that every such response gets.
			io.WriteString(w, "firmware")
		case <-r.Context().Done():
		}
	}))
	defer application.Close()
	e := start(t, fmt.Sprintf(`
drain: {}
listeners:
  web: {bind: "127.0.0.1:0", protocol: http, upstream: application}
upstreams:
  application: {endpoints: %s}
`, endpoints(application.Listener.Addr().String())))
	response, err := application.Client().Get("http://" + e.addr("web"))
	must.Succeed(t, err)
	defer response.Body.Close()
	e.signal(syscall.SIGTERM)
	if body, err := io.ReadAll(response.Body); string(body) != "firmware" || err != nil {
		t.Errorf("got %q, %v", body, err)
	}
	e.exit()
}
