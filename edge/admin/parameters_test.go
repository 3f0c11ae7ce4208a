package admin

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/mqedge/mqedge/internal/test/must"
)

// serveCountingChanges serves a process whose changes are counted instead of carried out.
func serveCountingChanges(t *testing.T) (s *Server, addr string, changes *atomic.Int32) {
	changes = new(atomic.Int32)
	count := func(http.HandlerFunc) http.HandlerFunc {
		return func(http.ResponseWriter, *http.Request) { changes.Add(1) }
	}
	s, addr = serveOptions(t, &process{}, Options{IsOwner: owner, WrapCommand: count})
	return s, addr, changes
}

func TestNoChangeIgnoresAParameter(t *testing.T) {
	s, addr, changes := serveCountingChanges(t)
	queries := []string{"dry_run=true", "dry_run", "Keep=true", "local=", "local=true&local=false", "over=1s;keep=true", "%zz"}
	for pattern, operations := range s.routes(nil) {
		delete(operations, http.MethodGet)
		for method := range operations {
			for _, query := range queries {
				if got := ask(t, method, addr, pathFor(pattern)+"?"+query); got.status != http.StatusBadRequest || changes.Load() > 0 {
					t.Fatalf("%s %s?%s: status %d after %d changes, want 400 and none", method, pattern, query, got.status, changes.Load())
				}
			}
		}
	}
}

func TestTheParametersOfTheCommandsAndTheDashboardAreAccepted(t *testing.T) {
	_, addr, _ := serveCountingChanges(t)
	for _, request := range []string{
		"POST nodes/n/drain?local=false&over=", "POST hosts/h/drain?local=true&over=1s&force=true", "POST endpoints/e/drain?keep=true",
		"POST nodes/n/enable?local=false", "POST upstreams/u/rebalance?local=false&over=", "POST upstreams/u/rebalance?over=1s&force=true",
		"POST upstreams/u/rebalance/cancel?local=true", "POST listeners/l/move/force?local=true",
		"POST listeners/l/routes/u?share=5%25&local=true", "DELETE connections?client_id=%ff", "POST blocked?client_id=a&for=1h&local=false",
		"DELETE blocked?address=10.0.0.0%2F8", "DELETE kick?client_id_prefix=a", "POST kick?username=a&listener=l&for=1h&local=true",
	} {
		method, path, _ := strings.Cut(request, " ")
		if got := ask(t, method, addr, "/api/v1/"+path); got.status != http.StatusOK {
			t.Errorf("%s: status %d, want 200: %s", request, got.status, got.body)
		}
	}
}

func TestParametersInABodyAreRefused(t *testing.T) {
	_, addr, _ := serveCountingChanges(t)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, test := range []struct {
		path, body string
		status     int
	}{
		{"nodes/n/drain", "keep=true", 400}, {"nodes/n/drain", `{"dry_run": true}`, 400}, {"nodes/n/drain", "{}\n", 200},
		{"reload", `{"event": "changed"}`, 200},
	} {
		got := must.Value(client.Post("http://"+addr+"/api/v1/"+test.path, "text/plain", strings.NewReader(test.body)))(t)
		got.Body.Close()
		if got.StatusCode != test.status {
			t.Errorf("status = %d, want %+v", got.StatusCode, test)
		}
	}
}
