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

// ownRewrite translates the rewrite of a location, if it has only one and stays in the location after it. Otherwise it returns nil.
func ownRewrite(location *directive) *convert.Rewrite {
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
	case uri == "":
		return r.rewrite, true
	case !r.pass.computed && r.isExpression():
		return nil, false
	case !r.pass.computed && uri == r.written():
		return r.rewrite, true
	case !r.pass.computed: // The URI replaces the path of the location, unless a rewrite has matched.
		w = convert.NewRewrite("^"+regexp.QuoteMeta(r.written())+"(.*)", uri+"$1")
		if w != nil && r.rewrite != nil {
			w = r.rewrite.Or(w)
		}
		return w, w != nil
	case r.rewrite != nil: // It changes $uri and the numbered groups.
		return nil, false
	}
	// With variables, the URI replaces the whole path and the query. A broker does not mind that mqedge keeps the query.
	path, keepsQuery := strings.CutSuffix(uri, "$is_args$args")
	switch {
	case wholeRequest.MatchString(uri) && strings.Count(wholeRequest.ReplaceAllString(uri, ""), "$") == 0:
		w = convert.NewRewrite("(.*)", wholeRequest.ReplaceAllString(uri, "$$1"))
	case !keepsQuery && !r.broker:
	case !strings.Contains(path, "$"):
		w = convert.NewRewrite("^", path)
	case r.modifier() == "~":
		w = convert.NewRewrite(r.written(), path)
	}
	return w, w != nil
}

// changePaths returns the routes that give endpoints the same paths as a location does, or the risk if that is not possible.
func (im *importer) changePaths(r webRoute) (routes []webRoute, risk string) {
	const impossible = "mqedge cannot replace the path in this way, so clients could reach other paths of the endpoints"
	if r.pass == nil || r.calls {
		return []webRoute{r}, ""
	}
	w, ok := r.pathRule()
	if !ok {
		return []webRoute{r}, impossible
	}
	if w == nil {
		return []webRoute{r}, ""
	}
	changed := w.Routes(convert.TextRoute("path", r.paths))
	// Devices use one path, but a web site is of no use without the paths below its location.
	directory := strings.TrimSuffix(r.written(), "/") + "/"
	loses := func(c configs.Route) bool {
		return c.Refuse && !r.broker && (c.Path == nil || c.Path[0] == directory+"*")
	}
	if slices.ContainsFunc(changed, loses) || !slices.ContainsFunc(changed, func(c configs.Route) bool { return !c.Refuse }) {
		return []webRoute{r}, impossible
	}
	for _, c := range changed {
		part := r
		if c.Refuse {
			part = webRoute{location: r.location, refuses: true}
			im.NoteRefusedPaths(r.location.place(), w, c)
		}
		part.paths, part.stripPath, part.addPath = slices.Concat(c.Path, c.ExactPath), c.StripPath, c.AddPath
		part.exact = c.ExactPath != nil || !c.StripPath && slices.ContainsFunc(c.Path, func(p string) bool { return !strings.HasSuffix(p, "*") })
		routes = append(routes, part)
	}
	return routes, ""
}
