package intent

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"time"
	"unicode/utf8"

	"github.com/mqedge/mqedge/internal/records"
	"github.com/mqedge/mqedge/proxy/group"
)

const (
	maxBans     = 1024
	maxBannedID = 256                 // Bytes. More do not fit into a record.
	maxBanTime  = 30 * 24 * time.Hour // Gossip carries no record for longer.
	// banMemory is how long an expired ban is remembered. An older but longer ban that gossip delivers late must still lose against it.
	banMemory = time.Hour
)

// ErrNotBanned means that there is no ban to end.
var ErrNotBanned = errors.New("this client is not blocked")

// Ban (a block, in the manual) refuses clients until a time. Exactly one of its first four fields is set. Its JSON is part of the API
// and of [Handover].
//
// An edge may use gossip with or without sharing commands. A ban is pinned if it is given with --local, or on an edge that does not
// share commands. It then applies to that edge alone, and commands on other edges cannot end it.
type Ban struct {
	ClientID       string       `json:"client_id"` // Any bytes.
	ClientIDPrefix string       `json:"client_id_prefix,omitempty"`
	Username       string       `json:"username,omitempty"`
	Network        netip.Prefix `json:"address,omitzero"`

	Until time.Time `json:"until"`
	By    string    `json:"by"`    // The host where it was set. It is empty without gossip.
	Local bool      `json:"local"` // For display: it is pinned, and the edge uses gossip.

	Stamp  uint64 `json:"-"` // The version of its record.
	pinned bool
}

type plainBan Ban

// banJSON also has the bytes of a client id that is not UTF-8.
type banJSON struct {
	plainBan
	ClientIDBase64 []byte `json:"client_id_base64,omitempty"`
}

// Filter selects the banned clients.
func (b Ban) Filter() group.Filter {
	return group.Filter{ClientID: b.ClientID, ClientIDPrefix: b.ClientIDPrefix, Username: b.Username, Network: b.Network}
}

// MarshalJSON implements json.Marshaler.
func (b Ban) MarshalJSON() ([]byte, error) {
	out := banJSON{plainBan: plainBan(b)}
	if !utf8.ValidString(b.ClientID) {
		out.ClientIDBase64 = []byte(b.ClientID)
	}
	return json.Marshal(out)
}

// UnmarshalJSON implements json.Unmarshaler.
func (b *Ban) UnmarshalJSON(text []byte) error {
	var in banJSON
	if err := json.Unmarshal(text, &in); err != nil {
		return err
	}
	*b = Ban(in.plainBan)
	if in.ClientIDBase64 != nil {
		b.ClientID = string(in.ClientIDBase64)
	}
	return nil
}

// banValue is the value of a [KindBan] or [KindGroupBan] record, which applies as long as the ban does. Exactly one field names the
// clients.
type banValue struct {
	ID       []byte       `json:"id,omitempty"`
	Prefix   []byte       `json:"prefix,omitempty"`
	Username []byte       `json:"username,omitempty"`
	Network  netip.Prefix `json:"network,omitzero"`
	pin
}

// Bannable reports whether a ban can have this filter: one client id, prefix of client ids, user name or network, and nothing else.
func Bannable(f group.Filter) bool {
	hasOneCondition := len(f.Query()) == 1
	byNameOrNetwork := bannedName(f) != "" || f.Network.IsValid()
	return hasOneCondition && byNameOrNetwork
}

// bannedName returns the client id, the prefix of client ids or the user name of a filter that has one of them.
func bannedName(f group.Filter) string { return f.ClientID + f.ClientIDPrefix + f.Username }

func banKey(f group.Filter) (kind, key string) {
	if f.ClientID != "" {
		return KindBan, hashKey(f.ClientID)
	}
	return KindGroupBan, hashKey(f.Query().Encode())
}

// hashKey returns a key for a text. Keys are short and printable, and what clients choose may not be.
func hashKey(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

// banRecord returns the record of a ban. A local record is not gossiped. It is pinned, unless it is a copy of a shared one, as made by
// [Handover.Restore] and [KeepShared].
func banRecord(f group.Filter, until time.Time, local, pinned bool) records.Record {
	kind, key := banKey(f)
	value := banValue{
		ID: []byte(f.ClientID), Prefix: []byte(f.ClientIDPrefix), Username: []byte(f.Username), Network: f.Network, Pinned: pinned,
	}
	return records.Record{Kind: kind, Key: key, Local: local, Value: encode(value), Until: until}
}

// Ban keeps the clients of a filter out for a time. The filter has to be [Bannable]. It returns the record of the command.
func (b *Book) Ban(f group.Filter, lasts time.Duration, local bool) (records.Record, error) {
	if err := b.checkBan(f, lasts); err != nil {
		return records.Record{}, err
	}
	local = b.isLocal(local)
	pinned := local
	r := banRecord(f, b.Now.Add(lasts), local, pinned)
	r.Remembered = b.Now.Add(min(lasts+banMemory, maxBanTime))
	r, err := b.writeCommand(r)
	return r, withRemedy(err, "kick", local)
}

// Unban ends the ban that has this filter on all edges. It returns [ErrNotBanned] if this edge knows of none. An edge that shares commands
// writes the deletion even then, because gossip may not have delivered the ban yet.
func (b *Book) Unban(f group.Filter) error {
	bans := b.bans()
	_, banned := bans.Of(f)
	sharesCommands := b.View.Shared
	mayBeInTransit := sharesCommands && Bannable(f)
	if !banned && !mayBeInTransit {
		return ErrNotBanned
	}
	kind, key := banKey(f)
	local := !sharesCommands
	// writeCommand also applies a shared deletion to this edge's pinned ban.
	if _, err := b.writeCommand(deletion(kind, key, local, b.Now.Add(banMemory))); err != nil {
		return err
	}
	if !banned {
		return ErrNotBanned
	}
	return nil
}

// checkBan returns why a ban cannot be set, or nil. Replacing a ban is allowed even at the maximum number of bans.
func (b *Book) checkBan(f group.Filter, lasts time.Duration) error {
	bans := b.bans()
	_, replacesBan := bans.Of(f)
	name := bannedName(f)
	switch {
	case !Bannable(f):
		return errors.New("a block needs exactly one filter: a client id, the beginning of client ids, a user name or a network")
	case len(name) > maxBannedID:
		return fmt.Errorf("the client id or user name has %d bytes, but only up to %d bytes can be blocked", len(name), maxBannedID)
	case f.ClientID == "" && !utf8.ValidString(name):
		return errors.New("a user name or the beginning of client ids can be blocked only if it is valid UTF-8: block the network instead")
	case lasts < time.Second || lasts > maxBanTime:
		return fmt.Errorf("the duration of a block must be from 1s to %dh", int(maxBanTime.Hours()))
	case !replacesBan && bans.Len() >= maxBans:
		return fmt.Errorf("there are %d blocks, which is the maximum: end one with `mqedge kick --undo`, or use EMQX's list of banned clients", maxBans)
	}
	return nil
}

// bans returns the bans that are in force. If the same clients have a pinned and a shared ban, the longer one counts.
func (b *Book) bans() (bans Bans) {
	for _, r := range append(b.list(KindBan), b.list(KindGroupBan)...) {
		if !r.Applies(b.Now) {
			continue
		}
		ban := b.decodeBan(r)
		// The key covers the whole filter. If it differs, a later version has added a condition, without which the ban would be too wide.
		kind, key := banKey(ban.Filter())
		understood := kind == r.Kind && key == r.Key
		if !understood {
			continue
		}
		isLocalCopy := r.Local && !ban.pinned
		if isLocalCopy && b.isReplacedByShared(r) {
			continue
		}
		bans.Add(ban)
	}
	return bans
}

func (b *Book) decodeBan(r records.Record) Ban {
	v := decode[banValue](r)
	usesGossip := b.View.Member
	ban := Ban{
		ClientID: string(v.ID), ClientIDPrefix: string(v.Prefix), Username: string(v.Username), Network: v.Network,
		Until: r.Until, Local: v.Pinned && usesGossip, Stamp: r.Stamp, pinned: v.Pinned,
	}
	setOnLoneEdge := v.Pinned && !usesGossip
	if !setOnLoneEdge {
		ban.By = r.Host()
	}
	return ban
}

// isReplacedByShared reports whether a shared record overrides a local copy.
func (b *Book) isReplacedByShared(local records.Record) bool {
	if sharesCommands := b.View.Shared; !sharesCommands {
		return false
	}
	shared, found := b.Store.Get(local.Kind, local.Key, sharedRecord, b.Now)
	return found && supersedes(shared, local)
}
