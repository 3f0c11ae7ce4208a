package nginx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/cmd/mqedge/importer/convert"
	"github.com/mqedge/mqedge/configs"
)

// wholeRequest matches the variables with which a proxy_pass repeats the path and the query of the request.
var wholeRequest = regexp.MustCompile(`\$(?:request_uri|uri\$is_args\$args|\{request_uri\})$`)

// splitURI divides what follows the scheme in a proxy_pass into the host and the URI.
func splitURI(to string) (host, uri string) {
	host, _, _ = strings.Cut(wholeRequest.ReplaceAllString(to, ""), "/")
	return host, to[len(host):]
}

// uri returns what follows the host in the proxy_pass of a location.
func (r *webRoute) uri() string {
	_, to, _ := strings.Cut(r.pass.args[0], "://")
	_, uri := splitURI(to)
	return uri
}

// translateRewrite translates a location's only rewrite directive, which must have the flag break, and marks it as translated. Otherwise it
// returns nil.
func translateRewrite(location *directive) *convert.Rewrite {
	found := location.named("rewrite")
	if len(found) != 1 || len(found[0].args) != 3 || found[0].args[2] != "break" {
		return nil
	}
	w := convert.NewRewrite(found[0].args[0], found[0].args[1])
	found[0].translated = w != nil
	return w
}

// pathRule returns how a location changes paths, or nil if it does not. ok is false if routes cannot do that.
func (r *webRoute) pathRule() (w *convert.Rewrite, ok bool) {
	uri := r.uri()
	switch {
	case uri == "": // proxy_pass http://emqx
		return r.rewrite, true
	case !r.pass.hadVariables && r.isRegexp(): // nginx does not allow a fixed URI here.
		return nil, false
	case !r.pass.hadVariables && uri == r.pattern(): // location /mqtt { proxy_pass http://emqx/mqtt; }
		return r.rewrite, true
	case !r.pass.hadVariables: // The URI replaces the path of the location, unless a rewrite has matched.
		w = convert.NewRewrite("^"+regexp.QuoteMeta(r.pattern())+"(.*)", uri+"$1")
		if w != nil && r.rewrite != nil {
			w = r.rewrite.Or(w)
		}
		return w, w != nil
	case r.rewrite != nil: // The rewrite changes $uri and the numbered groups, which the URI may use.
		return nil, false
	}
	// With variables, the URI replaces the whole path and the query. A broker does not mind that mqedge keeps the query.
	path, keepsQuery := strings.CutSuffix(uri, "$is_args$args")
	switch {
	case wholeRequest.MatchString(uri) && strings.Count(wholeRequest.ReplaceAllString(uri, ""), "$") == 0: // http://emqx/v1$request_uri
		w = convert.NewRewrite("(.*)", wholeRequest.ReplaceAllString(uri, "$$1"))
	case !keepsQuery && !r.maybeMQTT: // nginx drops the query, which routes cannot do, so w stays nil.
	case !strings.Contains(path, "$"): // http://$backend/mqtt, where $backend is a constant.
		w = convert.NewRewrite("^", path) // ^ matches every path, and a rewrite replaces the whole path.
	case r.modifier() == "~": // The path may use the location's groups, such as $1.
		w = convert.NewRewrite(r.pattern(), path)
	}
	return w, w != nil
}

// changePaths returns the routes that give endpoints the same paths as a location does, or the risk if that is not possible.
func (im *importer) changePaths(r webRoute) (routes []webRoute, risk string) {
	const impossible = "mqedge cannot replace the path in this way, so clients could reach other paths of the endpoints"
	if r.pass == nil || r.isGRPC {
		return []webRoute{r}, ""
	}
	w, ok := r.pathRule()
	if !ok {
		return []webRoute{r}, impossible
	}
	if w == nil {
		return []webRoute{r}, ""
	}
	changed := w.Routes(convert.TextRoute("path", r.paths)) // These routes refuse the paths whose rewrite mqedge cannot express.
	// Devices use one path, but a web site is of no use without the paths below its location.
	directory := strings.TrimSuffix(r.pattern(), "/") + "/"
	breaksWebSite := func(c configs.Route) bool {
		coversDirectory := c.Path == nil || c.Path[0] == directory+"*" // A refusal has one pattern in Path, or nil for all paths.
		return c.Refuse && !r.maybeMQTT && coversDirectory
	}
	if slices.ContainsFunc(changed, breaksWebSite) || !slices.ContainsFunc(changed, func(c configs.Route) bool { return !c.Refuse }) {
		return []webRoute{r}, impossible
	}
	for _, c := range changed {
		part := r
		if c.Refuse {
			part = webRoute{location: r.location, refuses: true}
			im.NoteRefusedPaths(r.location.place(), w, c)
		}
		part.paths, part.stripPath, part.addPath = slices.Concat(c.Path, c.ExactPath), c.StripPath, c.AddPath
		// In c.Path, /a means only /a, unless it is a prefix to strip. mqedge's "path: /a" would also match /a/b, so it needs exact_path.
		hasFixedEnd := func(p string) bool { return !strings.HasSuffix(p, "*") }
		needsExactPath := !c.StripPath && slices.ContainsFunc(c.Path, hasFixedEnd)
		part.exact = c.ExactPath != nil || needsExactPath
		routes = append(routes, part)
	}
	return routes, ""
}
