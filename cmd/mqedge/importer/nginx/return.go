package nginx

import (
	"regexp"
	"slices"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// redirect is a return directive that redirects to https.
type redirect struct {
	from *directive
	url  string
	host string // A name or a variable. $server_name is replaced by its value.
	port int    // 0 is the default port of https.
	rest string // What follows the host and the port, such as $request_uri.
}

// httpsURL matches the host, the port and the rest of a redirect's URL.
var httpsURL = regexp.MustCompile(`^https://(\$\w+|\$\{\w+\}|[^/:$]+)(?::(\d+))?(.*)$`)

// parseRedirect returns nil unless a directive redirects to https. With another status, such as 200, the URL is only the response's text.
func parseRedirect(d *directive) *redirect {
	hasRedirectStatus := len(d.args) == 1 || len(d.args) == 2 && slices.Contains([]string{"301", "302", "303", "307", "308"}, d.args[0])
	if d.name != "return" || !hasRedirectStatus {
		return nil
	}
	match := httpsURL.FindStringSubmatch(d.args[len(d.args)-1])
	if match == nil {
		return nil
	}
	to := &redirect{from: d, url: match[0], host: match[1], rest: match[3]}
	if names := serverNames(serverOf(d)); variable(to.host) == "server_name" && names != nil {
		to.host = names[0]
	}
	const maxPort = 65535
	if port, ok := convert.Number(match[2]); ok && port != 443 && port <= maxPort {
		to.port = port
	}
	return to
}

func (r *redirect) namesRequestHost() bool {
	return variable(r.host) == "host" || variable(r.host) == "http_host"
}

func (r *redirect) keepsPathAndQuery() bool {
	return r.rest != "" && wholeRequest.FindString(r.rest) == r.rest
}

// staysOnSite reports whether a redirect leads to a host of its own server, and takes the path from a variable. mqedge's redirect, which
// changes only the scheme and the port, can then stand in for it.
func (r *redirect) staysOnSite() bool {
	isOwnHost := r.namesRequestHost() || slices.Contains(serverNames(serverOf(r.from)), r.host)
	return isOwnHost && r.rest != "" && r.rest[0] == '$'
}

// actions returns the directives of a block that can answer or divert a request. nginx runs them in their order, up to the first return.
func actions(block *directive) []*directive {
	return slicesx.Filter(block.block, func(d *directive) bool {
		isIf := d.name == "if" && len(actions(d)) > 0
		return isIf || d.name == "return" || d.name == "rewrite" || d.name == "break"
	})
}

// firstRedirect returns the redirect to https that all requests in a block get, or nil.
func firstRedirect(block *directive) *redirect {
	if all := actions(block); len(all) > 0 {
		return parseRedirect(all[0])
	}
	return nil
}

// onlyRefuses reports whether a block has a return that refuses, and no action before it that could let a request get another response.
func onlyRefuses(block *directive) bool {
	for _, d := range actions(block) {
		if d.name == "return" {
			return isRefusal(statusOf(block)) || statusOf(block) == "204"
		}
		if !onlyRefuses(d) {
			return false
		}
	}
	return false
}

func serverNames(server *directive) (names []string) {
	for _, d := range server.named("server_name") {
		names = append(names, d.args...)
	}
	return names
}
