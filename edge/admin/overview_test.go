package admin

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/exhook"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy"
)

// revealing names the user alice in every text of the status that can quote a client. It always returns the same snapshots.
type revealing struct {
	process
	s Status
}

func (r *revealing) Listeners() []Listener          { return r.s.Listeners }
func (r *revealing) Upstreams() []Upstream          { return r.s.Upstreams }
func (r *revealing) Problems() []Problem            { return r.s.Attention }
func (r *revealing) FailedReload() *FailedReload    { return r.s.FailedReload }
func (r *revealing) LatestUpgrade() *upgrade.Report { return r.s.Upgrade }

func newRevealing() acts {
	const call, route = "refused: Internal, no row for alice (3 of 3 within 10s)", "username alice; share"
	l := Listener{
		Name: "mqtt", Shares: &maintenance.Shares{ByHand: []maintenance.ByHand{{Route: route}}},
		LastRefusal: "identity_mismatch: the user name is alice",
		Routes:      []proxy.RouteStats{{Name: "share"}, {Name: route, Redirect: "https://example.com/alice"}, {}},
	}
	e := Endpoint{Provider: &exhook.ProviderStatus{LastError: "OnClientAuthenticate: Unknown, alice"}}
	e.Reason, e.Cause = call, call
	s := Status{
		Listeners: []Listener{l}, Upstreams: []Upstream{{Endpoints: []Endpoint{e}}},
		FailedReload: &FailedReload{Problems: []string{"alice"}}, Upgrade: &upgrade.Report{Error: "alice"},
		Attention: []Problem{problem.New(problem.EndpointDown, "endpoint a", "a is down: "+call).WithCause("a", call)},
	}
	for _, kind := range []problem.Kind{
		problem.LoginsFailing, problem.LoginsRefused, problem.EndpointLoginsFailing, problem.ReloadFailed, problem.UpgradeFailed,
		problem.FileUnusable, problem.InternalError,
	} {
		s.Attention = append(s.Attention, problem.New(kind, "listener mqtt", "alice").WithRemedy("ask alice").WithCause("mqtt", "alice"))
	}
	return &revealing{s: s}
}

func TestTheOverviewNamesNoClient(t *testing.T) {
	p := newRevealing()
	_, restricted := serveOptions(t, p, Options{IsOwner: anotherUser, TokenFile: writeToken(t, "s3cret")})
	for pattern := range strings.FieldsSeq(overviewRoutes) {
		if got := ask(t, http.MethodGet, restricted, pathFor(pattern)); strings.Contains(got.body, "alice") {
			t.Errorf("%s names a client: %s", pattern, got.body)
		}
	}
	s := must.Value(NewClient(restricted).Status(t.Context()))(t)
	l := s.Listeners[0]
	got := fmt.Sprintf("%s|%s|%s|%s|%d", l.LastRefusal, l.Routes[0].Name, l.Routes[1].Name, l.Shares.ByHand[0].Route, len(s.Attention))
	if want := "identity_mismatch: " + hidden + "|share|route 2|route 2|8"; got != want {
		t.Errorf("overview = %q, want %q", got, want)
	}

	_, fresh := serveOptions(t, newRevealing(), Options{IsOwner: owner})
	afterwards := ask(t, http.MethodGet, restricted, "/api/v1/status", "Authorization: Bearer s3cret").body
	if want := ask(t, http.MethodGet, fresh, "/api/v1/status").body; strings.Count(afterwards, "alice") != strings.Count(want, "alice") {
		t.Errorf("status with the token = %s, want %s", afterwards, want)
	}
}

func TestTheMessageOfACallIsHiddenWithEveryCode(t *testing.T) {
	for code := codes.Canceled; code <= codes.Unauthenticated+1; code++ {
		prefix := "OnClientAuthorize: " + code.String()
		if got, want := hideCallMessage(prefix+", alice"), prefix+"; "+hidden; got != want {
			t.Errorf("text = %q, want %q", got, want)
		}
	}
}
