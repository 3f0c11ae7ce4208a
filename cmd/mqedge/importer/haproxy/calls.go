package haproxy

import (
	"maps"
	"reflect"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// onlyCalls is the note about a backend whose servers speak HTTP/2. The file does not show whether they are gRPC servers or a web site.
const onlyCalls = "If %s serves a web site, its requests are refused, because mqedge sends only gRPC calls over HTTP/2: " +
	"let its servers accept HTTP/1.1, remove h2 from their lines, and import again"

// noteBackendsWithoutCalls adds a note for each backend with HTTP/2 that the routes of a frontend for gRPC never choose. The rules are
// evaluated for gRPC calls, so a test of the content type leaves no route to the backend for all other requests.
func (im *importer) noteBackendsWithoutCalls(f *section) {
	for _, b := range im.usableBackends(f) {
		if im.isGRPCBackend(b) && !f.chosenBackends[b] {
			im.noteStricter(f.head, "no imported route leads to backend %s. "+onlyCalls, convert.Quote(b.name), "it")
		}
	}
}

// sharesWithGRPC reports whether a frontend has backends both for gRPC and for other requests, and mqedge can serve both.
func (im *importer) sharesWithGRPC(f *section) bool {
	if !im.readsHTTP(f) {
		return false
	}
	all := im.usableBackends(f)
	if !slices.ContainsFunc(all, im.isGRPCBackend) || slices.ContainsFunc(append(all, f), (*section).hasUnsupportedRewrite) {
		return false
	}
	calls, web := im.firstBackends(f)
	return calls != nil && web != nil
}

// firstBackends returns the first backend with servers for gRPC, and the first for other requests. Either may be nil.
func (im *importer) firstBackends(f *section) (calls, web *section) {
	for _, b := range slices.Backward(im.usableBackends(f)) {
		switch {
		case !im.hasServers(b):
		case im.isGRPCBackend(b):
			calls = b
		default:
			web = b
		}
	}
	return calls, web
}

// fillListenerWithGRPC is [importer.fillListener] for a frontend that shares its address with gRPC. It reads the rules once for gRPC
// calls and once for other requests. Each pass refuses the requests that the rules send to a backend of the other kind.
func (im *importer) fillListenerWithGRPC(d listenerDraft, l *configs.Listener) (why string) {
	callBackend, webBackend := im.firstBackends(d.frontend)
	calls, forCalls := *l, d
	forCalls.comments = maps.Clone(d.comments)
	if why := im.fillListener(forCalls, callBackend, grpcTraffic, &calls); why != "" {
		return why
	}
	if why := im.fillListener(d, webBackend, httpTraffic, l); why != "" {
		return why
	}
	sameLists := slices.Equal(l.Allow, calls.Allow) && slices.Equal(l.Deny, calls.Deny)
	switch {
	case !sameListenerRules(l, &calls), !sameLists && l.AllowFile != "":
		im.noteLooser(d.binds[0].line,
			"the limits, address files or trusted peers of gRPC calls differ from those of other requests, and a "+
				"listener has only one set, so calls get those of the other requests: give gRPC its own address")
	case !sameLists:
		moveListsToRoute(l)
		moveListsToRoute(&calls)
	}
	convert.AddCalls(l, &calls)
	im.noteStricter(d.frontend.head, "%s", convert.SharedWithCalls)
	return ""
}

// sameListenerRules reports whether two listeners agree on the rules that routes cannot have.
func sameListenerRules(a, b *configs.Listener) bool {
	sameFiles := a.AllowFile == b.AllowFile && a.DenyFile == b.DenyFile
	sameLimits := a.MaxConnectionsPerIP == b.MaxConnectionsPerIP && slices.Equal(a.Unlimited, b.Unlimited)
	sameTrust := reflect.DeepEqual(a.ProxyProtocol, b.ProxyProtocol) && slices.Equal(a.WebSocket.TrustForwarded, b.WebSocket.TrustForwarded)
	return sameFiles && sameLimits && sameTrust
}

// moveListsToRoute replaces allow and deny with a first route that refuses the same clients.
func moveListsToRoute(l *configs.Listener) {
	if refused := allowedBy(l).Not(); !refused.Empty() {
		first := refuseAll()[0].Route
		first.Source = refused.Prefixes()
		l.Routes = slices.Insert(l.Routes, 0, first)
	}
	l.Allow, l.Deny = nil, nil
}
