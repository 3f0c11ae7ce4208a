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
	// listenRetryDelay is the pause after a failure to use an address that has become free.
	listenRetryDelay = 2 * time.Second
	// otherProcessTimeout is how long a start waits for the process that has its addresses to free them, or to report that it is draining.
	otherProcessTimeout = 5 * time.Second
	// readyzTimeout limits a request to the other process.
	readyzTimeout = time.Second
	// remindEvery is the time between two log messages about addresses that are still taken.
	remindEvery = time.Minute
)

// addressWaiter lets mqedge start while another process, usually a draining mqedge, still has some of the configured addresses. These are
// the awaited addresses. awaitStart blocks until enough of them are free to serve clients, and claim takes the rest in the background.
type addressWaiter struct {
	life       *lifecycle
	current    *currentGeneration
	inherited  *sockets.Set
	findHolder func(addr string) string // It may be nil.
	install    func(*component.Set, *generation) error
	log        *slog.Logger
}

const anyAddress = ""

func (g *generation) awaits(r sockets.Role, addr string) bool {
	return sockets.Awaits(g.awaited, r, addr)
}

func (g *generation) awaitsGossip() bool { return g.awaits(sockets.GossipStreams, anyAddress) }

func (g *generation) awaitsAdmin() bool { return g.awaits(sockets.Admin, anyAddress) }

// awaitStart blocks until this process can serve clients, and returns the addresses that are still taken. For example, a draining process
// has closed its MQTT listeners, but keeps the address for EMQX's hooks until it ends.
//
// If a process that is not draining has the admin address, or addresses without which this one cannot serve, this one may be a second
// instance that was started by mistake. awaitStart then returns nil after otherProcessTimeout, so that opening the addresses fails with an
// error that explains the conflict.
func (w *addressWaiter) awaitStart(c *configs.Config) []sockets.Awaited {
	logged := false
	for waitingSince := time.Now(); ; time.Sleep(claimEvery) {
		taken := slices.DeleteFunc(w.addressesToOpen(c), sockets.Awaited.Free)
		if len(taken) == 0 {
			return nil
		}
		otherDraining := answersDraining(c.Admin.Bind)
		if otherDraining {
			waitingSince = time.Now()
		}
		maybeSecondInstance := !otherDraining && sockets.Awaits(taken, sockets.Admin, anyAddress)
		if canServe(c, taken, otherDraining) && !maybeSecondInstance {
			for _, a := range taken {
				w.log.Warn("address is in use by another process; mqedge will listen on it as soon as it is free",
					"key", a.Key, "address", a.Addr, "draining", otherDraining, "holder", w.holder(a.Addr, otherDraining))
			}
			return taken
		}
		if time.Since(waitingSince) > otherProcessTimeout {
			return nil
		}
		if !logged {
			logged = true
			var keys []string
			for _, a := range taken {
				keys = append(keys, a.Key)
			}
			w.log.Warn("cannot start yet: required addresses are in use by other processes", "addresses", addressesOf(taken),
				"keys", slices.Compact(keys), "draining", otherDraining)
		}
	}
}

// stillAwaited returns the addresses of c for which this process or the previous one waits already. A reload or an upgrade goes on
// waiting for them, but not for new ones.
func (w *addressWaiter) stillAwaited(c *configs.Config) []sockets.Awaited {
	current := w.current.Load()
	return slices.DeleteFunc(w.addressesToOpen(c), func(a sockets.Awaited) bool { return !current.awaits(a.Role, a.Addr) })
}

// holder names the process that has an address. It skips the search for a draining mqedge, because scanning that process's open files,
// perhaps a million, could take a second.
func (w *addressWaiter) holder(addr string, otherDraining bool) string {
	switch {
	case otherDraining:
		return "another mqedge process that is draining"
	case w.findHolder == nil:
		return ""
	}
	return w.findHolder(addr)
}

// addressesToOpen returns the addresses that this process has to open itself: not those from systemd, and not port 0.
func (w *addressWaiter) addressesToOpen(c *configs.Config) []sockets.Awaited {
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

// canServe reports whether this process can serve any client without the taken addresses. If a draining process has the gossip port,
// this one fetches the announced endpoints from that process.
func canServe(c *configs.Config, taken []sockets.Awaited, otherDraining bool) bool {
	if sockets.Awaits(taken, sockets.GossipStreams, anyAddress) && !otherDraining {
		for _, u := range c.Upstreams {
			if u.Gossip != "" {
				return false // The upstream would have no endpoints.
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
	ctx, cancel := context.WithTimeout(context.Background(), readyzTimeout)
	defer cancel()
	var notReady *admin.NotReadyError
	return errors.As(admin.NewClient(addr).Health(ctx), &notReady) && notReady.Reason == admin.ReasonDraining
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
			beat.Sleep(ctx, listenRetryDelay)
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
		g.admin.logAddress(w.log) // It does nothing if g.admin is nil.
	}
	return nil
}

func addressesOf(awaited []sockets.Awaited) []string {
	var out []string
	for _, a := range awaited {
		out = append(out, a.Addr)
	}
	return out
}

// hasPortZero reports whether the kernel chooses the port, so that no other socket can have the address.
func hasPortZero(addr string) bool { return strings.HasSuffix(addr, ":0") }
