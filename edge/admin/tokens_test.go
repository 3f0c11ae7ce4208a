package admin

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testlog"
)

// readableRoutes are those that the read token can GET. Add a route only if it changes nothing and shows no secret.
const readableRoutes = `/metrics /api/v1/{$} /api/v1/access /api/v1/announcements /api/v1/blocked /api/v1/certificates /api/v1/config
	/api/v1/connections /api/v1/connections/groups /api/v1/connections/history /api/v1/drains /api/v1/drains/{command} /api/v1/events /api/v1/history
	/api/v1/history/day /api/v1/kick/preview /api/v1/listeners /api/v1/members /api/v1/problems /api/v1/reconnects /api/v1/refused
	/api/v1/refused/groups /api/v1/status /api/v1/upstreams /api/v1/version /api/v1/connections/all-edges
	/api/v1/hosts/{host}/fitness /api/v1/nodes/{node}/fitness /api/v1/endpoints/{endpoint}/fitness
	/api/v1/upstreams/{upstream}/endpoints/{endpoint}/fitness
	/api/v1/hosts/{host}/drain/preview /api/v1/hosts/{host}/drain/forecast
	/api/v1/nodes/{node}/drain/preview /api/v1/nodes/{node}/drain/forecast
	/api/v1/endpoints/{endpoint}/drain/preview /api/v1/endpoints/{endpoint}/drain/forecast
	/api/v1/upstreams/{upstream}/endpoints/{endpoint}/drain/preview /api/v1/upstreams/{upstream}/endpoints/{endpoint}/drain/forecast`

// serveWithTokens protects reads with the admin token s3cret and the read token look.
func serveWithTokens(t *testing.T) (s *Server, addr string, log *testlog.Buffer) {
	dir, p, log := t.TempDir(), &process{}, new(testlog.Buffer)
	s = New(Options{
		Source: p, Control: p, Gatherer: prometheus.NewRegistry(), Logger: slog.New(slog.NewTextHandler(log, nil)),
		ProtectReads: true, TokenFile: filepath.Join(dir, "admin"), ReadTokenFile: filepath.Join(dir, "read"),
	})
	must.Succeed(t, os.WriteFile(s.o.TokenFile, []byte("s3cret\n"), 0o600))
	must.Succeed(t, os.WriteFile(s.o.ReadTokenFile, []byte("look\n"), 0o600))
	server := httptest.NewServer(s.handler(true))
	t.Cleanup(server.Close)
	return s, server.Listener.Addr().String(), log
}

// wantedRefusals returns the status with which a route refuses each token, or 0.
func wantedRefusals(method, pattern string) map[string]int {
	reads := method == http.MethodGet || method == http.MethodHead
	switch {
	case reads && slices.Contains([]string{"/livez", "/readyz", "/{$}", "/ui/{file}"}, pattern):
		return map[string]int{"": 0, "wrong": 0, "look": 0, "s3cret": 0}
	case reads && slices.Contains(strings.Fields(readableRoutes), pattern):
		return map[string]int{"": 401, "wrong": 401, "look": 0, "s3cret": 0}
	case pattern == profilePath+"profile" || pattern == profilePath+"trace": // These would take seconds if they were allowed.
		return map[string]int{"": 401, "wrong": 401, "look": 403}
	}
	return map[string]int{"": 401, "wrong": 401, "look": 403, "s3cret": 0}
}

func TestEveryRouteWithEveryToken(t *testing.T) {
	s, addr, _ := serveWithTokens(t)
	wildcard := regexp.MustCompile(`\{.+?\}`)
	for pattern, handlers := range s.routes(nil) {
		path := wildcard.ReplaceAllString(strings.TrimSuffix(pattern, "{$}"), "x")
		if get, ok := handlers[http.MethodGet]; ok {
			handlers[http.MethodHead] = get
		}
		for method := range handlers {
			for token, want := range wantedRefusals(method, pattern) {
				got := ask(t, method, addr, path, "Authorization: Bearer "+token)
				refusal := 0
				if slices.Contains([]int{401, 403, 500}, got.status) {
					refusal = got.status
				}
				if refusal != want {
					t.Errorf("%s %s with the token %q: got %d, want the refusal %d: %.200s", method, pattern, token, got.status, want, got.body)
				}
			}
		}
	}
}

func TestTokenFilesChangeIndependently(t *testing.T) {
	s, addr, log := serveWithTokens(t)
	for _, test := range []struct {
		name, adminFile, readFile, sent string
		read, change                    int
	}{
		{"a new read token", "s3cret", "\uFEFFnew\r\n", "new", 200, 403},
		{"the previous read token", "s3cret", "new", "look", 401, 401},
		{"one token in both files", "look", "look", "look", 200, 403},
		{"the admin token without a read token", "s3cret", "", "s3cret", 200, 200},
		{"the read token without an admin token", "", "look", "look", 200, 403},
		{"nothing matches an empty file", "s3cret", "\n", "", 401, 401},
		{"a lost read token", "s3cret", "", "look", 401, 401},
	} {
		must.Succeed(t, os.WriteFile(s.o.TokenFile, []byte(test.adminFile), 0o600))
		must.Succeed(t, os.WriteFile(s.o.ReadTokenFile, []byte(test.readFile), 0o600))
		header := "Authorization: Bearer " + test.sent
		read, change := ask(t, "GET", addr, "/metrics", header), ask(t, "POST", addr, "/api/v1/reload", header)
		if read.status != test.read || change.status != test.change {
			t.Errorf("%s: got %d and %d, want %d and %d", test.name, read.status, change.status, test.read, test.change)
		}
	}
	if !strings.Contains(log.String(), s.o.ReadTokenFile+" is empty") {
		t.Errorf("the log does not name the empty file:\n%s", log)
	}
}
