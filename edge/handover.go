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

// incomingHandover is the part of an upgrade that runs in the new process. Its counterpart in the old one is [upgrader].
type incomingHandover struct {
	e        *Edge
	receiver *conns.Receiver // nil if no connections can be handed over

	destinations destinations      // set by the first plan, and then only used by the receiver
	holding      map[string]*calls // the upstreams that wait for notifications of the previous process; used like destinations
}

// newIncomingHandover restores the sockets and the state of the previous process.
func newIncomingHandover(e *Edge, previous *upgrade.Predecessor) (*incomingHandover, error) {
	h, err := handover.Decode(previous.State, previous.Sockets)
	previous.State = nil // It contains keys.
	if err != nil {
		return nil, err
	}
	in := &incomingHandover{e: e, holding: make(map[string]*calls)}
	for _, s := range h.Sockets {
		if role := sockets.Role(s.Role); role != sockets.Connections {
			e.inheritedSockets.Add(role, s.Key, s.File)
		} else if err := in.openChannel(s.File); err != nil {
			return nil, err
		}
	}
	if err := e.components.Inherit(h); err != nil {
		return nil, err
	}
	e.upgrades.Inherit(time.Now(), h.Version)
	e.log.Info("taking over from the previous process", "its_version", h.Version, "sockets", len(h.Sockets))
	return in, nil
}

func (in *incomingHandover) openChannel(f *os.File) error {
	c, err := upgrade.NewChannel(f)
	if err != nil {
		return fmt.Errorf("cannot open the channel that moves connections between processes: %w", err)
	}
	in.receiver = conns.NewReceiver(conns.ReceiverOptions{
		Channel: c, Receiver: in.accepts, Adopt: in.adopt, Complete: in.complete, Draining: in.e.upgrades.SetPreviousClients, Logger: in.e.log,
		Hooks: func() []string { return slices.Collect(maps.Keys(in.holding)) }, Prepare: in.prepare, Notifications: in.addNotifications,
	})
	return nil
}

// run adopts connections, and follows the previous process until it or ctx ends.
func (in *incomingHandover) run(ctx context.Context) {
	if in.receiver != nil {
		in.receiver.Run(ctx)
		in.releaseNotifications(nil)
		return
	}
	// Without a channel the previous process reports nothing. Its end cannot always be observed, but its drain has a deadline.
	in.e.upgrades.AwaitRelease(ctx)
	drained, cancel := context.WithTimeout(ctx, in.e.LeaveWithin())
	defer cancel()
	in.e.options.Predecessor.AwaitEnd(drained)
	if ctx.Err() == nil {
		in.e.upgrades.SetPreviousClients(0)
	}
}

// awaitPrevious returns when the previous process has ended, which may still drain connections that it has kept. systemd would kill it
// with this one. in may be nil.
func (in *incomingHandover) awaitPrevious(ctx context.Context) {
	if in == nil || in.receiver == nil {
		return
	}
	select {
	case <-in.receiver.Ended():
	case <-ctx.Done():
	}
}

// accepts returns the listeners and upstreams whose connections this process can adopt.
func (in *incomingHandover) accepts() proxy.Receiver {
	d := in.destinations
	return proxy.Receiver{
		Listeners: slices.Collect(maps.Keys(d.listeners)), Upstreams: slices.Collect(maps.Keys(d.upstreams)),
		CallListeners: proxy.CallListeners(slices.Collect(maps.Values(d.listeners))),
	}
}

// adopt serves a connection of the previous process.
func (in *incomingHandover) adopt(m proxy.Moved, files []int) error {
	l, up := in.destinations.listeners[m.Listener], in.destinations.upstreams[m.Upstream]
	if l == nil || up.pool == nil && m.Calls == nil {
		for _, fd := range files {
			unix.Close(fd)
		}
		return fmt.Errorf("this process has not offered to take over connections from listener %s to upstream %s", m.Listener, m.Upstream)
	}
	return l.Adopt(proxy.Adoption{Moved: m, Pool: up.pool, Sources: up.sources, Files: files})
}

// complete is called when the connections have been handed over, before the previous process releases what only one process can have.
func (in *incomingHandover) complete(f conns.Final) {
	e := in.e
	in.destinations = destinations{} // It must not keep what a reload removes.
	in.restoreHooks(f.Hooks)
	in.releaseNotifications(f.Notifying)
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
