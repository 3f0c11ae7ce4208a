package e2e

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

func TestABalancersChecksSucceedWhileTheProgramIsReplaced(t *testing.T) {
	t.Parallel()
	l := startUpgradable(t, fmt.Sprintf(`
listeners:
  ws: {bind: 127.0.0.1:0, protocol: mqtt_ws, upstream: emqx, websocket: {health_path: /health}}
upstreams:
  emqx: {endpoints: %s}
`, endpoints(startWebSocketBroker(t))))
	l.awaitReadyz()
	url, stop, failed := "http://"+l.addr("ws")+"/health", make(chan struct{}), make(chan string, 1)
	go func() {
		defer close(failed)
		next := time.NewTicker(2 * time.Millisecond)
		defer next.Stop()
		for {
			got, err := http.Get(url)
			if err != nil {
				failed <- err.Error()
				return
			}
			got.Body.Close()
			if got.StatusCode != 200 {
				failed <- got.Status
				return
			}
			select {
			case <-stop:
				return
			case <-next.C:
			}
		}
	}()
	l.upgrade()
	l.awaitReady()
	close(stop)
	if why, any := <-failed; any {
		t.Errorf("a check failed: %s", why)
	}
}
