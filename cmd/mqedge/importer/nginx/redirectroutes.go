package nginx

import (
	"slices"
	"strings"
)

// serverRedirects returns the routes of a site that does nothing but redirect to https or refuse, or nil. It follows nginx, which runs the
// server's own actions before it looks for a location.
func (im *importer) serverRedirects(s *site) (routes []webRoute) {
	next := webRoute{location: s.server} // It collects the conditions of the "if" blocks that refuse.
	for _, d := range actions(s.server) {
		r := next
		if r.redirect = parseRedirect(d); r.redirect != nil {
			return append(routes, r)
		}
		r.redirect = firstRedirect(d)
		switch condition := strings.Join(d.args, " "); {
		case d.name == "return" && isRefusal(statusOf(s.server)):
			return routes
		case onlyRefuses(d) && isRefusal(statusOf(d)):
			if !im.addCondition(&next.guard, d, s.server, im.ipv4FormsIn(s.server)) {
				next.skippedIfs = append(next.skippedIfs, d)
			}
		case r.redirect == nil:
			return nil
		case condition == "$scheme = http" || condition == "$scheme != https":
			return append(routes, r)
		case certbotHost(condition) != "" && r.guard.host == "":
			r.guard.host = certbotHost(condition)
			routes = append(routes, r)
		default:
			return nil
		}
	}
	if next.redirect, s.healthPath = rootRedirect(s.server); next.redirect != nil {
		return append(routes, next)
	}
	if !s.canRefuseOtherHosts(routes) {
		return nil
	}
	return routes
}

// certbotHost returns the name or the wildcard for which certbot writes a condition, or "" for any other condition.
func certbotHost(condition string) string {
	if name, ok := strings.CutPrefix(condition, "$host = "); ok && isNormalHost(name) {
		return name
	}
	escaped, isWildcard := strings.CutPrefix(condition, `$host ~ ^[^.]+\.`)
	domain, isAnchored := strings.CutSuffix(strings.ReplaceAll(escaped, `\.`, "."), "$")
	if isWildcard && isAnchored && isNormalHost(domain) {
		return "*." + domain
	}
	return ""
}

// rootRedirect returns the redirect of the location for all paths, or nil if another location decides about some of them. It passes over
// the locations for ACME challenges, and one for health checks, whose path it returns.
func rootRedirect(server *directive) (found *redirect, healthPath string) {
	for _, location := range locations(server) {
		switch {
		case refusesAll(location):
			return nil, ""
		case matchesAllPaths(location):
			found = firstRedirect(location)
		case isWellKnown(location):
		case healthPath == "" && healthCheckPath(location) != "":
			healthPath = healthCheckPath(location)
		default:
			return nil, ""
		}
	}
	if found == nil {
		return nil, ""
	}
	return found, healthPath
}

// canRefuseOtherHosts reports whether the hosts that no route redirects may be refused. That is so if nginx refuses them too, or if they
// get only files and are not among the server's names, which it records in otherHostsGetFiles.
func (s *site) canRefuseOtherHosts(routes []webRoute) bool {
	all := locations(s.server)
	serving := slices.DeleteFunc(slices.Clone(all), refusesAll)
	if routes == nil || slices.ContainsFunc(serving, func(l *directive) bool { return !isWellKnown(l) }) {
		return false
	}
	servesRoot := s.server.inherited("root") != nil && !slices.ContainsFunc(all, matchesAllPaths)
	if len(serving) == 0 && !servesRoot {
		return true
	}
	isNotRedirected := func(name string) bool {
		return !slices.ContainsFunc(routes, func(r webRoute) bool { return r.guard.host == name })
	}
	names := serverNames(s.server)
	s.otherHostsGetFiles = names != nil && !slices.ContainsFunc(names, isNotRedirected)
	return s.otherHostsGetFiles
}

func matchesAllPaths(location *directive) bool {
	match := strings.Join(location.args, " ")
	return match == "/" || match == "^~ /"
}

// isWellKnown reports whether nginx itself answers for a location in /.well-known, as it does for ACME challenges.
func isWellKnown(location *directive) bool {
	passes := has(location, "proxy_pass") || has(location, "grpc_pass") || has(location, "fastcgi_pass")
	return !passes && strings.Contains(strings.Join(location.args, " "), "/.well-known")
}
