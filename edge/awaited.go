package edge

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/admin"
	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/sockets"
)

const (
	// claimEvery is the time between two attempts to get an address of another process.
	claimEvery = 50 * time.Millisecond
	// endingWithin is how long a process that ends may take until it reports that it drains, and a killed one until its addresses are free.
	endingWithin = 5 * time.Second
	// askTimeout applies to a request to the admin address.
	askTimeout = time.Second
	// reasonDraining is the answer of a draining process to /readyz.
	reasonDraining = "draining"
	// remindEvery is the time between two log messages about addresses that are still taken.
	remindEvery = time.Minute
)

// Awaited returns the configured addresses that another process had at the start and still has.
func (e *Edge) Awaited() []string {
	var out []string
	for _, a := range e.current.Load().awaited {
		out = append(out, a.Addr)
	}
	return out
}

func (g *generation) awaits(r sockets.Role, addr string) bool {
	return sockets.Awaits(g.awaited, r, addr)
}

// awaitStart returns when this process can serve clients, with the addresses that it does not get yet. A process that drains has closed its MQTT listeners, but
// answers EMQX's hooks until it ends.
//
// For a second instance that was started by mistake no address is free, and the process at the admin address does not drain. Then awaitStart returns nothing, and
// opening the addresses fails with an error that explains it.
func (e *Edge) awaitStart(c *configs.Config) []sockets.Awaited {
	logged := false
	for alone := time.Now(); ; wait(e.living, claimEvery) {
		taken := slices.DeleteFunc(e.own(c), sockets.Awaited.Free)
		if len(taken) == 0 {
			return nil
		}
		drains := answersDraining(c.Admin.Bind)
		if drains {
			alone = time.Now()
		}
		if serves(c, taken) && (drains || !sockets.Awaits(taken, sockets.Admin, "")) {
			for _, a := range taken {
				e.log.Warn("address is in use by another process; mqedge will listen on it as soon as it is free", "key", a.Key, "address", a.Addr, "draining", drains, "holder", e.holder(a.Addr, drains))
			}
			return taken
		}
		if time.Since(alone) > endingWithin {
			return nil
		}
		if !logged {
			logged = true
			e.log.Warn("cannot start yet: required addresses are in use by other processes", "addresses", addressesOf(taken), "draining", drains)
		}
	}
}

// holder names the process that has an address. It does not search for a draining one: that could take a second, as it may have a million files.
func (e *Edge) holder(addr string, drains bool) string {
	switch {
	case drains:
		return "another mqedge process that is draining"
	case e.options.Holder == nil:
		return ""
	}
	return e.options.Holder(addr)
}

// own returns the addresses that this process has to open itself: not those from systemd, and not port 0.
func (e *Edge) own(c *configs.Config) []sockets.Awaited {
	var out []sockets.Awaited
	var used []*sockets.Inherited
	add := func(owner string, a sockets.Awaited) {
		if p := e.inheritedSockets.Find(a.Role, owner, a.Addr, a.Addr, used); p != nil {
			used = append(used, p)
		} else if !strings.HasSuffix(a.Addr, ":0") {
			out = append(out, a)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Listeners)) {
		for _, addr := range c.Listeners[name].Bind {
			add(name, sockets.Awaited{Role: sockets.Listener, Key: "listeners." + name + ".bind", Addr: addr, Freebind: c.Listeners[name].Freebind})
		}
	}
	if c.Admin.Bind != "" {
		add(sockets.AdminName, sockets.Awaited{Role: sockets.Admin, Key: "admin.bind", Addr: c.Admin.Bind})
	}
	if c.Gossip != nil && !strings.HasSuffix(c.Gossip.Bind, ":0") {
		out = append(out, sockets.Awaited{Role: sockets.GossipStreams, Key: "gossip.bind", Addr: c.Gossip.Bind})
	}
	return out
}

// serves reports whether a process can serve anybody without the addresses that are taken.
func serves(c *configs.Config, taken []sockets.Awaited) bool {
	if sockets.Awaits(taken, sockets.GossipStreams, "") {
		for _, u := range c.Upstreams {
			if u.Gossip != "" {
				return false // it would have no endpoints
			}
		}
	}
	for _, l := range c.Listeners {
		if slices.ContainsFunc(l.Bind, func(addr string) bool { return !sockets.Awaits(taken, sockets.Listener, addr) }) {
			return true
		}
	}
	return false
}

// answersDraining reports whether a draining mqedge answers at the admin address.
func answersDraining(addr string) bool {
	if addr == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	var not *admin.NotReadyError
	return errors.As(admin.NewClient(addr).Health(ctx), &not) && not.Reason == reasonDraining
}

// claim takes over awaited addresses as they become free.
func (e *Edge) claim() {
	t := time.NewTicker(claimEvery)
	defer t.Stop()
	reminded := time.Now()
	for {
		more, err := e.claimFree()
		switch {
		case !more:
			return
		case err != nil:
			e.log.Error("cannot listen yet on addresses that have become free; retrying", "error", err)
			wait(e.living, listenAgain)
		case time.Since(reminded) > remindEvery:
			reminded = time.Now()
			e.log.Warn("configured addresses are still in use by other processes; find them with `ss -ltnp`", "addresses", e.Awaited())
		}
		select {
		case <-t.C:
		case <-e.living.Done():
			return
		}
	}
}

// claimFree applies the configuration again with the addresses that are free now. It returns false if it awaits no more.
func (e *Edge) claimFree() (more bool, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	old := e.current.Load()
	if e.draining.Load() || len(old.awaited) == 0 {
		return false, nil
	}
	if e.upgrades.Frozen() {
		return true, nil
	}
	var free, taken []sockets.Awaited
	for _, a := range old.awaited {
		if e.inheritedSockets.Claim(a) {
			free = append(free, a)
		} else {
			taken = append(taken, a)
		}
	}
	if len(free) == 0 {
		return true, nil
	}
	g, plan, err := e.prepare(old.config, old, taken)
	if err != nil {
		e.inheritedSockets.Release()
		return true, err
	}
	e.commit(g, old, plan)
	e.inheritedSockets.Settle(g.inUse(), e.log)
	for _, a := range free {
		e.log.Info("address has become free; now listening on it", "key", a.Key, "address", a.Addr)
	}
	if old.admin == nil {
		e.logAdminAddress()
	}
	return len(taken) > 0, nil
}

func addressesOf(of []sockets.Awaited) []string {
	var out []string
	for _, a := range of {
		out = append(out, a.Addr)
	}
	return out
}
