package edge

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqedge/mqedge/edge/handover"
	"github.com/mqedge/mqedge/edge/handover/conns"
	"github.com/mqedge/mqedge/edge/sockets"
	"github.com/mqedge/mqedge/edge/upgrade"
	"github.com/mqedge/mqedge/proxy"
)

// takeover is the part of an upgrade that runs in the new process. Its counterpart in the old one is [upgrader].
type takeover struct {
	e        *Edge
	receiver *conns.Receiver // nil if no connections can move

	destinations destinations      // set by the first plan, and then only used by the receiver
	holding      map[string]*calls // the upstreams that wait for notifications of the previous process; used like destinations
}

// newTakeover restores the sockets and the state of the previous process.
func newTakeover(e *Edge, previous *upgrade.Predecessor) (*takeover, error) {
	h, err := handover.Decode(previous.State, previous.Sockets)
	previous.State = nil // It contains keys.
	if err != nil {
		return nil, err
	}
	t := &takeover{e: e, holding: make(map[string]*calls)}
	for _, s := range h.Sockets {
		if role := sockets.Role(s.Role); role != sockets.Connections {
			e.inheritedSockets.Add(role, s.Key, s.File)
		} else if err := t.openChannel(s.File); err != nil {
			return nil, err
		}
	}
	if err := e.components.Inherit(h); err != nil {
		return nil, err
	}
	e.upgrades.Inherit(time.Now(), h.Version)
	e.log.Info("taking over from the previous process", "its_version", h.Version, "sockets", len(h.Sockets))
	return t, nil
}

func (t *takeover) openChannel(f *os.File) error {
	c, err := upgrade.NewChannel(f)
	if err != nil {
		return fmt.Errorf("cannot open the channel that moves connections between processes: %w", err)
	}
	t.receiver = conns.NewReceiver(conns.ReceiverOptions{
		Channel: c, Receiver: t.accepts, Adopt: t.adopt, Complete: t.complete, Draining: t.e.upgrades.SetPreviousClients, Logger: t.e.log,
		Hooks: func() []string { return slices.Collect(maps.Keys(t.holding)) }, Prepare: t.prepare, Notifications: t.addNotifications,
	})
	return nil
}

// run takes over connections, and follows the previous process until it or ctx ends.
func (t *takeover) run(ctx context.Context) {
	if t.receiver != nil {
		t.receiver.Run(ctx)
		t.releaseNotifications(nil)
		return
	}
	// Without a channel the previous process reports nothing. Its end cannot always be observed, but its drain has a deadline.
	t.e.upgrades.AwaitRelease(ctx)
	drained, cancel := context.WithTimeout(ctx, t.e.LeaveWithin())
	defer cancel()
	t.e.options.Predecessor.AwaitEnd(drained)
	if ctx.Err() == nil {
		t.e.upgrades.SetPreviousClients(0)
	}
}

// awaitPrevious returns when the previous process has ended, which may still drain connections that could not move. systemd would kill it
// with this one. t may be nil.
func (t *takeover) awaitPrevious(ctx context.Context) {
	if t == nil || t.receiver == nil {
		return
	}
	select {
	case <-t.receiver.Ended():
	case <-ctx.Done():
	}
}

// accepts returns the listeners and upstreams whose connections this process can take over.
func (t *takeover) accepts() proxy.Receiver {
	d := t.destinations
	return proxy.Receiver{
		Listeners: slices.Collect(maps.Keys(d.listeners)), Upstreams: slices.Collect(maps.Keys(d.upstreams)),
		CallListeners: proxy.CallListeners(slices.Collect(maps.Values(d.listeners))),
	}
}

// adopt serves a connection of the previous process.
func (t *takeover) adopt(m proxy.Moved, files []int) error {
	l, up := t.destinations.listeners[m.Listener], t.destinations.upstreams[m.Upstream]
	if l == nil || up.pool == nil && m.Calls == nil {
		for _, fd := range files {
			unix.Close(fd)
		}
		return fmt.Errorf("this process has not offered to take over connections from listener %s to upstream %s", m.Listener, m.Upstream)
	}
	return l.Adopt(proxy.Adoption{Moved: m, Pool: up.pool, Sources: up.sources, Files: files})
}

// complete is called when the connections have moved, before the previous process releases what only one process can have.
func (t *takeover) complete(f conns.Final) {
	e := t.e
	t.destinations = destinations{} // It must not keep what a reload removes.
	t.restoreHooks(f.Hooks)
	t.releaseNotifications(f.Notifying)
	var latest *handover.State
	if f.State != nil {
		var err error
		if latest, err = handover.Decode(f.State, nil); err != nil {
			e.log.Warn("cannot read the previous process's latest state; using its state from the start of the upgrade", "error", err)
		}
	}
	e.components.Arrived(latest)
	report := e.upgrades.Arrive(time.Now(), f.Moved, f.Took, f.Staying)
	e.log.Info("upgraded", "connections", f.Moved, "took", f.Took.Round(time.Millisecond).String(), "draining", report.Draining, "could_not_move", report.Explanation())
}
