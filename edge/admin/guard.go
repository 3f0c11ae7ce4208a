package admin

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// permission is what a request needs. [IsOwner] defines owners. With admin.protect_reads, everything but needsNothing takes a token.
type permission int

const (
	// needsControl is for changes. It takes the admin token, or without a token file an owner, on loopback. As the zero value, it is
	// the default.
	needsControl permission = iota
	// needsProfiles takes the admin token or an owner, on loopback.
	needsProfiles
	// needsDetails is for whatever may name a client or show the configuration. It takes either token, or an owner.
	needsDetails
	// needsOverview is for the metrics and the status without details. Everybody has it.
	needsOverview
	// needsNothing is for the probes, and for the dashboard's files, which contain no data.
	needsNothing
)

// guard decides which requests may do what.
type guard struct {
	loopback     bool // The server is bound to a loopback address.
	bindHost     string
	tokens       tokens
	protectReads bool
	origins      *http.CrossOriginProtection
}

func newGuard(loopback bool, o Options) *guard {
	t := tokens{adminFile: o.TokenFile, readFile: o.ReadTokenFile, log: o.Logger}
	return &guard{
		loopback: loopback, bindHost: o.BindHost, tokens: t, protectReads: o.ProtectReads, origins: http.NewCrossOriginProtection(),
	}
}

// authorize returns why a request lacks a permission, or nil. An error means that this could not be checked.
func (g *guard) authorize(r *http.Request, needed permission) (*refusal, error) {
	switch needed {
	case needsNothing:
		return nil, nil
	case needsOverview:
		return g.authorizeOverview(r)
	case needsDetails:
		return g.authorizeDetails(r)
	case needsProfiles:
		return g.authorizeProfile(r)
	default:
		return g.authorizeChange(r)
	}
}

func (g *guard) hasTokenFile() bool { return g.tokens.adminFile != "" }

// authorizeChange checks a request that changes something. A token is enough, because browsers do not send it by themselves. An owner's
// browser, however, also sends the requests of other web pages.
func (g *guard) authorizeChange(r *http.Request) (*refusal, error) {
	const whatNeeds = "changes need"
	if g.hasTokenFile() {
		return g.tokens.require(r, adminToken, whatNeeds)
	}
	// An address beyond loopback is meant for other hosts. Their requests can arrive through a forwarder that runs as root, as with the
	// published ports of a rootless container.
	if !g.loopback {
		return forbid("changes are refused because %s: %s, or bind admin to 127.0.0.1", beyondLoopback, setToken), nil
	}
	if g.origins.Check(r) != nil {
		return forbid("changes are refused from web pages of another origin: use the dashboard at this address, or %s", setToken), nil
	}
	return g.requireOwnerOrToken(r, adminToken, whatNeeds)
}

func (g *guard) authorizeOverview(r *http.Request) (*refusal, error) {
	if denied := g.checkHostHeader(r); denied != nil || !g.protectReads {
		return denied, nil
	}
	return g.tokens.require(r, readToken, "admin.protect_reads is set, so reading needs")
}

func (g *guard) authorizeDetails(r *http.Request) (*refusal, error) {
	if denied, err := g.authorizeOverview(r); denied != nil || err != nil || g.protectReads {
		return denied, err
	}
	return g.requireOwnerOrToken(r, readToken, "clients, events and the configuration need")
}

// showsDetails reports whether the response to a request with needsOverview may name clients.
func (g *guard) showsDetails(r *http.Request) bool {
	denied, err := g.authorizeDetails(r)
	return denied == nil && err == nil
}

// authorizeProfile is stricter than for other reads, because a profile reveals memory and slows the process down.
func (g *guard) authorizeProfile(r *http.Request) (*refusal, error) {
	require := g.requireOwnerOrToken
	if g.protectReads {
		require = g.tokens.require
	}
	if denied, err := require(r, adminToken, "profiles need"); denied != nil || err != nil {
		return denied, err
	}
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if !g.loopback || err != nil || !peer.Addr().Unmap().IsLoopback() || !g.isSafeHost(r.Host) {
		return forbid("profiles are served on loopback only, even with sudo or the token: " +
			"bind admin to 127.0.0.1 and send the request from this host"), nil
	}
	// A page of another origin cannot read a profile, but it could start one. origins.Check allows every GET, so pretend a POST.
	asPost := *r
	asPost.Method = http.MethodPost
	if g.origins.Check(&asPost) != nil {
		return forbid("profiles are refused to web pages of another origin, even with the token: " +
			"enter the URL in the browser, or use go tool pprof"), nil
	}
	return nil, nil
}

// requireOwnerOrToken is like [tokens.require], but an owner needs no token. A request for a host name never counts as an owner's: it may
// come from a web page in the owner's browser whose name was made to resolve to this host (DNS rebinding).
func (g *guard) requireOwnerOrToken(r *http.Request, needed tokenKind, whatNeeds string) (*refusal, error) {
	owner, kernelErr := isFromOwner(r)
	switch {
	case owner && g.isSafeHost(r.Host):
		return nil, nil
	case isOutOfFiles(kernelErr):
		return nil, kernelErr
	case g.hasTokenFile():
		denied, err := g.tokens.require(r, needed, whatNeeds)
		if denied != nil && !owner && kernelErr == nil {
			denied.text += ", or use sudo on mqedge's host"
		}
		return denied, err
	case owner:
		return forbid("%s a token for the host name %.80q: use an IP address or localhost, or %s", whatNeeds, r.Host, setToken), nil
	case kernelErr != nil:
		return forbid("%s a token, because %s (%v): %s", whatNeeds, userUnknown, kernelErr, setToken), nil
	}
	return forbid("%s root or mqedge's own user on its host: use sudo there, or %s", whatNeeds, setToken), nil
}

// checkHostHeader protects the API on loopback from DNS rebinding, because a web page must not read even the status there. Paths outside
// /api/, such as /metrics, accept any host name.
func (g *guard) checkHostHeader(r *http.Request) *refusal {
	if !g.loopback || !strings.HasPrefix(r.URL.Path, "/api/") || g.isSafeHost(r.Host) {
		return nil
	}
	return forbid("requests for the host name %.80q are refused on loopback, even with sudo or the token, to prevent DNS rebinding: "+
		"use an IP address or localhost, and let a reverse proxy send one of them in the Host header", r.Host)
}

// isSafeHost reports whether a Host header is one that DNS rebinding cannot produce: an IP address, localhost, or the name in admin.bind,
// which commands send.
func (g *guard) isSafeHost(hostport string) bool {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = strings.Trim(hostport, "[]")
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	isBindHost := host != "" && strings.EqualFold(host, g.bindHost)
	return isBindHost || strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
}
