package nginx

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs/convert"
)

// webRoutes returns the locations of a server, the narrowest first, and the path at which it answers health checks. secure means that its clients use TLS. ok is
// false if mqedge cannot do what one of the locations does.
func (im *importer) webRoutes(server *directive, secure bool) (routes []webRoute, healthPath string, ok bool) {
	if refusesAll(server) {
		return nil, "", true
	}
	for _, location := range locations(server) {
		switch path := answersCheck(location); {
		case path != "" && healthPath == "":
			healthPath = path
			continue
		case isErrorPage(location):
			continue
		}
		r := webRoute{location: location, refuses: refusesAll(location)}
		if !r.read() || !im.readLocation(&r, secure) {
			return nil, "", false
		}
		routes = append(routes, r)
	}
	all := slices.ContainsFunc(routes, func(r webRoute) bool { return r.paths == nil }) // so no request is for a file
	for at := server; at != nil && at.parent != nil; at = at.parent {
		if slices.ContainsFunc(at.block, func(d *directive) bool {
			return changesRequests(d) && (d.name != "root" || !all) || at == server && d.unread != "" && !d.isUsual()
		}) {
			return nil, "", false
		}
	}
	early := im.beforeExpressions(routes)
	slices.SortStableFunc(routes, func(a, b webRoute) int {
		if a.expression && b.expression {
			return 0 // nginx takes the first
		}
		return cmp.Or(b.precedence(early)-a.precedence(early), len(strings.Join(b.paths, ""))-len(strings.Join(a.paths, "")))
	})
	return withoutFolders(routes), healthPath, slices.ContainsFunc(routes, func(r webRoute) bool { return !r.refuses })
}

// readLocation finds out what a location does with its requests, and reports whether mqedge can do that.
func (im *importer) readLocation(r *webRoute, secure bool) bool {
	normal := slices.Concat(ofUpgrades(), ofForwarding(), []string{
		"proxy_pass", "add_header", "proxy_hide_header", "proxy_next_upstream", "proxy_next_upstream_tries", "proxy_next_upstream_timeout", "proxy_socket_keepalive", "proxy_bind", "proxy_ssl_verify",
		"proxy_ssl_name", "proxy_ssl_server_name", "proxy_ssl_trusted_certificate", "proxy_ssl_certificate", "proxy_ssl_certificate_key", "proxy_ssl_session_reuse", "allow", "deny", "limit_req", "limit_req_status", "limit_req_log_level",
	})
	if r.refuses {
		return true
	}
	for _, d := range r.location.block {
		switch {
		case d.name == "return" && len(d.args) == 2 && strings.HasPrefix(d.args[0], "30") && d.keepsURL() && !secure && !has(r.location, "proxy_pass"):
			r.redirects = true
			return true
		case !slices.Contains(normal, d.name):
			return false
		case d.name == "proxy_pass" && len(d.args) == 1:
			r.pass = d
		}
	}
	if r.pass == nil {
		return false
	}
	scheme, to, _ := strings.Cut(r.pass.args[0], "://")
	to, path, rewrites := strings.Cut(to, "/")
	r.rewrites = rewrites && "/"+path != r.location.args[len(r.location.args)-1]
	r.secure = strings.EqualFold(scheme, "https")
	if im.blocks[to] == nil && !strings.Contains(to, "$") {
		to = withPort(to, r.secure)
	}
	if r.target, _ = im.targetOf(r.pass, to); r.target == nil {
		return false
	}
	if r.mqtt = r.isMQTT(); !r.mqtt && r.rewrites {
		return false // clients would get other pages
	}
	if has(r.location, "allow") || has(r.location, "deny") {
		r.access = new(access)
		r.access.allow, r.access.deny = im.served(r.location).Lists()
		return im.namesClients(r.location)
	}
	return true
}

// namesClients reports whether rules in a location are about clients, and not about load balancers that send a PROXY header.
func (im *importer) namesClients(location *directive) bool {
	for at := location; at != nil; at = at.parent {
		if at.name == "server" {
			return im.replaces(at) || !slices.ContainsFunc(im.addresses(at), func(l listen) bool { return l.proxy })
		}
	}
	return true
}

// beforeExpressions returns the locations with ^~, and the longer ones that these would hide. Without expressions there are none.
func (im *importer) beforeExpressions(routes []webRoute) map[*directive]bool {
	if !slices.ContainsFunc(routes, func(r webRoute) bool { return r.expression }) {
		return nil
	}
	early, prefixes := map[*directive]bool{}, map[string]bool{}
	for _, r := range routes {
		if args := r.location.args; args[0] == "^~" {
			early[r.location], prefixes[args[1]] = true, true
		}
	}
	for _, r := range routes {
		path := r.location.args[0]
		for end := range len(path) {
			if !prefixes[path[:end]] {
				continue
			}
			if early[r.location] = true; !r.refuses {
				im.add(r.location, "nginx tries the locations with ~ before this one, mqedge does not: add routes for those that must apply below %s", convert.Shown(path))
			}
		}
	}
	return early
}

// precedence is higher for locations that nginx compares first. Others are compared by length.
func (r *webRoute) precedence(beforeExpressions map[*directive]bool) int {
	switch {
	case r.location.args[0] == "=":
		return 3
	case beforeExpressions[r.location]:
		return 2
	case r.expression:
		return 1
	}
	return 0
}

// exception is a part of a regular expression that keeps it from matching some texts.
var exception = regexp.MustCompile(`\(\?![^()]*\)`)

// read sets the paths of a location. It returns false if mqedge cannot compare them.
func (r *webRoute) read() bool {
	args := r.location.args
	if len(args) == 2 && args[0] == "~" {
		r.expression = true
		expression := args[1]
		if r.refuses { // rather too much than too little
			expression = exception.ReplaceAllString(expression, "")
		}
		patterns, exact := convert.Patterns(expression)
		exact = exact || r.refuses && patterns != nil
		for _, p := range patterns {
			if rest, anywhere := strings.CutPrefix(p, "*"); anywhere { // each path begins with a slash
				r.paths = append(r.paths, "/"+p)
				if p = rest; !strings.HasPrefix(p, "/") {
					continue
				}
			}
			r.paths = append(r.paths, p)
		}
		return exact && !slices.ContainsFunc(r.paths, func(p string) bool { return !strings.HasPrefix(p, "/") || strings.Contains(p, "?") })
	}
	if len(args) == 0 || len(args) > 2 || len(args) == 2 && args[0] != "=" && args[0] != "^~" {
		return false
	}
	path := args[len(args)-1]
	switch {
	case !strings.HasPrefix(path, "/") || strings.ContainsAny(path, "*?") || strings.ContainsFunc(path, convert.Control):
		return false
	case args[0] == "=" && strings.HasSuffix(path, "/"):
		return false // which would be all below it
	case args[0] == "=":
		r.paths = []string{path}
	case path != "/":
		r.paths = []string{path + "*"}
	}
	return true
}

// answersCheck returns the path of a location that is only for health checks, or "".
func answersCheck(location *directive) string {
	args, status := location.args, statusOf(location)
	if status == "200" && len(args) == 2 && args[0] == "=" && strings.HasPrefix(args[1], "/") && args[1] != "/" {
		return args[1]
	}
	return ""
}

// refusesAll reports whether a server or a location serves nobody.
func refusesAll(block *directive) bool {
	if status := statusOf(block); strings.HasPrefix(status, "4") || status == "204" {
		return true
	}
	denies := false
	for _, d := range block.block {
		switch d.name {
		case "deny":
			denies = denies || slices.Equal(d.args, []string{"all"})
		case "internal":
			denies = true
		case "ssl_reject_handshake":
			return slices.Contains(d.args, "on")
		case "access_log", "log_not_found", "server_name", "listen":
		default:
			return false
		}
	}
	return denies
}

// statusOf returns the status with which a server or a location answers all requests, or "".
func statusOf(block *directive) string {
	status := ""
	for _, d := range block.block {
		switch d.name {
		case "return":
			status = strings.Join(d.args[:min(1, len(d.args))], "")
		case "access_log", "default_type", "add_header", "log_not_found", "listen", "server_name", "server_tokens", "internal", "allow", "deny", "error_log":
		default:
			if !strings.HasPrefix(d.name, "ssl_") {
				return ""
			}
		}
	}
	return status
}
