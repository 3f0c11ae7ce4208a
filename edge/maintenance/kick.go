package maintenance

import (
	"context"
	"net/url"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy/group"
	"github.com/mqedge/mqedge/proxy/served"
)

// KickOptions say what happens to a group of clients.
type KickOptions struct {
	Lasts  time.Duration // How long the group is kept out. With 0 its clients can connect again.
	Local  bool          // The kick applies only to this edge.
	DryRun bool          // The clients are only counted.
}

// Kicking is what the kick of a group has done, or would do.
type Kicking struct {
	Outcome
	Matching int         `json:"matching"`        // The sum for all edges.
	Ban      *intent.Ban `json:"block,omitempty"` // It is nil in a dry run, and if the clients can connect again.
	// Edges has this edge first, and then the others that the kick concerns.
	Edges []EdgeKick `json:"edges"`
	// These are as in [Progress].
	Uncounted      []string `json:"uncounted"`
	PresumedAgents []string `json:"presumed_agents,omitempty"`
}

// EdgeKick is the part of one edge. The state [Complete] means that it has counted its clients and, except in a dry run, applied the kick.
// An edge that is [TooOld] ignores kicks and bans of groups.
type EdgeKick struct {
	Edge     string      `json:"edge"` // Its host. It is empty without gossip.
	State    ReportState `json:"state"`
	Matching int         `json:"matching"` // Its connections that matched just before the kick.
}

// kickRequest asks an edge to count the connections of a group or, if it has the record of a kick, to apply that.
type kickRequest struct {
	ID     uint64          `json:"id"`
	Filter string          `json:"filter,omitempty"` // The parameters of the API.
	Record *records.Record `json:"record,omitempty"`
}

// Kick counts the connections of a group on all edges, and then closes them. It waits for the other edges, but not for long: gossip
// also brings the kick to those that do not respond.
func (c *Coordinator) Kick(ctx context.Context, f group.Filter, o KickOptions) (Kicking, error) {
	c.mu.Lock()
	b := c.book(time.Now())
	err := b.CheckKick(f, o.Lasts)
	c.mu.Unlock()
	if err != nil {
		return Kicking{}, err
	}
	k, members := c.exchange.countGroup(ctx, f, b, o.Local)
	if o.DryRun || ctx.Err() != nil {
		return k, ctx.Err()
	}
	var record records.Record
	k.Outcome, err = c.command(o.Local, time.Now(), func(b *intent.Book) (err error) {
		record, err = b.Kick(f, o.Lasts, o.Local)
		return err
	}, func(s *snapshot) {
		if ban, found := s.state.Bans.Of(f); found && o.Lasts > 0 {
			k.Ban = &ban
		}
	})
	if err != nil {
		return Kicking{}, err
	}
	if k.Ban == nil {
		k.Unsaved = "" // A restart closes the connections anyway.
	}
	request := func(_ int, id uint64) message { return message{Kick: &kickRequest{ID: id, Record: &record}} }
	for i, r := range c.exchange.askAll(ctx, members, request) {
		if r.State != Complete { // An edge is complete only if it has both counted its clients and applied the kick.
			k.Edges[1+i].State = r.State
		}
	}
	return k, nil
}

// countGroup returns the result of a dry run, and the members that it has asked. Their parts follow that of this edge, in the same order.
func (x *Exchange) countGroup(ctx context.Context, f group.Filter, b *intent.Book, local bool) (k Kicking, members []string) {
	a := x.roster.audienceOf(&b.View, local, b.Now)
	k = Kicking{Outcome: Outcome{On: scope(&b.View, local)}, Edges: []EdgeKick{{Edge: a.self}}, Uncounted: a.uncounted, PresumedAgents: a.presumedAgents}
	k.Edges[0].Matching, k.Edges[0].State = x.countMatching(f)
	var tooOld []EdgeKick
	for _, p := range a.edges {
		mayKnowGroups := p.knowsGroups || p.role == undecided
		if !mayKnowGroups {
			tooOld = append(tooOld, EdgeKick{Edge: p.Host, State: TooOld})
			continue
		}
		members = append(members, p.Name)
		k.Edges = append(k.Edges, EdgeKick{Edge: p.Host})
	}
	query := f.Query().Encode()
	request := func(_ int, id uint64) message { return message{Kick: &kickRequest{ID: id, Filter: query}} }
	for i, r := range x.askAll(ctx, members, request) {
		k.Edges[1+i].State = r.State
		k.Edges[1+i].Matching = r.Matching
	}
	k.Edges = append(k.Edges, tooOld...)
	for _, e := range k.Edges {
		k.Matching += e.Matching
	}
	return k, members
}

// countMatching counts the connections of a group that are not closing yet.
func (x *Exchange) countMatching(f group.Filter) (n int, state ReportState) {
	conns, state := x.own.connections()
	for conn := range conns {
		traits := conn.Traits()
		if f.Matches(&traits) && conn.Info().State != served.Closing {
			n++
		}
	}
	return n, state
}

// serveKick responds to the request of another edge. A filter that this version cannot parse comes from a later one, so this edge is too old for it.
func (c *Coordinator) serveKick(r *kickRequest, now time.Time) *forecastResponse {
	response := &forecastResponse{ID: r.ID}
	if r.Record != nil {
		response.State = c.applyKick(*r.Record, now)
		return response
	}
	query, malformed := url.ParseQuery(r.Filter)
	f, unknown := group.ParseStrictly(query)
	if malformed != nil || unknown != nil {
		response.State = TooOld
		return response
	}
	response.Matching, response.State = c.exchange.countMatching(f)
	return response
}

// applyKick puts the shared kick or ban of another edge in force without waiting for gossip. The state is [TooOld] for any other record, and [Unaware]
// if the record does not apply here afterwards.
func (c *Coordinator) applyKick(r records.Record, now time.Time) ReportState {
	c.mu.Lock()
	defer c.mu.Unlock()
	isKickOrBan := r.Kind == intent.KindKick || r.Kind == intent.KindBan || r.Kind == intent.KindGroupBan
	if r.Local || !isKickOrBan {
		return TooOld
	}
	c.o.Store.Merge(r, now)
	c.step(now)
	stored, found := c.o.Store.Get(r.Kind, r.Key, false, now)
	inForce := found && stored.Applies(now)
	if !inForce || !c.latest.Load().view.Shared {
		return Unaware
	}
	return c.countState()
}
