package intent

import (
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// The kinds of records that commands write.
const (
	KindDrain     = "drain"
	KindHostDrain = "drain_host"
	KindShare     = "share"       // A manual share: a route's percentage of clients, set by `mqedge route`.
	KindBan       = "block"       // The ban of one client id.
	KindGroupBan  = "block_group" // The ban of the clients that match any other filter.
	KindKick      = "kick"
	KindRebalance = "rebalance"
	// KindForcedReroute is --force for moving clients after a listener's percentages have changed.
	KindForcedReroute = "force_share"
)

// The kinds of records that hold an edge's own state. They are always local.
const (
	kindCommandSharing = "sharing"     // Exists while the edge shares commands by gossip.
	kindUpstream       = "upstream"    // See [nameValue].
	kindListener       = "listener"    // See [nameValue].
	kindWithdrawal     = "withdrawal"  // An endpoint that discovery has withdrawn.
	kindShareStatus    = "ended_share" // A manual share that this edge does not use.
	kindRouting        = "routing"     // A listener's percentages, and the eviction after their change.
	kindRebalanceRun   = "rebalancing" // The latest manual rebalance of an upstream.
)

// localStateTTL is how long the records of an edge's own state last unless they are prolonged.
const localStateTTL = 28 * 24 * time.Hour

// kinds describes every kind of record in this package. The rows have no field names, so that the compiler demands each decision.
var kinds = []struct {
	name    string
	role    role
	prolong func(b *Book, kind string)
}{
	{KindDrain, lastingCommand, (*Book).prolongDrains},
	{KindHostDrain, lastingCommand, (*Book).prolongDrains},
	{KindShare, lastingCommand, (*Book).prolongShares},
	{KindBan, lastingCommand, neverProlong},
	{KindGroupBan, lastingCommand, neverProlong},
	{KindKick, oneTimeCommand, neverProlong},
	{KindRebalance, oneTimeCommand, neverProlong},
	{KindForcedReroute, oneTimeCommand, neverProlong},

	// These two come after KindShare, because they must outlast the prolonged share.
	{kindShareStatus, bookkeeping, (*Book).prolongShareEnds},
	{KindAbandonedShare, bookkeeping, (*Book).prolongShareEnds},

	{kindCommandSharing, bookkeeping, (*Book).prolongLocalState},
	{kindUpstream, bookkeeping, (*Book).prolongLocalState},
	{kindListener, bookkeeping, (*Book).prolongLocalState},
	{kindRouting, bookkeeping, (*Book).prolongLocalState},
	{kindWithdrawal, bookkeeping, (*Book).prolongLocalState},
	{kindRebalanceRun, bookkeeping, neverProlong},
}

// role says what a kind of record is for.
type role int

const (
	lastingCommand role = iota // It stays in force until it expires or is undone, even if the edge stops sharing commands.
	oneTimeCommand             // Each edge carries it out once.
	bookkeeping                // An edge writes it by itself.
)

// Kinds returns the kinds of records that commands write.
func Kinds() (names []string) {
	for _, kind := range kinds {
		if kind.role != bookkeeping {
			names = append(names, kind.name)
		}
	}
	return names
}

// RemembersEviction reports whether a record is one in which an edge remembers that clients have to leave: after a withdrawal, or after a
// share has changed. Such a record cannot be derived from the current state, because the change may have been undone since.
func RemembersEviction(r records.Record) bool {
	return r.Kind == kindWithdrawal || r.Kind == kindRouting
}

// KeepShared keeps the shared intents in force when the edge stops sharing them or joins another cluster, by making local copies.
func KeepShared(s *records.Store, now time.Time) {
	b := &Book{Store: s, Now: now}
	if _, shared := readLocal[struct{}](b, kindCommandSharing, sharingKey); !shared {
		return
	}
	for _, kind := range kinds {
		if kind.role == lastingCommand {
			b.copyShared(kind.name)
		}
	}
}

// copyShared makes a local copy of each shared record of a kind, unless that would overwrite a pinned record.
func (b *Book) copyShared(kind string) {
	for _, r := range b.Store.List(kind, b.Now) {
		if r.Local {
			continue
		}
		if local, found := b.Store.Get(kind, r.Key, localRecord, b.Now); found && isPinned(local, b.Now) {
			continue
		}
		b.copyToLocal(r)
	}
}

// Prolong keeps the records from expiring that still matter to this edge. Call it at least once an hour.
func (b *Book) Prolong() {
	for _, kind := range kinds {
		kind.prolong(b, kind.name)
	}
}

// neverProlong is for records that end at the time that was set when they were written.
func neverProlong(*Book, string) {}

func (b *Book) prolongLocalState(kind string) {
	for _, r := range b.listLocal(kind) {
		b.prolong(r, localStateTTL)
	}
}
