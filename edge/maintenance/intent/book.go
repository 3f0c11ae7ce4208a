package intent

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// The kinds of records that commands write.
const (
	KindDrain     = "drain"
	KindHostDrain = "drain_host"
	KindShare     = "share"
	KindBan       = "block"
	KindRebalance = "rebalance"
	// Released versions ignore these kinds. They would take any record of [KindBan] for the ban of one client id.
	KindGroupBan = "block_group"
	KindKick     = "kick"
	// KindForcedReroute forces the move that the shares of a listener have caused. Released versions ignore it too.
	KindForcedReroute = "force_share"
)

// The kinds of records in which an edge remembers its own past. They are always local.
const (
	kindSharing     = "sharing"
	kindUpstream    = "upstream"
	kindListener    = "listener"
	kindWithdrawal  = "withdrawal"
	kindEndedShare  = "ended_share"
	kindRouting     = "routing"
	kindRebalancing = "rebalancing"
)

// noteTTL is how long an edge remembers its own past while it does not run.
const noteTTL = 28 * 24 * time.Hour

// Kinds returns the kinds of records that commands write.
func Kinds() []string {
	return []string{KindDrain, KindHostDrain, KindShare, KindBan, KindGroupBan, KindKick, KindRebalance, KindForcedReroute}
}

// Book reads and writes the intents of an edge at one moment.
type Book struct {
	Store *records.Store
	View  View
	Now   time.Time
	// IsRunning reports whether a member of gossip, named as in [records.Record].Owner, has neither left nor died. Only [Book.Configured] and
	// [Book.Follow] need it.
	IsRunning func(member string) bool
}

// Configured notes what a new configuration has changed. Call it before the configuration serves clients.
func (b *Book) Configured() error {
	if err := b.noteSharing(); err != nil {
		return err
	}
	err := b.noteNames()
	return errors.Join(err, b.endShares(b.names(kindUpstream), true))
}

// noteSharing notes that the edge has begun or ceased to share commands. When it ceases, the shared intents stay in force as local copies.
func (b *Book) noteSharing() error {
	_, wasSharing := note[struct{}](b, kindSharing, "drains")
	switch {
	case wasSharing == b.View.Shared:
		return nil
	case wasSharing:
		KeepShared(b.Store, b.Now)
		return b.dropNote(kindSharing, "drains")
	}
	return b.writeNote(kindSharing, "drains", struct{}{})
}

// KeepShared makes local copies of the shared intents, so that they stay in force when the edge stops sharing them or joins another cluster.
func KeepShared(s *records.Store, now time.Time) {
	if _, shared := note[struct{}](&Book{Store: s, Now: now}, kindSharing, "drains"); !shared {
		return
	}
	for _, kind := range []string{KindDrain, KindHostDrain, KindShare, KindBan, KindGroupBan} {
		for _, r := range s.List(kind, now) {
			if r.Local {
				continue
			}
			if local, found := s.Get(kind, r.Key, true, now); found && isPinned(local, now) {
				continue // A command with --local overrides the shared record.
			}
			r.Local = true
			s.Merge(r, now)
		}
	}
}

// Prolong keeps the records from expiring that still matter to this edge. Call it at least once an hour.
func (b *Book) Prolong() {
	b.prolongDrains()
	b.prolongShares()
	for _, kind := range []string{kindSharing, kindUpstream, kindListener, kindRouting, kindWithdrawal} {
		for _, r := range b.Store.List(kind, b.Now) {
			if r.Local && r.Applies(b.Now) {
				b.prolong(r, noteTTL)
			}
		}
	}
}

// prolong renews a record after half of its time, so that it is rarely saved and sent again.
func (b *Book) prolong(r records.Record, ttl time.Duration) {
	end := r.Until
	if r.Deleted {
		end = r.Remembered
	}
	if end.Sub(b.Now) < ttl/2 {
		b.Store.Prolong(r.Kind, r.Key, r.Local, b.Now.Add(ttl))
	}
}

// list returns the records of a kind that concern this edge, including deletions. Gossip also brings shared records to an edge that does not share drains.
func (b *Book) list(kind string) []records.Record {
	return slices.DeleteFunc(b.Store.List(kind, b.Now), func(r records.Record) bool { return !r.Local && !b.View.Shared })
}

// isLocal reports whether a command with or without --local writes local records.
func (b *Book) isLocal(flag bool) bool { return flag || !b.View.Shared }

// command writes the record of a command. A shared record also replaces what an earlier command with --local has written here.
func (b *Book) command(r records.Record) (records.Record, error) {
	r, err := b.Store.Write(r, b.Now)
	if err != nil || r.Local {
		return r, err
	}
	if _, found := b.Store.Get(r.Kind, r.Key, true, b.Now); found {
		b.copyToLocal(r)
	}
	return r, nil
}

func (b *Book) copyToLocal(r records.Record) {
	r.Local = true
	b.Store.Merge(r, b.Now)
}

// pin is part of the value of each record that a command writes.
type pin struct {
	Pinned bool `json:"pinned,omitempty"`
}

// isPinned reports whether a record is in force and was written by a command for this edge alone. Such a record holds whatever other edges write later.
func isPinned(r records.Record, now time.Time) bool {
	return r.Local && r.Applies(now) && decode[pin](r).Pinned
}

// replaces reports whether r decides instead of other. The later record wins, and a shared record wins over its own local copy.
func replaces(r, other records.Record) bool {
	oneIsCopy := r.Stamp == other.Stamp && r.Local != other.Local
	if oneIsCopy {
		return other.Local
	}
	return r.After(other)
}

// origin returns the words with which the status says where the command of a record was given. They are empty for a local command on an edge without gossip.
func (b *Book) origin(r records.Record, pinned bool) string {
	switch {
	case !pinned:
		return " on " + r.Host()
	case b.View.Member:
		return " on this edge alone"
	}
	return ""
}

// note returns the value of a local record.
func note[T any](b *Book, kind, key string) (value T, found bool) {
	r, found := b.Store.Get(kind, key, true, b.Now)
	if !found || !r.Applies(b.Now) {
		return value, false
	}
	return decode[T](r), true
}

// notes returns the local records of a kind that apply.
func (b *Book) notes(kind string) []records.Record {
	return slices.DeleteFunc(b.Store.List(kind, b.Now), func(r records.Record) bool { return !r.Local || !r.Applies(b.Now) })
}

func (b *Book) writeNote(kind, key string, value any) error {
	_, err := b.Store.Write(records.Record{Kind: kind, Key: key, Local: true, Value: encode(value), Until: b.Now.Add(noteTTL)}, b.Now)
	return err
}

func (b *Book) dropNote(kind, key string) error {
	_, err := b.Store.Write(deletion(kind, key, true, b.Now.Add(time.Minute)), b.Now)
	return err
}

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
