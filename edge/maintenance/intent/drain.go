package intent

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/internal/slicesx"
)

// This file has the commands drain and enable. A drain writes one record per endpoint, and one more if its target is a group: a whole node
// or host. Records are shared by gossip, or local. The latest stamp (logical timestamp) wins, except that shared records do not override a
// pinned drain, which was given for this edge alone.

const (
	// maxGroupsOfDrain limits how many groups an endpoint's record lists. The oldest are forgotten.
	maxGroupsOfDrain = 3
	// maxDrainValue is the maximum size of a value that gossip carries.
	maxDrainValue = 512
)

// How says how a command evicts clients, and where.
type How struct {
	Over  *time.Duration // Nil means each edge's drain.over.
	Keep  bool           // Clients stay connected.
	Force bool           // Clients are disconnected even if they have nowhere to go.
	Local bool           // The command applies only to this edge.

	// UnlessEmpty makes a drain fail with an [EmptiesError] if it would leave an upstream without an endpoint. A drain that is already in
	// force may still be repeated.
	UnlessEmpty bool
}

// EmptiesError is the refusal of a drain that would leave these upstreams without an endpoint.
type EmptiesError struct{ Upstreams []string }

func (e EmptiesError) Error() string {
	return "nothing was drained, because no endpoint would be left in " + strings.Join(e.Upstreams, ", ") +
		", and clients would be refused; enable another endpoint first, or add --yes to drain anyway"
}

// OverOr returns the time of the eviction, which is the configured one unless the command has its own.
func (h How) OverOr(configured time.Duration) time.Duration {
	if h.Over == nil {
		return configured
	}
	return *h.Over
}

// Command identifies a drain command on every edge.
type Command struct {
	Target Target `json:"target"` // Its Endpoint, if set, is an address.
	Stamp  uint64 `json:"stamp"`  // The stamp of its first record.
	Local  bool   `json:"local,omitempty"`
}

// Drain stops new connections to the endpoints of a target and evicts their clients, unless they are to stay. The target must come from
// [State.Find].
func (b *Book) Drain(t Target, how How) (Command, error) {
	s := b.Desired()
	c := Command{Target: t, Local: b.isLocal(how.Local)}
	how.Local = c.Local
	if refused := s.newlyEmptiedBy(t, how); how.UnlessEmpty && len(refused) > 0 {
		return c, EmptiesError{refused}
	}
	// Progress is reported by address. Each edge itself skips an endpoint that has only taken that address; see [Drains.ForAnother].
	c.Target.GoneName = ""
	value := drainValue{Keep: how.Keep, Force: how.Force, pin: pin{c.Local}}
	if how.Over != nil {
		value.Over = how.Over.String()
	}
	endpoints := s.Of(t)
	overridden := s.Drains.latestStamp(endpoints)
	write := func(kind, key string, v drainValue) error {
		stampToExceed := max(overridden, c.Stamp)
		r, err := b.writeCommand(records.Record{
			Kind: kind, Key: key, Local: c.Local, Value: v.encode(), Stamp: stampToExceed, Until: b.Now.Add(drainTTL),
		})
		if c.Stamp == 0 { // The first record identifies the command.
			c.Stamp = r.Stamp
		}
		return err
	}
	// The group comes first, so that an edge that enables one of its endpoints always writes a later stamp than the group has.
	if t.groupKey() != "" {
		groupValue := value
		groupValue.Addresses = t.Addresses
		if err := write(KindHostDrain, t.groupKey(), groupValue); err != nil { // KindHostDrain and Hosts cover nodes too.
			return c, withRemedy(err, "drain", c.Local)
		}
	}
	emptied := s.KnowinglyEmptiedBy(t, how)
	for _, e := range s.Drains.endpointsToRecord(t, endpoints, c.Local) {
		endpointValue := value
		// Evictions pause while clients have nowhere to go, unless the operator knowingly empties the upstream.
		endpointValue.Guarded = !slices.Contains(emptied, e.Upstream)
		endpointValue.Hosts = s.Drains.groupKeysFor(e.Subject(), t.groupKey(), c.Local)
		s.addIdentity(&endpointValue, e, t, endpoints)
		if err := write(KindDrain, e.Key(), endpointValue); err != nil {
			return c, withRemedy(err, "drain", c.Local)
		}
		b.overridePin(e, c.Local)
	}
	return c, nil
}

// latestStamp returns the stamp that a new command has to exceed, or 0.
func (d *Drains) latestStamp(endpoints []EndpointState) (latest uint64) {
	for _, e := range endpoints {
		for _, r := range d.recordsFor(e.Subject()) {
			latest = max(latest, r.Stamp)
		}
	}
	return latest
}

// addIdentity adds to v what scope.go needs to recognise e later. For example, if node2 restarts at a new address, the drain then covers
// the new address, and spares another node that gets the old one. [drainValue] describes the fields.
func (s *State) addIdentity(v *drainValue, e EndpointState, t Target, targetEndpoints []EndpointState) {
	v.Name = e.Name
	v.Node = e.Node
	v.Pod = e.Pod
	v.Source = s.Drains.knownEndpoints[e.Place].Source
	v.Former = s.Drains.formerNames[e.Upstream]
	// An endpoint without a name or a node is tied to a drained host only by its address, so its drain ends if the host moves.
	if isUnnamedAt(e.Subject(), strings.Fields(t.Addresses)) {
		v.DrainedWithHost = t.Host
	}
	if sockets := s.Drains.sockets(); t.Node != "" && sockets.IsLoopback(e.Address) {
		v.Machine = sockets.Machine()
	}
	// If the operator has named the host in the endpoint's address, the drain stays at that address even if the endpoint moves.
	drainedByAddress := balancer.IsOnHost(e.Address, t.Host)
	v.Unique = !drainedByAddress && s.hasUniqueLabel(e)
	v.SkippedUpstreams = s.skippedUpstreams(e, targetEndpoints)
}

// hasUniqueLabel reports whether e's label (name and node) identifies it in its upstream.
func (s *State) hasUniqueLabel(e EndpointState) bool {
	own := e.Subject().label()
	if own.isEmpty() {
		return false
	}
	for _, other := range s.Endpoints {
		isSibling := other.Upstream == e.Upstream && other.Address != e.Address
		if isSibling && other.isCurrent() && other.Subject().label() == own {
			return false
		}
	}
	return true
}

// skippedUpstreams returns the other upstreams that have e's address, and in which the command does not drain it. The result is never nil,
// because nil means that they are unknown.
func (s *State) skippedUpstreams(e EndpointState, drained []EndpointState) []string {
	skipped := []string{}
	for _, other := range s.Endpoints {
		inOtherUpstream := other.Address == e.Address && other.Upstream != e.Upstream
		if inOtherUpstream && other.isCurrent() && !containsPlace(drained, other.Place) {
			skipped = append(skipped, other.Upstream)
		}
	}
	return skipped
}

func containsPlace(endpoints []EndpointState, p Place) bool {
	return slices.ContainsFunc(endpoints, func(e EndpointState) bool { return e.Place == p })
}

// groupKeysFor returns the groups for a new drain record of e: the command's group, and those of the record that it overwrites. A group
// stays drained only while some record lists it.
func (d *Drains) groupKeysFor(e Subject, group string, local bool) (groups []string) {
	// recordsFor omits another machine's drain of the same loopback address, but that record has e's key and is overwritten too.
	ofOtherMachines := slicesx.Filter(d.byAddress[e.Address], func(r *drainRecord) bool { return d.isForOtherMachine(r, e) })
	for _, r := range slices.Concat(d.recordsFor(e), ofOtherMachines) {
		isOverwritten := r.place == e.Place && r.Local == local // The store has at most one such record.
		if r.active && isOverwritten {
			groups = r.Hosts
		}
	}
	if group != "" && !slices.Contains(groups, group) {
		groups = append([]string{group}, groups...)
	}
	return groups[:min(len(groups), maxGroupsOfDrain)]
}

// encode leaves out the optional parts of a value that is too large.
func (v drainValue) encode() []byte {
	if len(encode(v)) > maxDrainValue {
		v = drainValue{Over: v.Over, Keep: v.Keep, Force: v.Force, Guarded: v.Guarded, Pod: v.Pod, Hosts: v.Hosts[:min(len(v.Hosts), 1)], pin: v.pin}
	}
	return encode(v)
}

// CommandOf returns the arguments with which an operator can repeat or end the drain of an endpoint. The target is the node or the host
// with which the endpoint was drained. It is the endpoint alone if part of that node or host has since been enabled, or keeps its clients.
func (s *State) CommandOf(e EndpointState) (Target, How) {
	r := e.Drain.record
	how := How{Local: r.Pinned}
	if r.Over != "" {
		how.Over = new(e.Drain.Over)
	}
	groups := r.Hosts
	if r.Kind == KindHostDrain {
		groups = []string{r.Key}
	}
	keepsClients := func(other EndpointState) bool { return other.Drain == nil || other.Drain.Keep }
	for _, key := range groups {
		t, err := s.Find(targetOfGroup(key, ""))
		worksAsArgument := err == nil && (t.Node == "" || s.isNodeArgument(t.Node))
		if worksAsArgument && !slices.ContainsFunc(s.Of(t), keepsClients) {
			return t, how
		}
	}
	return Target{Upstream: e.Upstream, Endpoint: e.Address}, how
}

// Enable ends the drains of the endpoints of a target. It writes a deletion even if this edge knows of no drain, because another edge may.
func (b *Book) Enable(t Target, local bool) error {
	s := b.Desired()
	local = b.isLocal(local)
	endpoints := s.Of(t)
	overridden := s.Drains.latestStamp(endpoints)
	write := func(kind, key string) error {
		r := deletion(kind, key, local, b.Now.Add(drainTTL))
		r.Stamp = overridden
		_, err := b.writeCommand(r)
		return withRemedy(err, "enable", local)
	}
	if t.groupKey() != "" {
		if err := write(KindHostDrain, t.groupKey()); err != nil {
			return err
		}
	}
	for _, key := range s.Drains.keysToEnable(t, endpoints, local) {
		if err := write(KindDrain, key); err != nil {
			return err
		}
	}
	for _, e := range endpoints {
		b.overridePin(e, local)
	}
	return nil
}

// keysToEnable returns the sorted keys of all drains of endpoints that have to be deleted to enable a target.
//
// A drain may have been given under a former name of the upstream, or at a former address, which other edges may still use. A deletion
// carries nothing but its key, so each former key gets its own deletion.
func (d *Drains) keysToEnable(t Target, endpoints []EndpointState, local bool) []string {
	var keys []string
	for _, e := range d.endpointsToRecord(t, endpoints, local) {
		for _, name := range d.formerNames.withFormer(e.Upstream) {
			keys = append(keys, Place{name, e.Address}.Key())
		}
		for _, r := range d.recordsFor(e.Subject()) {
			if r.active && r.Kind == KindDrain {
				keys = append(keys, r.Key)
			}
		}
	}
	for _, r := range d.partsOf(records.Record{Key: t.groupKey(), Local: local}) {
		keys = append(keys, r.Key)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// overridePin lets a command for all edges, given on this edge, override a pinned drain of e, even one of e's whole host. Only a later
// local record can do that, so the command's shared record is copied to a local one.
func (b *Book) overridePin(e EndpointState, local bool) {
	hasPinnedDrain := e.Drain != nil && e.Drain.record.Pinned
	if local || !hasPinnedDrain {
		return
	}
	if r, found := b.Store.Get(KindDrain, e.Key(), sharedRecord, b.Now); found {
		b.copyToLocal(r)
	}
}

// Records returns the shared records of a drain command, for an edge that gossip has not reached yet.
func (b *Book) Records(c Command) []records.Record {
	kind, key := c.Target.recordKey()
	r, found := b.Store.Get(kind, key, sharedRecord, b.Now)
	if !found {
		return nil
	}
	return append([]records.Record{r}, b.drains().partsOf(r)...)
}

// Knows reports whether this edge has the record of a drain command, or a later record with its key. ended means that the record is
// deleted, expired or missing.
func (b *Book) Knows(c Command) (known, ended bool) {
	kind, key := c.Target.recordKey()
	r, found := b.Store.Get(kind, key, c.Local, b.Now)
	known = found && r.Stamp >= c.Stamp
	ended = !r.Applies(b.Now)
	return known, ended
}

// withRemedy adds to the error of a shared command that the operator can use --local instead.
func withRemedy(err error, command string, local bool) error {
	if err == nil || local {
		return err
	}
	return fmt.Errorf("%w; `mqedge %s --local` applies to this edge alone", err, command)
}
