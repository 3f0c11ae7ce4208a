package access

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/proxy/route"
)

// Routes are the routes of a listener.
type Routes[U any] struct {
	Table *route.Table
	// Choices belong to the rules of Table, in the same order. One more is for clients that meet no rule.
	Choices []Choice[U]
	// PassedThrough says that rules compare the server name of a TLS connection that does not end here.
	PassedThrough bool
}

// Choice is what happens to the clients that meet one rule.
type Choice[U any] struct {
	Name     string // its conditions, unique in the listener; "" for clients that meet no rule
	Kind     string // the keys of its conditions, for the metrics, which have no names of clients
	Upstream string // its name; "" = refuse or redirect
	Redirect string // where requests are redirected to: "https", or ""
	OnlyHTTP bool   // it names the protocol http, and so leaves MQTT over WebSocket to later routes
	Share    route.Share
	Route    *U
	Rewrite  *Rewrite // nil if the route does not change requests itself
}

// WithShares returns the same routes with other shares, one for each rule.
func (r *Routes[U]) WithShares(shares []route.Share) *Routes[U] {
	out := &Routes[U]{Table: r.Table.WithShares(shares), Choices: slices.Clone(r.Choices), PassedThrough: r.PassedThrough}
	for i, s := range shares {
		out.Choices[i].Share = s
	}
	return out
}

// ChoiceOf returns the route for a client that is served already, with the host and the path of its [Decision].
func (r *Routes[U]) ChoiceOf(c *route.Client) *Choice[U] { return &r.Choices[r.find(c, false)] }

// find returns the index into Choices for a client. anyName is as in [Request].
func (r *Routes[U]) find(c *route.Client, anyName bool) int {
	if anyName {
		return r.index(r.Table.FindAnyName(c, func(i int) bool { return !r.Choices[i].refuses() }))
	}
	return r.index(r.Table.Find(c))
}

// index returns the index into Choices for a result of [route.Table.Find].
func (r *Routes[U]) index(found int) int {
	if found < 0 {
		return len(r.Choices) - 1
	}
	return found
}

// decide sets the choice, the host and the path of d.
func (r *Routes[U]) decide(d *Decision[U], request *Request) (err error) {
	c := d.Client.describe(request)
	if r.Table.ReadsHosts() {
		if c.Host, err = hostOf(request.Host); err != nil {
			return err
		}
	}
	if !r.Table.ReadsPaths() || request.Target == "" {
		d.position = r.find(&c, request.AnyName)
		d.Choice, d.Host = &r.Choices[d.position], c.Host
		return nil
	}
	usual, others, err := readingsOf(request.Target)
	if err != nil {
		return err
	}
	d.Host, d.Path = c.Host, usual
	find := func(path string) int {
		c.Path = path
		return r.find(&c, request.AnyName)
	}
	d.position = find(usual)
	d.Choice, err = r.findPath(find, d.position, usual, others)
	return err
}

// findPath returns the route for a path. The endpoint gets the path as it came, and mqedge cannot know how it reads it. So the
// usual reading chooses the upstream only if no other one gets around a route. first is the result of find for the usual one.
func (r *Routes[U]) findPath(find func(path string) int, first int, usual string, others []reading) (_ *Choice[U], err error) {
	chosen := &r.Choices[first]
	if chosen.refuses() {
		return chosen, nil
	}
	// Many servers ignore a slash at the end. That counts only for routes that come before, because routes that permit some paths
	// and refuse the rest name one of the two spellings.
	refusedEarlier := func(path string) *Choice[U] {
		if i := find(toggleSlash(path)); i < first && r.Choices[i].refuses() {
			return &r.Choices[i]
		}
		return nil
	}
	if refusal := refusedEarlier(usual); refusal != nil {
		return refusal, nil
	}
	for _, other := range others {
		i := find(other.path)
		switch choice := cmp.Or(refusedEarlier(other.path), &r.Choices[i]); {
		case choice.refuses():
			return choice, nil
		case choice.Upstream == "": // a redirect reaches no endpoint
			chosen, err = choice, nil
		case chosen.Upstream != "" && (choice.Upstream != chosen.Upstream || choice.Rewrite != chosen.Rewrite) && (other.resolved || i < first):
			err = errPath
		}
	}
	if err != nil {
		return nil, err
	}
	return chosen, nil
}

func (c *Choice[U]) refuses() bool { return c.Upstream == "" && c.Redirect == "" }

// describe returns what rules compare, except for host and path.
func (c *Client) describe(r *Request) route.Client {
	return route.Client{
		Protocol: r.Protocol, Source: c.Addr().Addr(), ServerName: c.ServerName(), CommonName: c.CommonName(),
		ClientID: r.ClientID, Username: r.Username,
	}
}
