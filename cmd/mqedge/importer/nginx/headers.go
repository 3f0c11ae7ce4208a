package nginx

import (
	"maps"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// requestHeaders returns the headers that nginx sets in the requests of a location, except for those that mqedge sets in the same way by
// default. An empty value removes the header.
func (im *importer) requestHeaders(r webRoute, vars availableVars) map[string]string {
	setter := "grpc_set_header"
	if !r.isGRPC {
		setter = "proxy_set_header"
		for _, name := range []string{"proxy_pass_request_headers", "proxy_pass_request_body"} {
			if !im.flagOn(r.location, name, true) {
				im.noteLooser(r.location.inherited(name)[0], "mqedge passes on the whole request, so endpoints get what nginx withholds")
			}
		}
	}
	headers := map[string]string{}
	if !r.isGRPC {
		if host := im.hostHeader(r); host != "" {
			headers["Host"] = host
		}
	}
	for _, d := range r.location.inherited(setter) {
		if len(d.args) != 2 || strings.EqualFold(d.args[0], "Host") {
			continue
		}
		name, value := d.args[0], im.headerValue(d, r.location, vars)
		if r.isAutomatic(name, value) {
			continue
		}
		value = r.expand(value)
		lower := strings.ToLower(name)
		maps.DeleteFunc(headers, func(other, _ string) bool { return strings.EqualFold(other, name) })
		// Endpoints may refuse clients by a TLS value, such as a certificate. So the default case reports its loss as a risk, even in an
		// X-Forwarded header.
		isNonTLSForwarded := isXForwarded(lower) && !strings.Contains(value, "$ssl_")
		keepsClientValue := strings.HasPrefix(lower, "sec-websocket-") && value != "" || lower == "te"
		switch {
		case configs.CheckRequestHeader(name, value) == nil:
			headers[name] = value
		case keepsClientValue:
			im.note(d, "mqedge forwards the client's own %s header", convert.Quote(name))
		case configs.CheckRequestHeader(name, "") != nil: // The name is the obstacle, not the value.
			im.noteLooser(d, "mqedge cannot set %s, so endpoints get what clients send", convert.Quote(name))
		case r.isGRPC && isNonTLSForwarded:
			im.noteStricter(d, "mqedge cannot compute %s, so gRPC servers get %s only from the load balancers in websocket.trust_forwarded",
				convert.Quote(value), convert.Quote(name))
		case isNonTLSForwarded:
			im.noteLost(d, "this header value",
				"mqedge cannot compute %s: endpoints get mqedge's own X-Forwarded headers, and not those of clients", convert.Quote(value))
		case variable(value) == "request_id":
			headers[name] = ""
			im.noteLost(d, "request ids",
				"mqedge has no request ids: %s is removed from requests", convert.Quote(name))
		default:
			headers[name] = ""
			im.noteLooser(d, "mqedge cannot compute %s, so %s is removed from requests, and endpoints cannot use it to refuse clients",
				convert.Quote(value), convert.Quote(name))
		}
	}
	if len(headers) == 0 {
		return nil
	}
	return headers
}

// headerValue returns the value of a header without the variables that are empty on this listener. Many servers listen both with and
// without TLS, so it adds a note only if a variable is empty at each of the server's addresses.
func (im *importer) headerValue(d, location *directive, vars availableVars) string {
	value, whyEmpty := vars.stripEmptyVariables(d.args[1])
	hasAllVariables := func(l listen) bool {
		_, why := im.varsAt(location, l).stripEmptyVariables(d.args[1])
		return why == ""
	}
	if whyEmpty != "" && !slices.ContainsFunc(im.parseListensQuietly(serverOf(location)), hasAllVariables) {
		im.note(d, "%s, so nginx never sends it in %s", whyEmpty, convert.Quote(d.args[0]))
	}
	return value
}

// passesExtensions reports whether the endpoints of a location get the header in which a WebSocket client offers compression.
func (im *importer) passesExtensions(location *directive) bool {
	for _, d := range location.inherited("proxy_set_header") {
		if len(d.args) == 2 && strings.EqualFold(d.args[0], convert.ExtensionsHeader) {
			return d.args[1] != ""
		}
	}
	return im.flagOn(location, "proxy_pass_request_headers", true)
}

// isAutomatic reports whether mqedge sends a header with this meaning without being told.
func (r webRoute) isAutomatic(name, value string) bool {
	name = strings.ToLower(name)
	if r.isGRPC && isXForwarded(name) { // mqedge removes these from calls, and adds none.
		return false
	}
	if variable(value) == "http_"+strings.ReplaceAll(name, "-", "_") { // It is passed on as it came.
		return true
	}
	if name == "upgrade" || name == "connection" {
		return true
	}
	own := map[string][]string{
		"x-forwarded-for":   {"proxy_add_x_forwarded_for", "remote_addr", "proxy_protocol_addr"},
		"x-forwarded-proto": {"scheme"},
		"x-forwarded-host":  {"host", "http_host", "server_name"},
	}
	return slices.Contains(own[name], variable(value))
}

// isXForwarded expects the header's name in lower case.
func isXForwarded(name string) bool { return strings.HasPrefix(name, "x-forwarded-") }

// readHeaders sets the request headers of the routes of a listener. If all routes have the same ones, the listener gets them instead.
func (im *importer) readHeaders(routes []*webRoute, l *configs.Listener) {
	for _, r := range routes {
		r.headers = im.requestHeaders(*r, im.varsOfListener(r.location, l))
	}
	if len(routes) == 0 || slices.ContainsFunc(routes, func(r *webRoute) bool { return !maps.Equal(r.headers, routes[0].headers) }) {
		return
	}
	l.RequestHeaders = routes[0].headers
	for _, r := range routes {
		r.headers = nil
	}
}
