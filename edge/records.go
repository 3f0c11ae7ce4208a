package edge

import (
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/edge/component"
	"github.com/mqedge/mqedge/edge/maintenance/intent"
	"github.com/mqedge/mqedge/edge/statefile"
	"github.com/mqedge/mqedge/edge/upgrade/handover"
	"github.com/mqedge/mqedge/internal/records"
)

const stateFileComponent = "state_file"

// The local record that holds the gossip.label of the cluster to which the shared records belong.
const (
	kindCluster   = "cluster"
	keyLabel      = "label"
	labelLifetime = 100 * 365 * 24 * time.Hour
)

// ownerWithoutGossip returns the name under which the process writes records until it has a gossip node. It has the form of a member's
// name, because the records may be shared later.
func ownerWithoutGossip() string {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "localhost"
	}
	quoted := strconv.QuoteToASCII(host) // An owner must be printable.
	host = quoted[1 : len(quoted)-1]
	return host[:min(len(host), 64)] + "~" + strconv.FormatInt(time.Now().UnixNano(), 36)
}

// useStateFile adds the state file to the plan, unless no directory is writable. Only a start reads it: after a reload or an
// upgrade the process has the current records, and the file may be outdated.
func (p *planner) useStateFile() (err error) {
	path := p.g.state.Commands
	if path == "" {
		return nil
	}
	load := p.isStart()
	p.g.stateFile, err = component.Use(p.plan, component.Spec[*statefile.File]{
		Name: stateFileComponent, Settings: path,
		Stateless: "the store passes on its records itself", // Why an upgrade passes nothing on.
		Open: func(*statefile.File) (*statefile.File, error) {
			previousStoppedWriting := p.options.Predecessor.Released() // Already closed if Predecessor is nil.
			f := statefile.New(statefile.Options{Path: path, Store: p.records, Released: previousStoppedWriting, Log: p.log})
			if load {
				f.Load()
			}
			return f, nil
		},
		Run: func(ctx context.Context, f *statefile.File) { f.Run(ctx) },
	})
	return err
}

// recordsState passes the store's snapshot, with its secrets, to the next process.
func recordsState(store *records.Store) component.State[any] {
	const key = "records"
	return component.State[any]{
		Save: func(_ any, h *handover.State) error {
			const withSecrets = true
			return h.Put(json.RawMessage(store.Snapshot(time.Now(), withSecrets)), key)
		},
		Restore: func(h *handover.State) error {
			var snapshot json.RawMessage
			if found, err := h.Get(&snapshot, key); !found || err != nil {
				return err
			}
			return store.Restore(snapshot, time.Now())
		},
	}
}

// useLabel forgets the shared records if they belong to a cluster with another label. The label is itself a record, so a change is also
// noticed across an upgrade or a restart.
func useLabel(store *records.Store, label string, log *slog.Logger) {
	now := time.Now()
	const local = true
	if before, known := store.Get(kindCluster, keyLabel, local, now); known {
		if string(before.Value) == label {
			return
		}
		intent.KeepShared(store, now) // Local copies keep shared commands, such as drains, in force.
		store.ForgetShared()
	}
	r := records.Record{Kind: kindCluster, Key: keyLabel, Local: true, Value: []byte(label), Until: now.Add(labelLifetime)}
	if _, err := store.Write(r, now); err != nil {
		log.Error("the gossip label cannot be stored", "error", err)
	}
}
