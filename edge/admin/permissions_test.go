package admin

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/mqedge/mqedge/internal/test/must"
)

// overviewRoutes are those that everybody can GET by default. Add a route only if it neither names a client nor quotes the configuration.
const overviewRoutes = `/{$} /ui/{file} /livez /readyz /metrics /api/v1/{$} /api/v1/access /api/v1/announcements /api/v1/certificates
	/api/v1/drains /api/v1/history /api/v1/history/day /api/v1/listeners /api/v1/members /api/v1/problems /api/v1/status /api/v1/upstreams
	/api/v1/version`

func owner(net.Conn) (bool, error)       { return true, nil }
func anotherUser(net.Conn) (bool, error) { return false, nil }
func unknownUser(net.Conn) (bool, error) { return false, errors.ErrUnsupported }

// serveOptions serves p on loopback.
func serveOptions(t *testing.T, p acts, o Options) (s *Server, addr string) {
	o.Source, o.Control, o.Gatherer, o.Logger = p, p, prometheus.NewRegistry(), slog.New(slog.DiscardHandler)
	s = New(o)
	server := httptest.NewUnstartedServer(s.handler(true))
	server.Config.ConnContext = s.withCaller
	server.Start()
	t.Cleanup(server.Close)
	return s, server.Listener.Addr().String()
}

func writeToken(t *testing.T, token string) (file string) {
	file = filepath.Join(t.TempDir(), "token")
	must.Succeed(t, os.WriteFile(file, []byte(token), 0o600))
	return file
}

// pathFor returns a path that a route's pattern matches.
func pathFor(pattern string) string {
	return regexp.MustCompile(`\{.+?\}`).ReplaceAllString(strings.TrimSuffix(pattern, "{$}"), "x")
}

// classOf states what a route is, independently of the route table.
func classOf(method, pattern string) string {
	switch {
	case method != http.MethodGet:
		return "change"
	case slices.Contains([]string{"/{$}", "/ui/{file}", "/livez", "/readyz"}, pattern):
		return "probe"
	case slices.Contains(strings.Fields(overviewRoutes), pattern):
		return "overview"
	case strings.HasPrefix(pattern, profilePath):
		return "profile"
	}
	return "details"
}

func TestEveryRouteWithEveryCaller(t *testing.T) {
	admin, read := writeToken(t, "s3cret"), writeToken(t, "look")
	withReadToken := Options{IsOwner: anotherUser, TokenFile: admin, ReadTokenFile: read}
	const everything = "probe overview details profile change"
	for name, test := range map[string]struct {
		o              Options
		token, allowed string
	}{
		"an owner":                    {Options{IsOwner: owner}, "", everything},
		"another user":                {Options{IsOwner: anotherUser}, "", "probe overview"},
		"an invented token":           {Options{IsOwner: anotherUser}, "s3cret", "probe overview"},
		"an unknown user":             {Options{IsOwner: unknownUser}, "", "probe overview"},
		"an owner without the token":  {Options{IsOwner: owner, TokenFile: admin}, "", "probe overview details profile"},
		"an owner with an old token":  {Options{IsOwner: owner, TokenFile: admin}, "old", "probe overview details profile"},
		"a user without the token":    {Options{IsOwner: anotherUser, TokenFile: admin}, "", "probe overview"},
		"a user with a wrong token":   {Options{IsOwner: anotherUser, TokenFile: admin}, "look", "probe overview"},
		"a user with the read token":  {withReadToken, "look", "probe overview details"},
		"a user with the token":       {Options{IsOwner: anotherUser, TokenFile: admin}, "s3cret", everything},
		"an unknown user's token":     {Options{IsOwner: unknownUser, TokenFile: admin}, "s3cret", everything},
		"an owner with protect_reads": {Options{IsOwner: owner, TokenFile: admin, ProtectReads: true}, "", "probe"},
	} {
		s, addr := serveOptions(t, &process{}, test.o)
		for pattern, operations := range s.routes(nil) {
			for method := range operations {
				want := strings.Contains(test.allowed, classOf(method, pattern))
				if takesSeconds := pattern == profilePath+"profile" || pattern == profilePath+"trace"; want && takesSeconds {
					continue
				}
				got := ask(t, method, addr, pathFor(pattern), "Authorization: Bearer "+test.token)
				allowed := !slices.Contains([]int{401, 403, 500}, got.status)
				if allowed != want {
					t.Errorf("%s: %s %s: status %d, want allowed = %v", name, method, pattern, got.status, want)
				}
				if !allowed && !strings.Contains(got.body, tokenKey) {
					t.Errorf("%s: %s %s: the refusal does not name the token: %s", name, method, pattern, got.body)
				}
			}
		}
	}
}

func TestARefusalSuggestsSudoOnlyWhereItHelps(t *testing.T) {
	for _, tokenFile := range []string{"", writeToken(t, "s3cret")} {
		for want, isOwner := range map[bool]func(net.Conn) (bool, error){true: anotherUser, false: unknownUser} {
			_, addr := serveOptions(t, &process{}, Options{IsOwner: isOwner, TokenFile: tokenFile})
			_, err := NewClient(addr).Blocked(t.Context())
			if !errors.Is(err, ErrForbidden) || strings.Contains(err.Error(), "sudo") != want {
				t.Errorf("error = %v, want a refusal, with sudo = %v", err, want)
			}
		}
	}
}

func TestTheKernelIsAskedOncePerConnectionUnlessFilesRanOut(t *testing.T) {
	var asked atomic.Int32
	_, addr := serveOptions(t, &process{}, Options{IsOwner: func(net.Conn) (bool, error) {
		if asked.Add(1) == 1 {
			return false, syscall.EMFILE
		}
		return true, nil
	}})
	client := http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}}
	defer client.CloseIdleConnections()
	for _, step := range []struct {
		path          string
		status, asked int
	}{{"/metrics", 200, 0}, {"/readyz", 200, 0}, {"/api/v1/blocked", 503, 1}, {"/api/v1/blocked", 200, 2}, {"/api/v1/status", 200, 2}} {
		got := must.Value(client.Head("http://" + addr + step.path))(t)
		got.Body.Close()
		if got.StatusCode != step.status || int(asked.Load()) != step.asked {
			t.Errorf("status %d after %d lookups, want %+v", got.StatusCode, asked.Load(), step)
		}
	}
}
