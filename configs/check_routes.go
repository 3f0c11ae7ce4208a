package configs

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/mqedge/mqedge/proxy/route"
)

// all is the share of all clients.
const all Percent = 100_000

// condition is one of a route's on texts.
type condition struct {
	key      string
	patterns []string
	file     string
	lacking  string // why no client of the listener has such a text, with a remedy; "" if clients can have it
}

// conditions returns those on texts, in the order of the file format.
func (r *Route) conditions(l *Listener) []condition {
	list := []condition{
		{key: "sni", patterns: r.SNI, file: r.SNIFile}, {key: "client_id", patterns: r.ClientID, file: r.ClientIDFile},
		{key: "username", patterns: r.Username, file: r.UsernameFile}, {key: "client_cn", patterns: r.ClientCN, file: r.ClientCNFile},
		{key: "host", patterns: r.Host, file: r.HostFile}, {key: "path", patterns: r.Path}, {key: "exact_path", patterns: r.ExactPath},
	}
	for i := range list {
		list[i].lacking = l.lacking(list[i].key, cmp.Or(r.Protocol, l.Protocol))
	}
	return list
}

// lacking returns why clients with a protocol have no text for a condition.
func (l *Listener) lacking(key, protocol string) string {
	certificates := l.TLS != nil && l.TLS.ClientAuth != "none" || l.ProxyProtocol != nil
	switch {
	case key == "sni" && l.TLS == nil && l.ProxyProtocol == nil && protocol != "tcp":
		return "clients send a server name (SNI) only with TLS: add tls to the listener, or remove this key"
	case (key == "client_id" || key == "username") && protocol != "mqtt" && protocol != "mqtt_ws" && protocol != "auto":
		return fmt.Sprintf("protocol %s does not read the MQTT CONNECT packet: set protocol to mqtt, or remove this key", protocol)
	case key == "client_cn" && !certificates:
		return "the listener does not request client certificates: set tls.client_auth to request or require, or remove this key"
	case (key == "host" || isPath(key)) && !sendsRequests(protocol):
		return noRequests(protocol)
	}
	return ""
}

func isHost(key string) bool { return key == "sni" || key == "host" }

func isPath(key string) bool { return key == "path" || key == "exact_path" }

// routes checks the routes of a listener.
func (c *checker) routes(l *Listener, path string) {
	if l.Upstream == "" && len(l.Routes) == 0 && l.Redirect == "" && !c.failed(path+".routes") && !c.failed(path+".upstream") {
		c.missing(path+".upstream", "write the name of one of the upstreams")
	}
	shares := map[string]Percent{} // by group
	for i, r := range l.Routes {
		at := fmt.Sprintf("%s.routes[%d]", path, i)
		for _, cond := range r.conditions(l) {
			c.condition(cond, at)
		}
		c.protocolOf(l, &l.Routes[i], at)
		c.destination(l, &l.Routes[i], at)
		c.rewrite(&l.Routes[i], cmp.Or(r.Protocol, l.Protocol), at)
		checkList(c, at+".source_file", r.SourceFile, AddressList())
		if r.Share == all || c.failed(at+".share") {
			continue
		}
		group := r.Group()
		before := shares[group]
		if before+r.Share > all {
			c.errorf(at+".share", "the shares of this route and the routes before it add up to %s: make this share at most %s",
				formatPercent(int64(before+r.Share)), formatPercent(int64(all-before)))
		}
		shares[group] = min(before+r.Share, all)
	}
	if len(l.Routes) > 0 && !slices.ContainsFunc(c.problems, func(p Problem) bool { return !p.Warning && strings.HasPrefix(p.Path, path+".routes") }) {
		c.unreachable(l, path)
	}
}

// destination checks that a route says one thing to do with its clients, which is possible.
func (c *checker) destination(l *Listener, r *Route, at string) {
	redirect := at + ".redirect"
	switch {
	case c.failed(at+".upstream") || c.failed(redirect) || c.failed(at+".refuse"):
	case r.Upstream == "" && r.Redirect == "" && !r.Refuse:
		c.missing(at+".upstream", "write the name of one of the upstreams, or use redirect: https or refuse: true instead")
	case r.Refuse && (r.Upstream != "" || r.Redirect != ""):
		c.errorf(at+".refuse", "a route that refuses clients cannot also have upstream or redirect: keep only one of these keys")
	case r.Redirect == "":
	case r.Upstream != "":
		c.errorf(redirect, "a route cannot have both redirect and upstream: remove one of them")
	case l.Protocol != "http" && l.Protocol != "auto" || r.Protocol != "" && r.Protocol != "http":
		c.errorf(redirect, "only HTTP requests can be redirected: set protocol to http, or remove redirect")
	case l.TLS != nil:
		c.errorf(redirect, "clients of this listener already use https, so the redirect would loop: remove either redirect or tls")
	}
}

// unreachable looks for routes that no client takes, and for clients without a route.
func (c *checker) unreachable(l *Listener, path string) {
	everybody, protocols, byProtocol := false, l.Protocols(), map[[2]string]*takenClients{} // clients of another protocol take other routes
	for i := range l.Routes {
		r, conditions := &l.Routes[i], l.Routes[i].compared(l)
		key := [2]string{protocols[r.Upstream], r.Protocol}
		if l.Protocol != "auto" {
			key[0] = l.Protocol // all clients, also those that are refused or redirected
		}
		if byProtocol[key] == nil {
			byProtocol[key] = new(takenClients)
		}
		earlier := byProtocol[key]
		if earlier.haveAll(r, conditions) {
			c.warnf(fmt.Sprintf("%s.routes[%d]", path, i), "this route is unreachable, because earlier routes match all of its clients: "+
				"remove it, or move it up if its clients should bypass those routes")
		}
		earlier.add(r, conditions)
		everybody = everybody || earlier.everybody
	}
	if l.Upstream == "" && len(l.Routes) > 0 && !everybody {
		c.warnf(path+".routes", "clients that match no route are refused: "+
			"add a last route {refuse: true} if that is intended, or set the listener's upstream to admit all of them")
	}
}

// condition checks that clients can meet a condition, and its file.
func (c *checker) condition(cond condition, at string) {
	key, file := at+"."+cond.key, at+"."+cond.key+"_file"
	format := NameList()
	if isHost(cond.key) {
		format = HostList()
	}
	defer checkList(c, file, cond.file, format) // It does nothing if the key turns out to be an error.
	if cond.lacking != "" {
		problem := c.errorf
		if cond.key == "client_cn" { // the route is ready for the day when there are certificates
			problem = c.warnf
		}
		if len(cond.patterns) > 0 {
			problem(key, "%s", cond.lacking)
		}
		if cond.file != "" {
			problem(file, "%s", cond.lacking)
		}
		return
	}
	for i, pattern := range cond.patterns {
		if mistake := patternMistake(cond.key, pattern); mistake != "" {
			c.warnf(fmt.Sprintf("%s[%d]", key, i), "%s %s", quote(pattern), mistake)
		}
		if isPath(cond.key) && strings.Contains(pattern, "?") {
			c.errorf(fmt.Sprintf("%s[%d]", key, i), "paths are matched without the query string: remove the ? and what follows it")
		}
		if decoded, err := url.PathUnescape(pattern); isPath(cond.key) && err == nil && decoded != pattern {
			c.warnf(fmt.Sprintf("%s[%d]", key, i), "paths are matched after percent-decoding: write %q", decoded)
		}
	}
}

// patternMistake returns the warning that a value of a condition would get in a list file, with the remedy for a route, or "".
func patternMistake(key, pattern string) string {
	// Punctuation is ordinary in a common name such as "Acme, Inc.", and in a path such as /~user.
	hasOrdinaryPunctuation := key == "client_cn" || isPath(key)
	// The decoder has reported curly quotes, and a value that it has refused is empty here.
	isReported := pattern == "" || curlyQuoted.MatchString(pattern)
	if hasOrdinaryPunctuation || isReported {
		return ""
	}
	mistake := cmp.Or(encodingMistake(pattern, nil), mistakeInName(pattern).forRoute())
	switch {
	case isHost(key):
		return cmp.Or(mistake, mistakeInHost(pattern).forRoute())
	case mistake == "":
		return ""
	}
	// Some platforms have client ids such as "a1|securemode=2,signmethod=hmacsha1|". Following the remedy would break their route.
	return fmt.Sprintf("%s (if names really look like this, the route works; to silence this warning, move the value to a %s_file, "+
		"after the line %q)", mistake, key, literalLine)
}

// takenClients are those that routes have taken. To keep the check fast for thousands of routes, they are only known for routes with one condition, and for
// identical ones.
type takenClients struct {
	everybody bool
	shares    Percent // of routes without another condition
	sources   route.Networks
	texts     map[string]*route.Patterns // by condition
	routes    map[string]bool            // by group
}

// add adds the clients of r, which has these conditions on texts.
func (t *takenClients) add(r *Route, conditions []condition) {
	source, files := len(r.Source) > 0 || r.SourceFile != "", r.SourceFile != ""
	for _, cond := range conditions {
		files = files || cond.file != ""
	}
	if len(conditions) == 0 && !source {
		if t.shares += r.Share; r.Share == all || t.shares == all {
			t.everybody = true
		}
	}
	if r.Share < all || files { // a file can change
		return
	}
	if t.routes == nil {
		t.texts, t.routes = map[string]*route.Patterns{}, map[string]bool{}
	}
	t.routes[r.Group()] = true
	switch {
	case len(conditions) == 0:
		for _, p := range r.Source {
			t.sources.Add(p)
		}
	case len(conditions) == 1 && !source:
		key := conditions[0].key
		if t.texts[key] == nil {
			t.texts[key] = new(route.Patterns)
		}
		for _, pattern := range conditions[0].patterns {
			t.texts[key].Add(pattern)
		}
	}
}

// haveAll reports whether all clients that meet the conditions of r are among them.
func (t *takenClients) haveAll(r *Route, conditions []condition) bool {
	if t.everybody || t.routes[r.Group()] {
		return true
	}
	covered := func(p netip.Prefix) bool { return t.sources.Covers(p) }
	if r.SourceFile == "" && len(r.Source) > 0 && every(r.Source, covered) {
		return true
	}
	for _, cond := range conditions {
		if taken := t.texts[cond.key]; taken != nil && cond.file == "" && every(cond.patterns, taken.Match) {
			return true
		}
	}
	return false
}

func every[T any](list []T, is func(T) bool) bool {
	for _, v := range list {
		if !is(v) {
			return false
		}
	}
	return true
}

// compared returns the conditions that are not empty, with their patterns in the form in which clients are compared with them.
func (r *Route) compared(l *Listener) []condition {
	var out []condition
	for _, cond := range r.conditions(l) {
		switch cond.key {
		case "sni", "host":
			cond.patterns = route.HostNames(cond.patterns)
		case "path":
			cond.patterns = r.Paths()
		case "exact_path": // a part of path
			continue
		}
		if len(cond.patterns) > 0 || cond.file != "" {
			out = append(out, cond)
		}
	}
	return out
}
