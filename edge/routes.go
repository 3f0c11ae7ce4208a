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
	"github.com/mqedge/mqedge/proxy"
	"github.com/mqedge/mqedge/proxy/access"
	"github.com/mqedge/mqedge/proxy/forwarded"
	"github.com/mqedge/mqedge/proxy/route"
)

// useRoutes returns the routes of a listener, whose own route is rest, or nil without any. The files of their conditions become components.
func (p *planner) useRoutes(name string, protocols map[string]string, rest *proxy.Route) (*proxy.Routes, error) {
	l := p.g.config.Listeners[name]
	if len(l.Routes) == 0 {
		return nil, nil
	}
	r := &proxy.Routes{PassedThrough: l.ReadsServerNames()}
	rules, names := make([]route.Rule, len(l.Routes)), make(map[string]int)
	for i := range l.Routes {
		c := &l.Routes[i]
		u := ruleUser{plan: p.plan, files: p.files, log: p.log, at: fmt.Sprintf("listeners.%s.routes[%d].", name, i)}
		rules[i] = u.rule(c)
		if u.err != nil {
			return nil, u.err
		}
		switch {
		case l.Protocol == string(proxy.Auto) && refusesAllRequests(c):
			rules[i].Protocols = append(clientsFor("", string(proxy.HTTP)), string(proxy.MQTTOverWebSocket))
		case l.Protocol != string(proxy.Auto), c.Refuse && c.Protocol == "": // all clients
		case c.Redirect != "":
			rules[i].Protocols = clientsFor("", string(proxy.HTTP))
		default:
			rules[i].Protocols = clientsFor(c.Protocol, protocols[c.Upstream])
		}
		text, kind := conditionsOf(c)
		if names[text]++; names[text] > 1 {
			text = fmt.Sprintf("%s (%d)", text, names[text])
		}
		way := &proxy.Route{} // refuses or redirects
		if c.Upstream != "" {
			way = p.g.way(l, c.Upstream, protocols[c.Upstream])
		}
		rewrite, err := rewriteOf(l, c, p.g.config.Upstreams[c.Upstream])
		if err != nil {
			return nil, fmt.Errorf("%srequest_headers: %w", u.at, err)
		}
		r.Choices = append(r.Choices, proxy.Choice{
			Name: text, Kind: kind, Upstream: c.Upstream, Redirect: c.Redirect, Share: rules[i].Share, Route: way, Rewrite: rewrite,
			OnlyHTTP: c.Protocol == string(proxy.HTTP),
		})
	}
	r.Choices = append(r.Choices, proxy.Choice{Kind: "rest", Upstream: l.Upstream, Route: rest})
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
	if to != nil && to.ExHook != nil { // It adds the prefix itself, after it has recognised the hook by its path.
		w.AddPath = ""
	}
	if c.StripPath {
		w.StripPrefixes, w.StripExact = c.PathPrefixes(), route.NewPatterns(c.ExactPath)
	}
	return w, err
}

// refusesAllRequests reports whether a route refuses every host and path, and names no protocol. That closes the rest of a web site,
// and must not take away the hooks of a later route, although calls have hosts and paths too.
func refusesAllRequests(c *configs.Route) bool {
	anyHost := len(c.Host) == 0 && c.HostFile == "" || slices.Contains(c.Host, "*")
	paths := c.Paths()
	anyPath := len(paths) == 0 || slices.Contains(paths, "/*") || slices.Contains(paths, "*")
	return c.Refuse && c.Protocol == "" && len(c.Host)+len(paths) > 0 && anyHost && anyPath
}

// way returns how clients of a listener get to an upstream whose endpoints speak a protocol.
func (g *generation) way(l *configs.Listener, upstream, protocol string) *proxy.Route {
	r := g.upstreams[upstream].route
	if l.Protocol != string(proxy.Auto) {
		return r
	}
	switch proxy.Protocol(protocol) {
	case proxy.HTTP:
		return &proxy.Route{Name: r.Name, Requests: r.Requests}
	case proxy.GRPC:
		return &proxy.Route{Name: r.Name, Calls: r.Calls}
	}
	own := *r
	own.Requests, own.Calls = nil, nil
	if protocol == string(proxy.MQTT) {
		own.WebSocketPort = g.config.Upstreams[upstream].WebSocketPort
	}
	return &own
}

// clientsFor returns the protocols of the clients that can take a route, which names a protocol or "", to endpoints with a protocol.
func clientsFor(named, endpoints string) []string {
	p := proxy.Protocol(cmp.Or(named, endpoints))
	list := []string{string(p)}
	if named == "" && p == proxy.MQTT {
		list = append(list, string(proxy.MQTTOverWebSocket))
	}
	if p == proxy.HTTP || p == proxy.MQTTOverWebSocket && endpoints == "" { // Without endpoints, the route refuses.
		list = append(list, string(proxy.WebSocket))
	}
	return list
}

// ruleUser makes a rule of a route. It keeps the first error.
type ruleUser struct {
	plan  *component.Plan
	files *filecache.Cache
	log   *slog.Logger
	at    string // the route in the configuration
	err   error
}

func (u *ruleUser) rule(c *configs.Route) route.Rule {
	return route.Rule{
		ServerName: useList(u, "sni_file", c.SNI, c.SNIFile, hostList()),
		ClientID:   useList(u, "client_id_file", c.ClientID, c.ClientIDFile, nameList()),
		Username:   useList(u, "username_file", c.Username, c.UsernameFile, nameList()),
		CommonName: useList(u, "client_cn_file", c.ClientCN, c.ClientCNFile, nameList()),
		Host:       useList(u, "host_file", c.Host, c.HostFile, hostList()),
		Path:       useList(u, "", c.Paths(), "", nameList()),
		Source:     useList(u, "source_file", c.Source, c.SourceFile, addressList()),
		Share:      shareOf(c),
		Group:      c.Group(),
	}
}

// shareOf returns the share of a route. Routes with other conditions have none unless it is smaller than 100 %.
func shareOf(c *configs.Route) route.Share {
	if text, _ := conditionsOf(c); c.Share == configs.Percent(route.All) && text != allClients {
		return 0
	}
	return route.ShareOf(int(c.Share))
}

const (
	maxShown     = 3   // values of a condition
	maxShownText = 100 // bytes of the conditions
)

// allClients describes a route without conditions.
const allClients = "all"

// conditionsOf describes the conditions of a route, and lists their keys. The size of a share is not part of it, so that a migration has one number.
func conditionsOf(c *configs.Route) (text, kind string) {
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
	if text = strings.Join(parts, "; "); len(text) > maxShownText {
		text = strings.ToValidUTF8(text[:maxShownText], "") + "…"
	}
	return text, strings.Join(keys, ",")
}
