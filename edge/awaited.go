package edge

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqedge/mqedge/configs"
	"github.com/mqedge/mqedge/edge/admin"
	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/upgrade/sockets"
	"github.com/mqedge/mqedge/internal/beat"
)

const (
	// claimEvery is the time between two attempts to get an address of another process.
	claimEvery = 50 * time.Millisecond
	// listenAgain is the pause after a failure to use an address that has become free.
	listenAgain = 2 * time.Second
	// endingWithin is how long a process that ends may take until it reports that it drains, and a killed one until its addresses are free.
	endingWithin = 5 * time.Second
	// askTimeout applies to a request to the admin address.
	askTimeout = time.Second
	// reasonDraining is the response of a draining process to /readyz. Other processes, of any version, have only this text to go on.
	reasonDraining = "draining"
	// remindEvery is the time between two log messages about addresses that are still taken.
	remindEvery = time.Minute
)

// addressWaiter waits for configured addresses that another process still has: at the start until this one can serve somebody, and then
// in the background for the others.
type addressWaiter struct {
	life       *lifecycle
	current    *inForce
	inherited  *sockets.Set
	findHolder func(addr string) string // It may be nil.
	install    func(*component.Set, *generation) error
	log        *slog.Logger
}

func (g *generation) awaits(r sockets.Role, addr string) bool {
	return sockets.Awaits(g.awaited, r, addr)
}

func (g *generation) awaitsGossip() bool { return g.awaits(sockets.GossipStreams, "") }

// awaitStart returns when this process can serve clients, with the addresses that it does not get yet. A process that drains has closed its MQTT listeners, but
// answers EMQX's hooks until it ends.
//
// For a second instance that was started by mistake no address is free, and the process at the admin address does not drain. Then awaitStart returns nothing, and
// opening the addresses fails with an error that explains it.
func (w *addressWaiter) awaitStart(c *configs.Config) []sockets.Awaited {
	logged := false
	for alone := time.Now(); ; time.Sleep(claimEvery) {
		taken := slices.DeleteFunc(w.own(c), sockets.Awaited.Free)
		if len(taken) == 0 {
			return nil
		}
		drains := answersDraining(c.Admin.Bind)
		if drains {
			alone = time.Now()
		}
		if serves(c, taken, drains) && (drains || !sockets.Awaits(taken, sockets.Admin, "")) {
			for _, a := range taken {
				w.log.Warn("address is in use by another process; mqedge will listen on it as soon as it is free", "key", a.Key, "address", a.Addr, "draining", drains, "holder", w.holder(a.Addr, drains))
			}
			return taken
		}
		if time.Since(alone) > endingWithin {
			return nil
		}
		if !logged {
			logged = true
			var keys []string
			for _, a := range taken {
				keys = append(keys, a.Key)
			}
			w.log.Warn("cannot start yet: required addresses are in use by other processes", "addresses", addressesOf(taken),
				"keys", slices.Compact(keys), "draining", drains)
		}
	}
}

// stillAwaited returns the addresses of c for which this process or the previous one waits already. A reload or an upgrade goes on
// waiting for them, but not for new ones.
func (w *addressWaiter) stillAwaited(c *configs.Config) []sockets.Awaited {
	current := w.current.Load()
	return slices.DeleteFunc(w.own(c), func(a sockets.Awaited) bool { return !current.awaits(a.Role, a.Addr) })
}

// holder names the process that has an address. It does not search for a draining one: that could take a second, as it may have a million files.
func (w *addressWaiter) holder(addr string, drains bool) string {
	switch {
	case drains:
		return "another mqedge process that is draining"
	case w.findHolder == nil:
		return ""
	}
	return w.findHolder(addr)
}

// own returns the addresses that this process has to open itself: not those from systemd, and not port 0.
func (w *addressWaiter) own(c *configs.Config) []sockets.Awaited {
	var out []sockets.Awaited
	var used []*sockets.Inherited
	add := func(owner string, a sockets.Awaited) {
		if p := w.inherited.Find(a.Role, owner, a.Addr, a.Addr, used); p != nil {
			used = append(used, p)
		} else if !hasPortZero(a.Addr) {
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
	if c.Gossip != nil && !hasPortZero(c.Gossip.Bind) {
		out = append(out, sockets.Awaited{Role: sockets.GossipStreams, Key: "gossip.bind", Addr: c.Gossip.Bind})
	}
	return out
}

// serves reports whether a process can serve anybody without the addresses that are taken. If a process that drains has the gossip port,
// this one gets the announced endpoints from it.
func serves(c *configs.Config, taken []sockets.Awaited, drains bool) bool {
	if sockets.Awaits(taken, sockets.GossipStreams, "") && !drains {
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

// claim listens on the awaited addresses as they become free, until it has all of them or the process drains.
func (w *addressWaiter) claim(ctx context.Context) {
	for reminded := time.Now(); ; beat.Sleep(ctx, claimEvery) {
		err := w.life.configure(w.claimFree)
		awaited := w.current.Load().awaited
		switch {
		case len(awaited) == 0, errors.Is(err, errDraining):
			return
		case err != nil && !errors.Is(err, errUpgrading):
			w.log.Error("cannot listen yet on addresses that have become free; retrying", "error", err)
			beat.Sleep(ctx, listenAgain)
		case time.Since(reminded) > remindEvery:
			reminded = time.Now()
			w.log.Warn("configured addresses are still in use by other processes; find them with `ss -ltnp`", "addresses", addressesOf(awaited))
		}
	}
}

// claimFree applies the configuration again with the addresses that are free now.
func (w *addressWaiter) claimFree(components *component.Set) error {
	old := w.current.Load()
	var free, taken []sockets.Awaited
	for _, a := range old.awaited {
		if w.inherited.Claim(a) {
			free = append(free, a)
		} else {
			taken = append(taken, a)
		}
	}
	if len(free) == 0 {
		return nil
	}
	g := old.next(old.config)
	g.awaited = taken
	if err := w.install(components, g); err != nil {
		w.inherited.Release()
		return err
	}
	for _, a := range free {
		w.log.Info("address has become free; now listening on it", "key", a.Key, "address", a.Addr)
	}
	if old.admin == nil {
		g.admin.logAddress(w.log)
	}
	return nil
}

func addressesOf(of []sockets.Awaited) []string {
	var out []string
	for _, a := range of {
		out = append(out, a.Addr)
	}
	return out
}

// hasPortZero reports whether the kernel chooses the port, so that no other socket can have the address.
func hasPortZero(addr string) bool { return strings.HasSuffix(addr, ":0") }
