package admin

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
)

// guard decides which requests may do what.
type guard struct {
	loopback     bool // The server is bound to a loopback address.
	tokens       tokens
	protectReads bool
	origins      *http.CrossOriginProtection
}

// refusal is the response to a request that is not allowed.
type refusal struct {
	status int
	text   string
}

// tokenKey is in every refusal that a token would have prevented, in all versions. Responses have no code for that, so [ConcernsToken]
// searches for this text.
const tokenKey = "admin.token_file"

// tokenUnusable is the response if the token file cannot be read. It hides the reason, because the client is not authenticated.
const tokenUnusable = "mqedge cannot use its " + tokenKey + ": see its log for the reason"

// tokenFailure returns the response to a request whose token could not be checked because of err.
func tokenFailure(err error) refusal {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		return refusal{http.StatusServiceUnavailable, "mqedge has too many open files to check the token: try again, or raise its limit of open files"}
	}
	return refusal{http.StatusInternalServerError, tokenUnusable}
}

// ConcernsToken reports whether an error that a server has sent is about the token or its file.
func ConcernsToken(err error) bool { return strings.Contains(err.Error(), tokenKey) }

// tokenHeader is how a refusal describes the header that a request lacks.
const tokenHeader = "Authorization: Bearer TOKEN"

// AsksForToken reports whether an error that a server has sent only says that the request lacks the token.
func AsksForToken(err error) bool { return strings.Contains(err.Error(), tokenHeader) }

// allChangesRefused begins the refusal of a server that accepts changes from nobody.
const allChangesRefused = "changes are refused because the admin address is not a loopback address and has no token"

// RefusesAllChanges reports whether an error that a server has sent says that it accepts no change, whatever the request contains.
func RefusesAllChanges(err error) bool { return strings.Contains(err.Error(), allChangesRefused) }

func newGuard(loopback bool, o Options) *guard {
	t := tokens{adminFile: o.TokenFile, readFile: o.ReadTokenFile, log: o.Logger}
	return &guard{loopback: loopback, tokens: t, protectReads: o.ProtectReads, origins: http.NewCrossOriginProtection()}
}

// changePolicy returns who may make changes, as in [Access].Changes.
func (g *guard) changePolicy() string {
	switch {
	case g.tokens.adminFile != "":
		return "token"
	case g.loopback:
		return "open"
	}
	return "refused"
}

// authorizeChange checks a request that changes something. A token is enough, because browsers do not send it by themselves. Without a
// token file, all clients on loopback are trusted, except web pages that have another origin or whose name was made to resolve to this
// host (DNS rebinding).
func (g *guard) authorizeChange(r *http.Request) (*refusal, error) {
	if g.tokens.adminFile != "" {
		return g.tokens.require(r, adminToken, "changes need")
	}
	if !g.loopback {
		return &refusal{http.StatusForbidden, allChangesRefused + ": set " + tokenKey + ", or bind admin to 127.0.0.1"}, nil
	}
	if err := g.origins.Check(r); err != nil {
		return &refusal{http.StatusForbidden, "changes are refused from web pages of another origin"}, nil
	}
	if !isIPOrLocalhost(r.Host) {
		return &refusal{http.StatusForbidden, fmt.Sprintf("changes are refused for the host name %.80q: use an IP address or localhost", r.Host)}, nil
	}
	return nil, nil
}

// authorizeRead checks a request that changes nothing.
func (g *guard) authorizeRead(r *http.Request) (*refusal, error) {
	if denied := g.checkHostHeader(r); denied != nil {
		return denied, nil
	}
	switch {
	case !g.protectReads || alwaysOpen(r.Pattern):
		return nil, nil
	case strings.HasPrefix(r.Pattern, profilePath): // A profile slows the process down, and shows its internals.
		return g.tokens.require(r, adminToken, "profiles need")
	}
	return g.tokens.require(r, readToken, "admin.protect_reads is set, so reading needs")
}

// alwaysOpen reports whether a route never needs the token: the probes, and the dashboard's files, which contain no data.
func alwaysOpen(pattern string) bool {
	return slices.Contains([]string{"/livez", "/readyz", "/{$}", "/ui/{file}"}, pattern)
}

// checkHostHeader protects reads of the API on loopback from DNS rebinding: a web page whose name was made to resolve to this host has the
// same origin to a browser. Paths outside /api/, such as /metrics and the probes, accept any host name.
func (g *guard) checkHostHeader(r *http.Request) *refusal {
	if !g.loopback || !strings.HasPrefix(r.URL.Path, "/api/") || isIPOrLocalhost(r.Host) {
		return nil
	}
	return &refusal{http.StatusForbidden, fmt.Sprintf("requests for the host name %.80q are refused on loopback, to prevent DNS rebinding: "+
		"use an IP address or localhost, and let a reverse proxy send one of them in the Host header", r.Host)}
}

// authorizeProfile restricts pprof to loopback, because profiles reveal memory and cost CPU.
func (g *guard) authorizeProfile(r *http.Request) *refusal {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if !g.loopback || err != nil || !peer.Addr().Unmap().IsLoopback() || !isIPOrLocalhost(r.Host) {
		return &refusal{http.StatusForbidden, "profiles are served on loopback only: bind admin to 127.0.0.1 and send the request from this host"}
	}
	// A page of another origin cannot read a profile, but it could start one. origins.Check allows every GET, so pretend a POST.
	asPost := *r
	asPost.Method = http.MethodPost
	if g.origins.Check(&asPost) != nil {
		return &refusal{http.StatusForbidden, "profiles are refused to web pages of another origin: enter the URL in the browser, or use go tool pprof"}
	}
	return nil
}

// isIPOrLocalhost reports whether a Host header is one that DNS rebinding cannot produce.
func isIPOrLocalhost(hostport string) bool {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = strings.Trim(hostport, "[]")
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}
