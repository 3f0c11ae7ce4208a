package access

import (
	"cmp"
	"slices"

	"github.com/mqedge/mqedge/proxy/route"
)

// Routes decide where each client of a listener goes. A route is a rule in Table (the conditions) with its [Choice] (the action). U is the
// caller's type for an upstream.
type Routes[U any] struct {
	Table *route.Table
	// Choices has one entry for each rule of Table, in the same order, and a last entry for clients that match no rule.
	Choices []Choice[U]
	// PassedThrough is set if a TCP listener passes TLS through, and has rules on the server name. mqedge then reads the ClientHello.
	PassedThrough bool
}

// Choice is what happens to the clients that match one rule: they go to an upstream, are redirected, or are refused.
type Choice[U any] struct {
	Name     string      // the rule's conditions as text, unique in the listener; "" for clients that match no rule
	Kind     string      // only the keys of the conditions, for metric labels, which must not name clients
	Upstream string      // the upstream's name; "" = refuse or redirect
	Redirect string      // where requests are redirected to: "https", or ""
	OnlyHTTP bool        // the rule says `protocol: http`; MQTT over WebSocket goes to later routes
	Share    route.Share // the part of the clients that the rule takes
	Route    *U          // the upstream that Upstream names, not a route
	Rewrite  *Rewrite    // nil if the route does not change requests itself
}

// WithShares returns the same routes with other shares, one for each rule.
func (r *Routes[U]) WithShares(shares []route.Share) *Routes[U] {
	out := &Routes[U]{Table: r.Table.WithShares(shares), Choices: slices.Clone(r.Choices), PassedThrough: r.PassedThrough}
	for i, s := range shares {
		out.Choices[i].Share = s
	}
	return out
}

// ChoiceOf returns the choice that a connected client would get now. c must have the host and the path from the client's [Decision].
func (r *Routes[U]) ChoiceOf(c *route.Client) *Choice[U] { return &r.Choices[r.find(c)] }

// find returns an index into Choices.
func (r *Routes[U]) find(c *route.Client) int { return r.index(r.Table.Find(c)) }

// findForRequest is like find, but can also predict the route before CONNECT has arrived; see [Request].AnyName.
func (r *Routes[U]) findForRequest(c *route.Client, request *Request) int {
	if request.AnyName {
		return r.index(r.Table.FindAnyName(c, func(i int) bool { return !r.Choices[i].refuses() }))
	}
	return r.find(c)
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
	c := d.Client.valuesForRouting(request)
	if r.Table.ReadsHosts() {
		if c.Host, err = hostOf(request.Host); err != nil {
			return err
		}
	}
	if !r.Table.ReadsPaths() || request.Target == "" {
		d.matchIndex = r.findForRequest(&c, request)
		d.Choice, d.Host = &r.Choices[d.matchIndex], c.Host
		return nil
	}
	normalised, others, err := interpretationsOf(request.Target)
	if err != nil {
		return err
	}
	d.Host, d.Path = c.Host, normalised
	find := func(path string) int {
		c.Path = path
		return r.findForRequest(&c, request)
	}
	d.matchIndex = find(normalised)
	d.Choice, err = r.findPath(find, d.matchIndex, normalised, others)
	return err
}

// findPath returns the choice for a path. Web servers interpret paths differently: some read /public/..;/admin as /admin. The endpoint gets
// the path unchanged, so every [interpretation] is checked. The normalised path's route, at matchIndex, is only the default:
//   - If another interpretation is refused or redirected, so is the request.
//   - If another interpretation gets a different upstream or rewrite, the path may be refused as ambiguous. It is refused if the other
//     route comes earlier and would be bypassed, or if removing dot segments leads there, as in the example.
func (r *Routes[U]) findPath(find func(path string) int, matchIndex int, normalised string, others []interpretation) (_ *Choice[U], err error) {
	chosen := &r.Choices[matchIndex]
	if chosen.refuses() {
		return chosen, nil
	}
	// Many servers treat /admin and /admin/ alike, so a route that refuses one spelling also refuses the other. This applies only to routes
	// before matchIndex. Otherwise a final catch-all refusal would block every path that is permitted in only one spelling.
	refusedEarlier := func(path string) *Choice[U] {
		if i := find(toggleSlash(path)); i < matchIndex && r.Choices[i].refuses() {
			return &r.Choices[i]
		}
		return nil
	}
	if refusal := refusedEarlier(normalised); refusal != nil {
		return refusal, nil
	}
	for _, other := range others {
		i := find(other.path)
		switch choice := cmp.Or(refusedEarlier(other.path), &r.Choices[i]); {
		case choice.refuses():
			return choice, nil
		case choice.Upstream == "": // A redirect reaches no endpoint, so it clears an earlier errPath.
			chosen, err = choice, nil
		case chosen.hasUpstream():
			differs := choice.Upstream != chosen.Upstream || choice.Rewrite != chosen.Rewrite
			bypassesEarlierRoute := i < matchIndex
			if differs && (bypassesEarlierRoute || other.dotsRemoved) {
				err = errPath
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return chosen, nil
}

func (c *Choice[U]) refuses() bool { return c.Upstream == "" && c.Redirect == "" }

func (c *Choice[U]) hasUpstream() bool { return c.Upstream != "" }

// valuesForRouting leaves the host and the path empty.
func (c *Client) valuesForRouting(r *Request) route.Client {
	return route.Client{
		Protocol: r.Protocol, Source: c.Addr().Addr(), ServerName: c.ServerName(), CommonName: c.CommonName(),
		ClientID: r.ClientID, Username: r.Username,
	}
}
