package configs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/proxy/forwarded"
)

// callWay is a listener or a route that sends gRPC calls to an upstream.
type callWay struct {
	listener *Listener
	route    *Route // It is empty for the listener's own upstream.
	at       string // the place in the configuration
}

// OwnCalls returns for each upstream of gRPC calls what request_headers and add_path mean for calls without a client. They get each
// header that has no variable, from the first listener or route that sets it, and the prefix if all routes agree on it.
func (c *Config) OwnCalls() map[string]forwarded.Calls {
	all := map[string]forwarded.Calls{}
	for upstream, ways := range c.callWays() {
		all[upstream] = ownCalls(ways)
	}
	return all
}

// callWays returns the ways to each upstream, ordered by the names of the listeners and then as they are tried.
func (c *Config) callWays() map[string][]callWay {
	ways := map[string][]callWay{}
	for _, name := range sorted(c.Listeners) {
		l, at := c.Listeners[name], namePath("listeners", name)
		protocols := l.Protocols()
		for i := range l.Routes {
			if r := &l.Routes[i]; r.Upstream != "" && protocols[r.Upstream] == "grpc" {
				ways[r.Upstream] = append(ways[r.Upstream], callWay{l, r, fmt.Sprintf("%s.routes[%d]", at, i)})
			}
		}
		if l.Upstream != "" && l.Protocol == "grpc" {
			ways[l.Upstream] = append(ways[l.Upstream], callWay{l, new(Route), at})
		}
	}
	return ways
}

func ownCalls(ways []callWay) forwarded.Calls {
	calls := forwarded.Calls{AddPath: ways[0].prefix()}
	uses := map[forwarded.Edit]int{}
	for _, w := range ways {
		if w.prefix() != calls.AddPath {
			calls.AddPath = ""
		}
		for _, rule := range w.rules() {
			edit, constant := rule.Constant()
			if !constant || edit.Value == "" || edit.IsHost() {
				continue
			}
			edit.Name = strings.ToLower(edit.Name)
			if uses[edit]++; !calls.Own.Replace(edit.Name) {
				calls.Own = append(calls.Own, edit)
			}
		}
	}
	calls.Common = slices.DeleteFunc(slices.Clone(calls.Own), func(e forwarded.Edit) bool { return uses[e] < len(ways) })
	return calls
}

func (w callWay) rules() []forwarded.Rule {
	rules, _ := forwarded.ParseRules(w.listener.RequestHeaders, w.route.RequestHeaders) // The checks of these keys report errors.
	return rules
}

// prefix returns what is put in front of every method. With strip_path, add_path only replaces the names of some services.
func (w callWay) prefix() string {
	if w.route.StripPath {
		return ""
	}
	return strings.TrimSuffix(w.route.AddPath, "/")
}

// headerPath returns the place of a header in the configuration.
func (w callWay) headerPath(name string) string {
	at := w.at
	if _, own := w.route.RequestHeaders[name]; !own {
		if i := strings.LastIndex(at, ".routes["); i >= 0 {
			at = at[:i]
		}
	}
	return namePath(at+".request_headers", name)
}

// hookWays checks the changes to the calls of each upstream with exhook, where mqedge makes some of the calls itself.
func (c *checker) hookWays() {
	all := c.cfg.callWays()
	for _, upstream := range sorted(all) {
		if u := c.cfg.Upstreams[upstream]; u != nil && u.ExHook != nil {
			c.hookPaths(upstream, all[upstream])
			c.hookHeaders(all[upstream])
		}
	}
}

func (c *checker) hookPaths(upstream string, ways []callWay) {
	namesHooks := func(path string) bool { return strings.HasPrefix(path, "/emqx.exhook.") }
	for _, w := range ways {
		other := slices.IndexFunc(ways, func(other callWay) bool { return other.prefix() != w.prefix() })
		switch r := w.route; {
		case r.StripPath && (r.AddPath != "" || slices.ContainsFunc(slices.Concat(r.Path, r.ExactPath), namesHooks)):
			c.errorf(w.at+".strip_path", "upstreams.%s would not recognise these calls as hooks: remove strip_path; "+
				"add_path alone adds a prefix, and exhook.call_as changes the version", upstream)
		case w.prefix() != "" && other >= 0:
			c.errorf(w.at+".add_path", "all calls to a hook server need the same prefix, but %s sends calls to upstreams.%s without this one: "+
				"use only routes with the same add_path for that upstream", ways[other].at, upstream)
		}
	}
}

func (c *checker) hookHeaders(ways []callWay) {
	own, reported := ownCalls(ways).Own, map[string]bool{}
	for _, w := range ways {
		for _, rule := range w.rules() {
			edit, constant := rule.Constant()
			at, sent := w.headerPath(edit.Name), forwarded.Edit{Name: strings.ToLower(edit.Name), Value: edit.Value}
			switch {
			case reported[at] || edit.IsHost():
			case !constant:
				c.warnf(at, "mqedge's own calls to hook servers, such as OnProviderLoaded, have no client and so lack this header: "+
					`write a value without variables, or set it to "" in the route of the hooks`)
			case edit.Value != "" && !slices.Contains(own, sent):
				c.warnf(at, "mqedge's own calls to hook servers, such as OnProviderLoaded, use the value of an earlier listener or route: "+
					"write the same value in each")
			}
			reported[at] = true
		}
	}
}
