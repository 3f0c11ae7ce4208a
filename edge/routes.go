package edge

import (
	"cmp"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/internal/filecache"
	"github.com/mqedge/mqedge/internal/safetext"
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/route"
)

// useRoutes translates the routes of a listener, or returns nil if it has none. Each [configs.Route] becomes a [route.Rule], which matches
// clients, and a [proxy.Choice], which says what happens to them. A [proxy.Route] is only the way to an upstream; fallback is the one for
// clients that match no rule. endpointProtocols says, by upstream name, what the endpoints speak.
func (p *planner) useRoutes(name string, endpointProtocols map[string]string, fallback *proxy.Route) (*proxy.Routes, error) {
	l := p.g.config.Listeners[name]
	if len(l.Routes) == 0 {
		return nil, nil
	}
	tlsPassthroughWithSNI := l.ReadsServerNames()
	r := &proxy.Routes{PassedThrough: tlsPassthroughWithSNI}
	rules, names := make([]route.Rule, len(l.Routes)), make(map[string]int)
	for i := range l.Routes {
		c := &l.Routes[i]
		b := ruleBuilder{plan: p.plan, files: p.files, log: p.log, keyPrefix: fmt.Sprintf("listeners.%s.routes[%d].", name, i)}
		rules[i] = b.rule(c)
		if b.err != nil {
			return nil, b.err
		}
		detectsProtocol := l.Protocol == string(proxy.Auto)
		refusesAnyProtocol := c.Refuse && c.Protocol == ""
		switch {
		case !detectsProtocol:
			rules[i].Protocols = nil // Nil matches every protocol.
		case refusesAllRequests(c):
			rules[i].Protocols = append(webProtocols(), string(proxy.MQTTOverWebSocket))
		case refusesAnyProtocol:
			rules[i].Protocols = nil
		case c.Redirect != "":
			rules[i].Protocols = webProtocols()
		default:
			rules[i].Protocols = clientProtocols(c.Protocol, endpointProtocols[c.Upstream])
		}
		text, kind := describeConditions(c)
		if names[text]++; names[text] > 1 {
			text = fmt.Sprintf("%s (%d)", text, names[text])
		}
		target := &proxy.Route{} // The route refuses or redirects.
		if c.Upstream != "" {
			target = p.g.upstreamRoute(l, c.Upstream, endpointProtocols[c.Upstream])
		}
		rewrite, err := rewriteOf(l, c, p.g.config.Upstreams[c.Upstream])
		if err != nil {
			return nil, fmt.Errorf("%srequest_headers: %w", b.keyPrefix, err)
		}
		r.Choices = append(r.Choices, proxy.Choice{
			Name: text, Kind: kind, Upstream: c.Upstream, Redirect: c.Redirect, Share: rules[i].Share, Route: target, Rewrite: rewrite,
			OnlyHTTP: c.Protocol == string(proxy.HTTP),
		})
	}
	r.Choices = append(r.Choices, proxy.Choice{Kind: "rest", Upstream: l.Upstream, Route: fallback})
	r.Table = route.NewTable(rules)
	return r, nil
}

// rewriteOf returns how a route changes requests, or nil if only the listener's request_headers apply.
func rewriteOf(l *configs.Listener, c *configs.Route, to *configs.Upstream) (*access.Rewrite, error) {
	if !c.StripPath && c.AddPath == "" && len(c.RequestHeaders) == 0 {
		return nil, nil
	}
	headers, err := forwarded.ParseRules(l.RequestHeaders, c.RequestHeaders)
	w := &access.Rewrite{Headers: headers, AddPath: c.AddPath}
	if to != nil && to.ExHook != nil { // A hook upstream adds the prefix itself, after it has recognised the hook by its path.
		w.AddPath = ""
	}
	if c.StripPath {
		w.StripPrefixes, w.StripExact = c.PathPrefixes(), route.NewPatterns(c.ExactPath)
	}
	return w, err
}

// refusesAllRequests reports whether a route refuses every host and path, and names no protocol. Such a route is the catch-all after a web
// site's routes. gRPC calls have hosts and paths too, so useRoutes limits it to HTTP and WebSocket, and hooks still reach a later route.
func refusesAllRequests(c *configs.Route) bool {
	anyHost := len(c.Host) == 0 && c.HostFile == "" || slices.Contains(c.Host, "*")
	paths := c.Paths()
	anyPath := len(paths) == 0 || slices.Contains(paths, "/*") || slices.Contains(paths, "*")
	return c.Refuse && c.Protocol == "" && len(c.Host)+len(paths) > 0 && anyHost && anyPath
}

// upstreamRoute returns how clients of a listener get to an upstream. protocol is what the endpoints speak.
func (g *generation) upstreamRoute(l *configs.Listener, upstream, protocol string) *proxy.Route {
	r := g.upstreams[upstream].route
	if g.config.PassesMQTT(l, upstream, g.served) {
		toBrokers := *r
		toBrokers.PassesMQTT = true
		return &toBrokers
	}
	if l.Protocol != string(proxy.Auto) {
		return r
	}
	switch proxy.Protocol(protocol) {
	case proxy.HTTP:
		return &proxy.Route{Name: r.Name, Requests: r.Requests}
	case proxy.GRPC:
		return &proxy.Route{Name: r.Name, Calls: r.Calls}
	}
	streamsOnly := *r
	streamsOnly.Requests, streamsOnly.Calls = nil, nil
	if protocol == string(proxy.MQTT) {
		streamsOnly.WebSocketPort = g.config.Upstreams[upstream].WebSocketPort
	}
	return &streamsOnly
}

func webProtocols() []string { return clientProtocols("", string(proxy.HTTP)) }

// clientProtocols returns the protocols of the clients that can take a route. routeProtocol is the route's protocol key, and may be empty.
// endpointProtocol is empty if the route refuses.
func clientProtocols(routeProtocol, endpointProtocol string) []string {
	p := proxy.Protocol(cmp.Or(routeProtocol, endpointProtocol))
	list := []string{string(p)}
	if routeProtocol == "" && p == proxy.MQTT {
		list = append(list, string(proxy.MQTTOverWebSocket))
	}
	// A request with the subprotocol mqtt is matched twice: as MQTTOverWebSocket to find a broker, and as proxy.WebSocket to find a web
	// application. A route that refuses MQTTOverWebSocket must match both.
	refusesMQTTOverWebSocket := p == proxy.MQTTOverWebSocket && endpointProtocol == ""
	if p == proxy.HTTP || refusesMQTTOverWebSocket {
		list = append(list, string(proxy.WebSocket))
	}
	return list
}

// ruleBuilder turns the conditions of a route into a rule, and adds their list files to the plan. It keeps the first error.
type ruleBuilder struct {
	plan      *component.Plan
	files     *filecache.Cache
	log       *slog.Logger
	keyPrefix string // Such as "listeners.web.routes[0].".
	err       error
}

func (b *ruleBuilder) rule(c *configs.Route) route.Rule {
	return route.Rule{
		ServerName: useList(b, "sni_file", c.SNI, c.SNIFile, hostList()),
		ClientID:   useList(b, "client_id_file", c.ClientID, c.ClientIDFile, nameList()),
		Username:   useList(b, "username_file", c.Username, c.UsernameFile, nameList()),
		CommonName: useList(b, "client_cn_file", c.ClientCN, c.ClientCNFile, nameList()),
		Host:       useList(b, "host_file", c.Host, c.HostFile, hostList()),
		Path:       useList(b, "", c.Paths(), "", nameList()),
		Source:     useList(b, "source_file", c.Source, c.SourceFile, addressList()),
		Share:      shareOf(c),
		Group:      c.Group(),
	}
}

// allMatchingClients matches the same clients as [route.All] (100 %), but `mqedge route` cannot change it. 0 % is [route.None].
const allMatchingClients route.Share = 0

// shareOf converts a route's percentage. 100 %, the default, becomes allMatchingClients if the route has conditions, else [route.All].
func shareOf(c *configs.Route) route.Share {
	if text, _ := describeConditions(c); c.Share == configs.Percent(route.All) && text != allClients {
		return allMatchingClients
	}
	return route.ShareOf(int(c.Share))
}

const (
	maxShown     = 3   // Values per condition.
	maxShownText = 100 // Bytes per route.
)

// allClients describes a route without conditions.
const allClients = "all"

// describeConditions returns the conditions of a route as text, and their keys as kind. Both omit the size of a share, so that a route
// keeps its name and its counters while its share is raised.
func describeConditions(c *configs.Route) (text, kind string) {
	var parts, keys []string
	add := func(key string, values []string, file string) {
		if n := len(values); n > maxShown {
			values = append(slices.Clone(values[:maxShown]), fmt.Sprintf("%d more", n-maxShown))
		}
		if file != "" {
			values = append(slices.Clone(values), filepath.Base(file))
		}
		if len(values) > 0 {
			parts, keys = append(parts, key+" "+strings.Join(values, ", ")), append(keys, key)
		}
	}
	var sources []string
	for _, p := range c.Source {
		sources = append(sources, p.String())
	}
	if c.Protocol != "" {
		add("protocol", []string{c.Protocol}, "")
	}
	add("source", sources, c.SourceFile)
	add("sni", c.SNI, c.SNIFile)
	add("client_id", c.ClientID, c.ClientIDFile)
	add("username", c.Username, c.UsernameFile)
	add("client_cn", c.ClientCN, c.ClientCNFile)
	add("host", c.Host, c.HostFile)
	add("path", c.Path, "")
	add("exact_path", c.ExactPath, "")
	if c.Share < configs.Percent(route.All) {
		parts, keys = append(parts, "share"), append(keys, "share")
	}
	if len(parts) == 0 {
		return allClients, allClients
	}
	return safetext.Truncate(strings.Join(parts, "; "), maxShownText), strings.Join(keys, ",")
}
