package proxy

import (
	"net"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/route"
)

// Routes are the ways that the clients of a listener can take.
type Routes struct {
	Table *route.Table
	// Choices belong to the rules of Table, in the same order. One more is for clients that meet no rule.
	Choices []Choice
	// PassedThrough reads the server name of a TLS connection that does not end here; with TCP without TLS.
	PassedThrough bool
}

// Choice is one of the ways.
type Choice struct {
	Name     string // its conditions, unique in the listener; "" for clients that meet no rule
	Kind     string // the keys of its conditions, for the metrics, which have no names of clients
	Upstream string // its name; "" = refuse or redirect
	Redirect string // where requests are redirected to: "https", or ""
	Share    route.Share
	Route    *Route
}

// RouteStats say how many clients took a route.
type RouteStats struct {
	Name     string  `json:"name"`     // its conditions; "" for clients that meet none
	Share    float64 `json:"share"`    // of the clients that meet the other conditions, in percent
	Upstream string  `json:"upstream"` // "" if the clients are refused or redirected
	Redirect string  `json:"redirect,omitempty"`
	Clients  uint64  `json:"clients_total"`
}

// chooseRoute finds out where the client goes, and sets setup.route.
func (c *conn) chooseRoute(stream *relay.Conn) error {
	routes := c.setup.settings.Routes
	if routes == nil {
		c.setup.route = &c.setup.settings.Route
		return nil
	}
	if routes.PassedThrough {
		if err := c.readServerName(stream); err != nil {
			return err
		}
	}
	if u := c.setup.upgrade; u != nil && routes.Table.ReadsRequests() {
		c.ensureExtra().request = &request{hostOf(u.Host), pathOf(u.Target)}
	}
	client := c.client()
	chosen := routes.choose(&client)
	c.listener.taken.add(chosen)
	c.setup.route = chosen.Route
	if chosen.Upstream == "" {
		return &refusal{reason: reasonNoRoute, status: 403}
	}
	return nil
}

// choose returns the way of a client. Most endpoints take //a and /b/../a for /a, but not all. So a path that is refused in either reading
// is refused.
func (r *Routes) choose(c *route.Client) *Choice {
	chosen := r.find(c)
	if plain := plainPath(c.Path); plain != c.Path && chosen.Upstream != "" {
		same := *c
		same.Path = plain
		return r.find(&same)
	}
	return chosen
}

// plainPath removes repeated slashes, and dot segments as in RFC 3986 section 5.2.4.
func plainPath(p string) string {
	if !strings.Contains(p, "//") && !strings.Contains(p, "/.") {
		return p
	}
	if _, last := path.Split(p); last == "" || last == "." || last == ".." {
		return strings.TrimSuffix(path.Clean(p), "/") + "/"
	}
	return path.Clean(p)
}

// pathOf returns the decoded path of a request's target, as net/http does for other requests.
func pathOf(target string) string {
	if u, err := url.ParseRequestURI(target); err == nil {
		return u.Path
	}
	p, _, _ := strings.Cut(target, "?")
	return p
}

func (r *Routes) find(c *route.Client) *Choice {
	i := r.Table.Find(c)
	if i < 0 {
		i = len(r.Choices) - 1
	}
	return &r.Choices[i]
}

// request is what routes know of the request of HTTP with which a connection began.
type request struct{ host, path string }

// client returns what routes know of the client, also after the setup.
func (c *conn) client() route.Client {
	connect := c.connect.unpack()
	if c.connect.assigned {
		connect.ClientID = "" // its route was chosen without
	}
	client := route.Client{
		Protocol: string(c.protocol()), Source: c.from().Addr(), ServerName: c.serverName(), CommonName: c.commonName(),
		ClientID: connect.ClientID, Username: connect.Username,
	}
	if r := c.readExtra().request; r != nil {
		client.Host, client.Path = r.host, r.path
	}
	return client
}

// WithShares returns the same routes with other shares, one for each rule.
func (r *Routes) WithShares(shares []route.Share) *Routes {
	out := &Routes{Table: r.Table.WithShares(shares), Choices: slices.Clone(r.Choices), PassedThrough: r.PassedThrough}
	for i, s := range shares {
		out.Choices[i].Share = s
	}
	return out
}

// hostOf removes the port of a host.
func hostOf(hostport string) string {
	if host, _, err := net.SplitHostPort(hostport); err == nil {
		return host
	}
	return strings.Trim(hostport, "[]")
}

func (c *Choice) key() takenKey { return takenKey{c.Name, c.Kind, c.Upstream} }

// taken counts clients by the route that they took. A reload keeps the numbers of routes that it does not change.
type taken struct {
	mu     sync.Mutex
	counts map[takenKey]uint64
}

type takenKey struct{ name, kind, upstream string }

func (t *taken) add(c *Choice) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = make(map[takenKey]uint64)
	}
	t.counts[c.key()]++
}

// byKind returns the numbers for the kinds and upstreams of r, with those of routes that are gone: a counter must not decrease.
func (t *taken) byKind(r *Routes) map[takenKey]uint64 {
	if r == nil {
		return nil
	}
	sums := make(map[takenKey]uint64)
	for _, c := range r.Choices {
		sums[takenKey{"", c.Kind, c.Upstream}] = 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, n := range t.counts {
		key.name = ""
		if _, used := sums[key]; used {
			sums[key] += n
		}
	}
	return sums
}

// stats returns the numbers of the routes, or nil without any.
func (t *taken) stats(r *Routes) []RouteStats {
	if r == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]RouteStats, len(r.Choices))
	for i, c := range r.Choices {
		all[i] = RouteStats{Name: c.Name, Upstream: c.Upstream, Redirect: c.Redirect, Share: c.Share.Percent(), Clients: t.counts[c.key()]}
	}
	return all
}
