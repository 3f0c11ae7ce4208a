package gossip

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/mqedge/mqedge/internal/atomicfile"
	"github.com/mqedge/mqedge/internal/diskjob"
	"github.com/mqedge/mqedge/internal/problem"
)

// stateFile loads the state with which the local gossip member starts, and saves it while the member runs. Its methods wait for the disk,
// so they are called without Node.mu.
type stateFile struct {
	path      string // It is empty if there is no file.
	inherited []byte // See [Predecessor].Known.
	log       *slog.Logger
	disk      *diskjob.Runner // It writes the file.
	written   problem.Latest

	saveRecords func() error // See [Options].SaveRecords.
	migrated    bool         // No record exists only in this file. Only the jobs of disk use it.
}

// load returns the state to restore, if there is one that can be used.
func (f *stateFile) load() (saved savedState, found bool) {
	if f.path == "" && f.inherited == nil {
		return saved, false
	}
	saved, err := f.read()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.log.Warn("gossip state file cannot be used and is ignored", "file", f.path, "error", err)
	}
	return saved, err == nil
}

// read returns the state of the predecessor, or else the state file.
func (f *stateFile) read() (savedState, error) {
	if f.inherited != nil {
		if saved, err := parseState(f.inherited); err == nil || f.path == "" {
			return saved, err
		}
	}
	return readState(f.path)
}

func readState(file string) (savedState, error) {
	var saved savedState
	info, err := os.Stat(file)
	if err != nil {
		return saved, err
	}
	if info.Size() > maxStateFile {
		return saved, fmt.Errorf("the file has %d bytes, which is too large for a state file", info.Size())
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return saved, err
	}
	return parseState(data)
}

func parseState(data []byte) (savedState, error) {
	var saved savedState
	if err := json.Unmarshal(data, &saved); err != nil {
		return saved, err
	}
	if saved.Format != stateFormat {
		return saved, fmt.Errorf("the file has format %d, but this version reads format %d", saved.Format, stateFormat)
	}
	return saved, nil
}

// saveRegularly calls save at each saveInterval, and once more after ctx has ended. A repeated failure is logged once.
func (f *stateFile) saveRegularly(ctx context.Context, save func() error) {
	ticker := time.NewTicker(saveInterval)
	defer ticker.Stop()
	var failure string
	saveAndReport := func() {
		err := f.written.Set(save())
		if err != nil && err.Error() != failure {
			f.log.Warn("gossip state file cannot be written; endpoints will be unknown after a restart", "file", f.path, "error", err)
		}
		failure = ""
		if err != nil {
			failure = err.Error()
		}
	}
	if f.inherited != nil { // The predecessor may have had no file.
		saveAndReport()
	}
	for stopped := false; !stopped; {
		select {
		case <-ctx.Done():
			stopped = true
		case <-ticker.C:
		}
		saveAndReport()
	}
}

// keepSaved writes the state file until ctx ends. A write that is still stalled by then is dropped, because the next node or process may
// have written the file.
func (n *Node) keepSaved(ctx context.Context) {
	owned, disown := context.WithCancel(context.WithoutCancel(ctx))
	defer disown()
	n.stateFile.saveRegularly(ctx, func() error { return n.save(owned) })
}

// save writes the state file if something has changed, or if the previous write has failed.
func (n *Node) save(owned context.Context) error {
	now := time.Now()
	n.mu.Lock()
	if !n.schedule.unsaved {
		n.mu.Unlock()
		return nil
	}
	n.schedule.unsaved = false
	saved := n.snapshots.take(now)
	n.mu.Unlock()
	err := n.stateFile.write(owned, saved)
	if err != nil {
		n.mu.Lock()
		n.schedule.unsaved = true
		n.mu.Unlock()
	}
	return err
}

// write replaces the file atomically, unless owned ends first. A write that stalls counts as failed, but goes on in the background.
func (f *stateFile) write(owned context.Context, saved savedState) error {
	return f.disk.Do(func() error {
		data, err := json.Marshal(f.migrateRecords(saved))
		if err != nil {
			return err
		}
		return atomicfile.WriteContext(owned, f.path, data)
	})
}

// migrateRecords returns what to write in place of next. Stored files may contain shared records, such as drains, and may be their only
// copy. The store has restored them, so they stay in the file only until the store has been saved.
func (f *stateFile) migrateRecords(next savedState) savedState {
	if f.migrated {
		return next
	}
	stored, err := readState(f.path)
	f.migrated = err != nil || len(stored.Facts) == 0 || f.saveRecords() == nil // The store's owner reports a failure.
	if !f.migrated {
		next.Label, next.Facts = stored.Label, stored.Facts
	}
	return next
}
