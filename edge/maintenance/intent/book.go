package intent

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// A command's record is one of these:
//   - shared: gossip carries it to the other edges.
//   - pinned: local, because the command had --local or the edge does not share commands. Commands on other edges cannot end it.
//   - a local copy of a shared record, which stays in force if the edge stops sharing.

// The values of the local parameter of [records.Store.Get] and [deletion].
const (
	localRecord  = true
	sharedRecord = false
)

// sharingKey is the fixed key of the only kindCommandSharing record.
const sharingKey = "drains"

// Book reads and writes intents: operators' commands, such as drains and bans, which are kept as records. It interprets them for the edge's
// configuration and endpoints (View) at one moment (Now).
type Book struct {
	Store *records.Store
	View  View
	Now   time.Time
	// IsRunning reports whether a member of gossip, named as in [records.Record].Owner, has neither left nor died. Only [Book.Configured] and
	// [Book.Follow] need it.
	IsRunning func(member string) bool
}

// Configured tells the book about a new configuration, before that serves clients. It records renamed upstreams and listeners, and ends the
// manual shares of the routes that the new file has changed.
func (b *Book) Configured() error {
	if err := b.recordSharing(); err != nil {
		return err
	}
	err := b.recordNames()
	const justLoaded = true
	return errors.Join(err, b.endOutdatedShares(b.formerNames(kindUpstream), justLoaded))
}

// recordSharing records whether the edge shares commands by gossip. When it stops, the shared intents stay in force as local copies.
func (b *Book) recordSharing() error {
	_, wasSharing := readLocal[struct{}](b, kindCommandSharing, sharingKey)
	switch {
	case wasSharing == b.View.Shared:
		return nil
	case wasSharing:
		KeepShared(b.Store, b.Now)
		return b.deleteLocal(kindCommandSharing, sharingKey)
	}
	return b.writeLocal(kindCommandSharing, sharingKey, struct{}{})
}

// prolong renews a record after half of its time, so that it is rarely saved and sent again.
func (b *Book) prolong(r records.Record, ttl time.Duration) {
	end := r.Until
	if r.Deleted {
		end = r.Remembered // When the store forgets the deletion.
	}
	if end.Sub(b.Now) < ttl/2 {
		b.Store.Prolong(r.Kind, r.Key, r.Local, b.Now.Add(ttl))
	}
}

// list returns the records of a kind, including deletions. An edge that does not share commands still receives shared records, so list
// skips them there.
func (b *Book) list(kind string) []records.Record {
	return slices.DeleteFunc(b.Store.List(kind, b.Now), func(r records.Record) bool { return !r.Local && !b.View.Shared })
}

// isLocal reports whether a command writes local records.
func (b *Book) isLocal(hasLocalFlag bool) bool { return hasLocalFlag || !b.View.Shared }

// writeCommand writes the record of a command given on this edge. A shared record also overwrites the local one with its key, even if
// pinned.
func (b *Book) writeCommand(r records.Record) (records.Record, error) {
	r, err := b.Store.Write(r, b.Now)
	if err != nil || r.Local {
		return r, err
	}
	if _, found := b.Store.Get(r.Kind, r.Key, localRecord, b.Now); found {
		b.copyToLocal(r)
	}
	return r, nil
}

func (b *Book) copyToLocal(r records.Record) {
	r.Local = true
	b.Store.Merge(r, b.Now)
}

// pin is part of the value of a drain, a share or a ban. Pinned means that the command was given for this edge alone.
type pin struct {
	Pinned bool `json:"pinned,omitempty"`
}

// isPinned reports whether a record is pinned and in force.
func isPinned(r records.Record, now time.Time) bool {
	return r.Local && r.Applies(now) && decode[pin](r).Pinned
}

// supersedes reports whether r takes precedence over other. The later record wins, and a shared record wins over its own local copy.
func supersedes(r, other records.Record) bool {
	oneIsCopy := r.Stamp == other.Stamp && r.Local != other.Local
	if oneIsCopy {
		return other.Local
	}
	return r.After(other)
}

// originText says, for the status, where the command of a record was given. It is empty for a local command on an edge without gossip.
func (b *Book) originText(r records.Record, pinned bool) string {
	switch {
	case !pinned:
		return " on " + r.Host()
	case b.View.Member:
		return " on this edge alone"
	}
	return ""
}

func readLocal[T any](b *Book, kind, key string) (value T, found bool) {
	r, found := b.Store.Get(kind, key, localRecord, b.Now)
	if !found || !r.Applies(b.Now) {
		return value, false
	}
	return decode[T](r), true
}

// listLocal returns the local records of a kind that apply.
func (b *Book) listLocal(kind string) []records.Record {
	return slices.DeleteFunc(b.Store.List(kind, b.Now), func(r records.Record) bool { return !r.Local || !r.Applies(b.Now) })
}

func (b *Book) writeLocal(kind, key string, value any) error {
	_, err := b.Store.Write(records.Record{Kind: kind, Key: key, Local: true, Value: encode(value), Until: b.Now.Add(localStateTTL)}, b.Now)
	return err
}

func (b *Book) deleteLocal(kind, key string) error {
	_, err := b.Store.Write(deletion(kind, key, localRecord, b.Now.Add(time.Minute)), b.Now)
	return err
}

// deletion returns a tombstone, which overrides earlier records with its key.
func deletion(kind, key string, local bool, remembered time.Time) records.Record {
	return records.Record{Kind: kind, Key: key, Local: local, Deleted: true, Remembered: remembered}
}

func encode(value any) []byte {
	data, _ := json.Marshal(value) // This cannot fail for the types of this package.
	return data
}

// decode returns as much of a value as it understands, because a later version may have written it.
func decode[T any](r records.Record) (value T) {
	if len(r.Value) > 0 {
		_ = json.Unmarshal(r.Value, &value)
	}
	return value
}
