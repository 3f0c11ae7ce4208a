package edge

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/mqedge/mqedge/edge/maintenance"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
)

// During an upgrade only the old process is a gossip member, so the new process misses what happens meanwhile, which can be minutes. With
// the state from the start of the upgrade, it would evict clients for a withdrawal or a drain that has ended, until another member corrects
// it. So the old process passes on its latest state with the release, and the new process applies it before it evicts anybody.

// The keys of the latest state.
const (
	latestGossipKey    = "gossip"
	latestEvictionsKey = "evictions"
)

// saveAtRelease returns the latest state, or nil after an error. Gossip must have stopped, so that no news reaches only this process.
func (u *upgrader) saveAtRelease() []byte {
	state, err := encodeLatest(u.state.Version, u.current.Load().gossip, u.maintenance)
	if err != nil {
		u.log.Warn("cannot save the latest gossip state; the new process uses the state from the start of the upgrade", "error", err)
	}
	return state
}

// encodeLatest returns nil without gossip, because then no command or announcement reaches a process during its upgrade.
func encodeLatest(version string, m *member, c *maintenance.Coordinator) ([]byte, error) {
	if m == nil {
		return nil, nil
	}
	known, err := m.node.Known()
	if err != nil {
		return nil, err
	}
	h := handover.New(version)
	err = errors.Join(
		h.Put(json.RawMessage(known), latestGossipKey),
		h.Put(json.RawMessage(c.EvictionRecords(time.Now())), latestEvictionsKey),
	)
	if err != nil {
		return nil, err
	}
	state, _, err := h.Encode()
	return state, err
}

// awaitRelease waits for the previous process's release, and applies its latest state. Only then does the upgrade end for this process.
func (in *incomingHandover) awaitRelease(ctx context.Context) {
	select {
	case <-in.previous.Released():
	case <-ctx.Done():
		return
	}
	if err := in.applyLatest(in.previous.TakeLatestState()); err != nil {
		in.log.Warn("cannot read the previous process's latest gossip state; using its state from the start of the upgrade", "error", err)
	}
	in.upgrades.NoteRelease()
}

// applyLatest accepts nil, which comes from a previous process that has no gossip, has crashed, or is commit 021041bf.
func (in *incomingHandover) applyLatest(state []byte) error {
	if state == nil {
		return nil
	}
	h, err := handover.Decode(state, nil)
	if err != nil {
		return err
	}
	var known, evictions json.RawMessage
	_, knownErr := h.Get(&known, latestGossipKey)
	_, evictionsErr := h.Get(&evictions, latestEvictionsKey)
	if err = errors.Join(knownErr, evictionsErr); err != nil {
		return err
	}
	if m := in.current.Load().gossip; m != nil {
		err = m.node.CatchUp(known)
	}
	return errors.Join(err, in.maintenance.RestoreEvictionRecords(evictions, time.Now()))
}
