package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func (s *Server) drain(w http.ResponseWriter, r *http.Request) {
	how, err := parseDrain(r.URL.Query())
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	s.change(w, r, true, how.Local, func(upstream, endpoint string) error { return s.o.Control.Drain(upstream, endpoint, how) })
}

func (s *Server) enable(w http.ResponseWriter, r *http.Request) {
	local, err := parseFlag(r.URL.Query(), "local")
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	s.change(w, r, false, local, func(upstream, endpoint string) error { return s.o.Control.Enable(upstream, endpoint, local) })
}

// parseDrain reads the parameters over, keep and local.
func parseDrain(q url.Values) (how Drain, err error) {
	if text := q.Get("over"); text != "" {
		over, err := time.ParseDuration(text)
		if err != nil || over < 0 {
			return how, fmt.Errorf("over=%q is no time: write for example 30s", text)
		}
		how.Over = &over
	}
	if how.Keep, err = parseFlag(q, "keep"); err == nil {
		how.Local, err = parseFlag(q, "local")
	}
	return how, err
}

// change drains or enables the endpoint that the request names.
func (s *Server) change(w http.ResponseWriter, r *http.Request, draining, local bool, do func(upstream, endpoint string) error) {
	upstream, endpoint := r.PathValue("upstream"), r.PathValue("endpoint")
	address, missing := addressOf(s.o.Source.Upstreams(), upstream, endpoint)
	if missing != "" && draining { // a drained one may be enabled while it is absent
		fail(w, http.StatusNotFound, missing)
		return
	}
	if err := do(upstream, address); err != nil {
		if missing != "" {
			fail(w, http.StatusNotFound, missing)
			return
		}
		fail(w, http.StatusConflict, err.Error())
		return
	}
	result := map[string]any{"upstream": upstream, "endpoint": address, "draining": draining}
	if on := s.o.Control.DrainsOn(local); on != "" {
		result["on"] = on
	}
	answer(w, http.StatusOK, result)
}

// addressOf returns the address of an endpoint that is given by its address or its name. If there is none, or several have the name, missing says so, and the
// address is the given text.
func addressOf(upstreams []Upstream, upstream, endpoint string) (address, missing string) {
	i := slices.IndexFunc(upstreams, func(u Upstream) bool { return u.Name == upstream })
	if i < 0 {
		var names []string
		for _, u := range upstreams {
			names = append(names, u.Name)
		}
		return endpoint, fmt.Sprintf("there is no upstream %.80q: there are %s", upstream, known(names))
	}
	var all, named []string
	for _, e := range upstreams[i].Endpoints {
		if e.Address == endpoint {
			return endpoint, ""
		}
		all = append(all, e.Label())
		if e.Name == endpoint && endpoint != "" {
			named = append(named, e.Address)
		}
	}
	switch len(named) {
	case 0:
		return endpoint, fmt.Sprintf("upstream %s has no endpoint %.80q: there are %s", upstream, endpoint, known(all))
	case 1:
		return named[0], ""
	}
	return endpoint, fmt.Sprintf("%d endpoints of upstream %s have the name %.80q: write an address, %s, or `--host %s` for all", len(named), upstream, endpoint,
		strings.Join(named, " or "), endpoint)
}

// Label returns the name and the address.
func (e *Endpoint) Label() string { return strings.TrimSpace(e.Name + " " + e.Address) }

// HostDrain is what a drain of a host, or its end, has changed.
type HostDrain struct {
	Host      string         `json:"host"`
	Draining  bool           `json:"draining"`
	On        string         `json:"on,omitempty"` // which edges; "" if there is only one
	Endpoints []HostEndpoint `json:"endpoints"`
}

// HostEndpoint is an endpoint on a host.
type HostEndpoint struct {
	Upstream string `json:"upstream"`
	Endpoint string `json:"endpoint"` // its address
	Name     string `json:"name,omitempty"`
}

func (s *Server) drainHost(w http.ResponseWriter, r *http.Request) {
	how, err := parseDrain(r.URL.Query())
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	s.changeHost(w, HostDrain{Host: r.PathValue("host"), Draining: true, On: s.o.Control.DrainsOn(how.Local)}, func(e HostEndpoint) error {
		return s.o.Control.Drain(e.Upstream, e.Endpoint, how)
	})
}

func (s *Server) enableHost(w http.ResponseWriter, r *http.Request) {
	local, err := parseFlag(r.URL.Query(), "local")
	if err != nil {
		fail(w, http.StatusBadRequest, err.Error())
		return
	}
	s.changeHost(w, HostDrain{Host: r.PathValue("host"), On: s.o.Control.DrainsOn(local)}, func(e HostEndpoint) error {
		return s.o.Control.Enable(e.Upstream, e.Endpoint, local)
	})
}

// changeHost drains or enables all endpoints of a host.
func (s *Server) changeHost(w http.ResponseWriter, result HostDrain, do func(HostEndpoint) error) {
	var hosts []string
	result.Endpoints, hosts = s.onHost(result.Host)
	if len(result.Endpoints) == 0 {
		fail(w, http.StatusNotFound, fmt.Sprintf("no endpoint is on host %.80q: there are %s", result.Host, known(hosts)))
		return
	}
	for i, e := range result.Endpoints {
		if err := do(e); err != nil {
			fail(w, http.StatusConflict, fmt.Sprintf("%s of upstream %s: %v; %d of %d endpoints of the host are done", e.Endpoint, e.Upstream, err, i, len(result.Endpoints)))
			return
		}
	}
	answer(w, http.StatusOK, result)
}

// onHost returns the endpoints whose host or name this is, with those that are drained and absent, and all hosts.
func (s *Server) onHost(host string) (found []HostEndpoint, hosts []string) {
	add := func(upstream, address, name string) {
		e := HostEndpoint{upstream, address, name}
		if own := address[:max(strings.LastIndexByte(address, ':'), 0)]; !slices.Contains(hosts, own) {
			hosts = append(hosts, own)
		}
		if host != "" && (balancer.IsOnHost(address, host) || name == host) && !slices.Contains(found, e) {
			found = append(found, e)
		}
	}
	for _, u := range s.o.Source.Upstreams() {
		for _, e := range u.Endpoints {
			add(u.Name, e.Address, e.Name)
		}
	}
	for _, d := range s.o.Source.Drains().Drained {
		add(d.Upstream, d.Endpoint, d.Name)
	}
	return found, hosts
}

// Drain stops new connections to an endpoint and begins to move its clients to others. On names the edges that drain it, or is "" if
// there is only one.
func (c *Client) Drain(ctx context.Context, upstream, endpoint string, how Drain) (on string, err error) {
	return c.changeEndpoint(ctx, endpointPath(upstream, endpoint, "drain")+how.query())
}

// Enable puts an endpoint back into use. On is as for Drain.
func (c *Client) Enable(ctx context.Context, upstream, endpoint string, local bool) (on string, err error) {
	return c.changeEndpoint(ctx, endpointPath(upstream, endpoint, "enable")+Drain{Local: local}.query())
}

func (c *Client) changeEndpoint(ctx context.Context, path string) (on string, err error) {
	var said struct {
		On string `json:"on"`
	}
	err = c.call(ctx, http.MethodPost, path, &said)
	return said.On, err
}

// DrainHost is Drain for all endpoints of a host, in all upstreams.
func (c *Client) DrainHost(ctx context.Context, host string, how Drain) (result HostDrain, err error) {
	err = c.call(ctx, http.MethodPost, "/api/v1/hosts/"+url.PathEscape(host)+"/drain"+how.query(), &result)
	return result, err
}

// EnableHost is Enable for all endpoints of a host.
func (c *Client) EnableHost(ctx context.Context, host string, local bool) (result HostDrain, err error) {
	err = c.call(ctx, http.MethodPost, "/api/v1/hosts/"+url.PathEscape(host)+"/enable"+Drain{Local: local}.query(), &result)
	return result, err
}

// Drains requests what is drained by hand.
func (c *Client) Drains(ctx context.Context) (d Drains, err error) {
	err = c.call(ctx, http.MethodGet, "/api/v1/drains", &d)
	return d, err
}

// query returns the parameters of a request, with the question mark.
func (d Drain) query() string {
	q := url.Values{}
	if d.Over != nil {
		q.Set("over", d.Over.String())
	}
	if d.Keep {
		q.Set("keep", "true")
	}
	if d.Local {
		q.Set("local", "true")
	}
	if len(q) == 0 {
		return ""
	}
	return "?" + q.Encode()
}

func endpointPath(upstream, endpoint, action string) string {
	return "/api/v1/upstreams/" + url.PathEscape(upstream) + "/endpoints/" + url.PathEscape(endpoint) + "/" + action
}

// Has reports whether a drained endpoint is one of the host's.
func (h HostDrain) Has(d DrainedEndpoint) bool {
	return slices.ContainsFunc(h.Endpoints, func(e HostEndpoint) bool { return e.Upstream == d.Upstream && e.Endpoint == d.Endpoint })
}

// Upstreams returns the names of the endpoints' upstreams.
func (h HostDrain) Upstreams() (names []string) {
	for _, e := range h.Endpoints {
		names = append(names, e.Upstream)
	}
	return names
}

// Left is how many connections some drained endpoints have.
type Left struct {
	Endpoints int
	Here      int // connections of the edge that answers
	Others    int // other edges that share drains
	Reported  int // those of them that have said how many connections they have
	Elsewhere int // connections of these
}

// LeftAt adds up the connections of the chosen endpoints.
func LeftAt(d Drains, chosen func(DrainedEndpoint) bool) Left {
	l := Left{Others: max(len(d.Edges)-1, 0)}
	l.Reported = l.Others
	for _, one := range d.Drained {
		if !chosen(one) {
			continue
		}
		l.Endpoints++
		l.Here += int(one.Connections)
		l.Reported = min(l.Reported, len(one.Elsewhere))
		for _, e := range one.Elsewhere {
			l.Elsewhere += e.Connections
		}
	}
	return l
}

// String says which edges are known to be empty, once Here and Elsewhere are 0.
func (l Left) String() string {
	const here = "no connection is left on this edge"
	switch {
	case l.Others == 0:
		return here
	case l.Reported == 0:
		return here + "; the others have not said how many they have"
	case l.Reported < l.Others:
		return fmt.Sprintf("%s, nor on %d of %d others; the rest has not said how many it has", here, l.Reported, l.Others)
	}
	return here + ", nor on the others"
}
