package maintenance

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance/evict"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/proxy/group"
)

var errUpgrading = errors.New("mqedge is being upgraded: try again in a moment")

// AllEdges is [Outcome].On for a shared command. [Drains] names the edges that it does not reach.
const AllEdges = "all edges"

// Outcome is what every command says about its reach.
type Outcome struct {
	// On says for people which edges the command affects. It is empty if this process is not a member of gossip.
	On string `json:"on,omitempty"`
	// Unsaved says why a restart will end the effect of the command. It is empty if the command is in the state file.
	Unsaved string `json:"unsaved,omitempty"`
	// SaveError is what Options.Save has returned. Only the process that ran the command has it.
	SaveError error `json:"-"`
	// Override is set if the command forces a move or cancels a rebalance. A version that cannot do that never sets it.
	Override *Override `json:"override,omitempty"`
}

// Override says which edges ignore that a move is forced, or that a rebalance is canceled.
type Override struct {
	TooOld []string `json:"too_old"` // Their hosts.
}

// Change is what a drain or its end has changed.
type Change struct {
	Outcome
	Endpoints []Endpoint `json:"endpoints"` // On this edge.
	// Command identifies a drain for [Coordinator.Progress]. It is empty for anything else.
	Command string `json:"command,omitempty"`
	// Emptied are the upstreams of these endpoints in which no endpoint is left for clients.
	Emptied []string `json:"emptied,omitempty"`
	// LeftOut are the unnamed endpoints at the address of a host that may belong to another node.
	LeftOut []Endpoint `json:"left_out,omitempty"`
	// Doubtful are the broker endpoints of this edge whose clients stay, although they may be on the drained node.
	Doubtful []Endpoint `json:"doubtful,omitempty"`
	// OfNode is the full name of the node, if the command means one.
	OfNode string `json:"-"`
}

// Endpoint is an endpoint that a command names.
type Endpoint struct {
	Upstream string `json:"upstream"`
	Endpoint string `json:"endpoint"` // Its address.
	Name     string `json:"name,omitempty"`
	Node     string `json:"node,omitempty"`
}

// command runs write, puts its result in force, and saves it. After is called with the state that results.
func (c *Coordinator) command(local bool, now time.Time, write func(*intent.Book) error, after func(*snapshot)) (Outcome, error) {
	o, err := c.apply(local, now, write, after)
	if err != nil {
		return o, err
	}
	if err := c.o.Save(); err != nil { // The command stays in force: a full disk must not keep an operator from draining a node.
		o.SaveError = err
		o.Unsaved = err.Error()
	}
	return o, nil
}

// moveCommand runs a command about a move. Overrides says whether it forces or cancels one in a way that older edges do not know.
func (c *Coordinator) moveCommand(local, overrides bool, now time.Time, write func(*intent.Book) error) (Outcome, error) {
	var override *Override
	o, err := c.command(local, now, func(b *intent.Book) error {
		if overrides {
			override = c.roster.audienceOf(&b.View, local, now).override()
		}
		return write(b)
	}, nil)
	o.Override = override
	return o, err
}

// apply is the part of a command that needs the lock. It fails once the next process has got the state.
func (c *Coordinator) apply(local bool, now time.Time, write func(*intent.Book) error, after func(*snapshot)) (Outcome, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.frozen {
		return Outcome{}, errUpgrading
	}
	b := c.book(now)
	o := Outcome{On: scope(&b.View, local)}
	if err := write(b); err != nil {
		return o, err
	}
	c.step(now)
	c.Wake()
	if after != nil {
		after(c.latest.Load())
	}
	return o, nil
}

// scope returns the text of [Outcome].On for a command with or without --local.
func scope(v *intent.View, local bool) string {
	switch {
	case v.Shared && !local:
		return AllEdges
	case v.Member:
		return "this edge alone"
	}
	return ""
}

// Preview returns what [Coordinator.Drain] would change, and changes nothing.
func (c *Coordinator) Preview(t intent.Target, local bool, now time.Time) (Change, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.book(now)
	_, change, err := find(b.Desired(), t)
	change.On = scope(&b.View, local)
	return change, err
}

// find returns the target that an operator means, with its endpoints and the upstreams that its drain leaves empty.
func find(s intent.State, t intent.Target) (intent.Target, Change, error) {
	t, err := s.Find(t)
	if err != nil {
		return t, Change{}, err
	}
	return t, Change{
		Endpoints: endpointsOf(s.Of(t)), Emptied: s.EmptiedBy(t), LeftOut: endpointsOf(s.LeftOut(t)), Doubtful: endpointsOf(s.Doubtful(t)), OfNode: t.Node,
	}, nil
}

func endpointsOf(states []intent.EndpointState) (endpoints []Endpoint) {
	for _, e := range states {
		endpoints = append(endpoints, Endpoint{e.Upstream, e.Address, e.Name, e.Node})
	}
	return endpoints
}

// Drain stops new connections to an endpoint, a node or a host, and evicts its clients unless they are to stay.
func (c *Coordinator) Drain(t intent.Target, how intent.How, now time.Time) (change Change, err error) {
	o, err := c.moveCommand(how.Local, how.Force, now, func(b *intent.Book) (err error) {
		t, change, err = find(b.Desired(), t)
		if err != nil {
			return err
		}
		command, err := b.Drain(t, how)
		change.Command = encodeCommand(command)
		return err
	})
	change.Outcome = o
	return change, err
}

// Enable ends the drain of an endpoint, a node or a host. Clients that have not been evicted yet stay.
func (c *Coordinator) Enable(t intent.Target, local bool, now time.Time) (change Change, err error) {
	o, err := c.command(local, now, func(b *intent.Book) (err error) {
		t, change, err = find(b.Desired(), t)
		if err != nil {
			return err
		}
		// These describe the effects of a drain.
		change.Emptied = nil
		change.LeftOut = nil
		change.Doubtful = nil
		return b.Enable(t, local)
	}, nil)
	change.Outcome = o
	return change, err
}

// Rebalance spreads the connections of an upstream evenly over its endpoints, once. It returns the time that this is to take.
func (c *Coordinator) Rebalance(upstream string, how intent.How, now time.Time) (over time.Duration, o Outcome, err error) {
	o, err = c.moveCommand(how.Local, how.Force, now, func(b *intent.Book) error {
		over = how.OverOr(b.View.Over)
		return b.Rebalance(upstream, how)
	})
	o.Unsaved = "" // A restart spreads the clients anyway.
	return over, o, err
}

// CancelRebalance ends the manual rebalance of an upstream. Clients that have not been evicted yet stay.
func (c *Coordinator) CancelRebalance(upstream string, local bool, now time.Time) (Outcome, error) {
	return c.moveCommand(local, true, now, func(b *intent.Book) error { return b.CancelRebalance(upstream, local) })
}

// ForceReroute disconnects the clients that the shares of a listener send to another upstream, even if that cannot take them.
func (c *Coordinator) ForceReroute(listener string, local bool, now time.Time) (Outcome, error) {
	return c.moveCommand(local, true, now, func(b *intent.Book) error { return b.ForceReroute(listener, local) })
}

// SetShare sets the share of a route by hand. It returns how many clients this edge evicts.
func (c *Coordinator) SetShare(r intent.Route, size, inFile int, local bool, now time.Time) (clients int, o Outcome, err error) {
	var before string
	o, err = c.command(local, now, func(b *intent.Book) error {
		before = c.latest.Load().reroute(r.Listener).ID
		return b.SetShare(r, size, inFile, local)
	}, func(s *snapshot) {
		eviction := s.reroute(r.Listener)
		beganWithCommand := eviction.ID != before
		if beganWithCommand {
			clients = eviction.Closed + eviction.Queued
		}
	})
	return clients, o, err
}

// Banning is what a new ban has done.
type Banning struct {
	Outcome
	Ban      intent.Ban `json:"block"`
	Kicked   int        `json:"kicked"`   // Connections that were closed on this edge.
	Assigned int        `json:"assigned"` // Those of them whose client id came from the endpoint, and may be another one the next time.
}

// Ban keeps clients out for a time, and closes their connections. Unlike [Coordinator.Kick], it does not wait for other edges.
func (c *Coordinator) Ban(f group.Filter, lasts time.Duration, local bool, now time.Time) (result Banning, err error) {
	// One eviction serves all bans, so the result is its counts after the command minus those before it.
	count := func(s *snapshot, sign int) {
		for _, e := range s.evictions {
			if e.ID == evict.BansGoal {
				result.Kicked += sign * e.Closed
				result.Assigned += sign * e.Assigned
			}
		}
	}
	o, err := c.command(local, now, func(b *intent.Book) error {
		count(c.latest.Load(), -1)
		_, err := b.Ban(f, lasts, local)
		return err
	}, func(s *snapshot) {
		count(s, 1)
		result.Ban, _ = s.state.Bans.Of(f)
	})
	result.Outcome = o
	return result, err
}

// Unban ends the ban that has this filter. The error is [intent.ErrNotBanned] if there is nothing to end.
func (c *Coordinator) Unban(f group.Filter, now time.Time) error {
	_, err := c.command(false, now, func(b *intent.Book) error { return b.Unban(f) }, nil)
	return err
}

// Bans returns the bans of groups, and then those of single clients, each in the order of their names.
func (c *Coordinator) Bans(now time.Time) []intent.Ban {
	var bans []intent.Ban
	for _, ban := range c.latest.Load().state.Bans.All() {
		if now.Before(ban.Until) {
			bans = append(bans, ban)
		}
	}
	slices.SortFunc(bans, func(a, b intent.Ban) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.ClientIDPrefix, b.ClientIDPrefix), cmp.Compare(a.Username, b.Username), a.Network.Compare(b.Network))
	})
	return bans
}

// encodeCommand returns a text that describes a command completely, so that a wait needs no state and continues after an upgrade.
func encodeCommand(c intent.Command) string {
	data, _ := json.Marshal(c) // This cannot fail for these types.
	return base64.RawURLEncoding.EncodeToString(data)
}

// decodeCommand is the reverse of encodeCommand. Every command has a stamp, so a text without one is invalid.
func decodeCommand(text string) (c intent.Command, err error) {
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = json.Unmarshal(data, &c)
	}
	if err != nil || c.Stamp == 0 {
		return c, fmt.Errorf("%.80q does not identify a drain command: use the value of command from the response to the drain request", text)
	}
	return c, nil
}
