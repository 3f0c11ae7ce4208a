package admin

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/internal/problem"
	"github.com/mqedge/mqedge/proxy"
)

// hidden replaces a text that the caller may not see.
const hidden = "details need sudo or the token"

// overview is a [Source] for callers who may not learn about clients. Its parts of the status omit the texts that can quote a client, a
// hook server's response about a client, or a file. It changes only copies, because snapshots are shared.
//
// The methods that list clients are unchanged, so it is only for routes with needsOverview.
type overview struct{ Source }

// sourceFor returns the source of the response to a request with needsOverview.
func (s *Server) sourceFor(g *guard, r *http.Request) Source {
	if g.showsDetails(r) {
		return s.o.Source
	}
	return overview{s.o.Source}
}

func (o overview) Listeners() []Listener {
	return editCopies(o.Source.Listeners(), func(l *Listener) {
		if reason, _, hasDetails := strings.Cut(l.LastRefusal, ": "); hasDetails {
			l.LastRefusal = reason + ": " + hidden
		}
		hideRoutes(l)
	})
}

// hideRoutes replaces the conditions of routes, such as "client_id gw-1", by their positions.
func hideRoutes(l *Listener) {
	routes := l.Routes
	rename := func(name string) string {
		if hasValues := strings.Contains(name, " "); !hasValues {
			return name
		}
		return fmt.Sprintf("route %d", 1+slices.IndexFunc(routes, func(r proxy.RouteStats) bool { return r.Name == name }))
	}
	l.Routes = editCopies(routes, func(r *proxy.RouteStats) {
		r.Name = rename(r.Name)
		if r.Redirect != "" {
			r.Redirect = "(" + hidden + ")"
		}
	})
	if l.Shares == nil {
		return
	}
	l.Shares = new(*l.Shares)
	l.Shares.ByHand = slices.Clone(l.Shares.ByHand)
	for i, share := range l.Shares.ByHand {
		l.Shares.ByHand[i].Route = rename(share.Route)
	}
}

func (o overview) Upstreams() []Upstream {
	return editCopies(o.Source.Upstreams(), func(u *Upstream) {
		u.Endpoints = editCopies(u.Endpoints, func(e *Endpoint) {
			e.Reason, e.Cause = hideCallMessage(e.Reason), hideCallMessage(e.Cause)
			if e.Provider != nil {
				e.Provider = new(*e.Provider)
				e.Provider.LastError = hideCallMessage(e.Provider.LastError)
			}
		})
	})
}

func (o overview) FailedReload() *FailedReload {
	failed := o.Source.FailedReload()
	if failed == nil {
		return nil
	}
	return &FailedReload{At: failed.At, Problems: []string{hidden}}
}

func (o overview) LatestUpgrade() *upgrade.Report {
	report := o.Source.LatestUpgrade()
	if report != nil && report.Error != "" { // It may list the mistakes in the configuration.
		report = new(*report)
		report.Error = hidden
	}
	return report
}

func (o overview) Problems() []Problem {
	return editCopies(o.Source.Problems(), func(p *Problem) {
		summary := summaryOf(p)
		if summary == "" {
			p.Message, p.Cause = hideCallMessage(p.Message), hideCallMessage(p.Cause)
			return
		}
		plain := problem.New(p.Kind, p.Subject, summary+"; "+hidden) // A specific remedy can quote a client too.
		plain.Since, plain.Node = p.Since, p.Node
		*p = plain
	})
}

// summaryOf returns the replacement for a message that can quote a client or a line of a file. It returns "" for other problems.
func summaryOf(p *Problem) string {
	switch p.Kind {
	case problem.LoginsFailing, problem.LoginsRefused, problem.EndpointLoginsFailing:
		return "most logins at " + p.Subject + " fail"
	case problem.ReloadFailed:
		return "the latest reload failed, and the previous configuration is in force"
	case problem.UpgradeFailed:
		return "the upgrade failed, and the previous version continues"
	case problem.FileUnusable:
		return "a changed file cannot be used, so its previous content stays in use (" + p.Subject + ")"
	case problem.InternalError:
		return "mqedge has run into a bug"
	default:
		return ""
	}
}

// callMessage matches the status of a failed gRPC call as package exhook writes it, and the rest of the text. The message after the code
// comes from a hook server, as in "OnClientAuthenticate: Internal, no row for alice".
var callMessage = regexp.MustCompile(`(?s)(: (?:Canceled|Unknown|InvalidArgument|DeadlineExceeded|NotFound|AlreadyExists|` +
	`PermissionDenied|ResourceExhausted|FailedPrecondition|Aborted|OutOfRange|Unimplemented|Internal|Unavailable|DataLoss|` +
	`Unauthenticated|Code\(\d+\))), .*`)

// hideCallMessage works on texts, because a failed call becomes the reason of its endpoint, which other texts then quote.
func hideCallMessage(text string) string { return callMessage.ReplaceAllString(text, "$1; "+hidden) }

// editCopies returns a copy of a list in which edit has changed each element.
func editCopies[T any](list []T, edit func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		edit(&list[i])
	}
	return list
}
