package intent

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

const (
	maxHostsOfDrain = 3
	// maxDrainValue is the size of a value that gossip carries.
	maxDrainValue = 512
)

// How says how a command evicts clients, and where.
type How struct {
	Over  *time.Duration // Nil means each edge's drain.over.
	Keep  bool           // Clients stay connected.
	Local bool           // The command applies only to this edge.
}

// Command identifies a drain command on every edge.
type Command struct {
	Target Target `json:"target"` // With an address, not a name of an endpoint.
	Stamp  uint64 `json:"stamp"`
	Local  bool   `json:"local,omitempty"`
}

// Drain stops new connections to the endpoints of a target and evicts their clients, unless they are to stay. The target must come from [State.Find].
func (b *Book) Drain(t Target, how How) (Command, error) {
	s := b.Desired()
	c := Command{Target: t, Local: b.isLocal(how.Local)}
	value := drainValue{Keep: how.Keep, pin: pin{c.Local}}
	if how.Over != nil {
		value.Over = how.Over.String()
	}
	write := func(kind, key string, v drainValue) error {
		r, err := b.command(records.Record{Kind: kind, Key: key, Local: c.Local, Value: v.encode(), Until: b.Now.Add(drainTTL)})
		if c.Stamp == 0 {
			c.Stamp = r.Stamp
		}
		return err
	}
	// The host comes first, so that an edge that enables one of its endpoints always writes a later stamp than the host has.
	if t.Host != "" {
		if err := write(KindHostDrain, t.Host, value); err != nil {
			return c, withRemedy(err, "drain", c.Local)
		}
	}
	for _, e := range s.Of(t) {
		own := value
		own.Name, own.Pod, own.Former, own.Hosts = e.Name, e.Pod, s.Drains.former[e.Upstream], b.hostsOf(e.Place, t.Host, c.Local)
		if err := write(KindDrain, e.Key(), own); err != nil {
			return c, withRemedy(err, "drain", c.Local)
		}
		b.overridePin(e, c.Local)
	}
	return c, nil
}

// hostsOf returns the hosts that a new drain of an endpoint is part of: that of its command, and those of the drain that it replaces.
func (b *Book) hostsOf(p Place, host string, local bool) (hosts []string) {
	if r, found := b.Store.Get(KindDrain, p.Key(), local, b.Now); found && r.Applies(b.Now) {
		hosts = decode[drainValue](r).Hosts
	}
	if host != "" && !slices.Contains(hosts, host) {
		hosts = append([]string{host}, hosts...)
	}
	return hosts[:min(len(hosts), maxHostsOfDrain)]
}

// encode leaves out the optional parts of a value that is too large.
func (v drainValue) encode() []byte {
	if len(encode(v)) > maxDrainValue {
		v.Name, v.Former, v.Hosts = "", nil, v.Hosts[:min(len(v.Hosts), 1)]
	}
	return encode(v)
}

// Enable ends the drains of the endpoints of a target. It writes a deletion even if this edge knows of no drain, because another edge may.
func (b *Book) Enable(t Target, local bool) error {
	s := b.Desired()
	local = b.isLocal(local)
	write := func(kind, key string) error {
		_, err := b.command(deletion(kind, key, local, b.Now.Add(drainTTL)))
		return withRemedy(err, "enable", local)
	}
	if t.Host != "" {
		if err := write(KindHostDrain, t.Host); err != nil {
			return err
		}
	}
	for _, e := range s.Of(t) {
		// Other edges may still use a former name of the upstream, and a deletion has no value that could tell them of the rename.
		for _, name := range s.Drains.former.all(e.Upstream) {
			if err := write(KindDrain, Place{name, e.Address}.Key()); err != nil {
				return err
			}
		}
		b.overridePin(e, local)
	}
	return nil
}

// overridePin lets a shared command that was given on this edge replace a pinned drain with another key, such as that of the endpoint's host.
func (b *Book) overridePin(e EndpointState, local bool) {
	if local || e.Drain == nil || !e.Drain.record.Pinned {
		return
	}
	if r, found := b.Store.Get(KindDrain, e.Key(), false, b.Now); found {
		b.copyToLocal(r)
	}
}

// Records returns the shared records of a drain command, for an edge that gossip has not reached yet.
func (b *Book) Records(c Command) []records.Record {
	kind, key := c.Target.record()
	r, found := b.Store.Get(kind, key, false, b.Now)
	if !found {
		return nil
	}
	return append([]records.Record{r}, b.drains().partsOf(r)...)
}

// Knows reports whether the record of a drain command, or a later one with its key, is here, and whether that has ended the drain.
func (b *Book) Knows(c Command) (known, ended bool) {
	kind, key := c.Target.record()
	r, found := b.Store.Get(kind, key, c.Local, b.Now)
	return found && r.Stamp >= c.Stamp, !r.Applies(b.Now)
}

func withRemedy(err error, command string, local bool) error {
	if err == nil || local {
		return err
	}
	return fmt.Errorf("%w; `mqedge %s --local` applies to this edge alone", err, command)
}
