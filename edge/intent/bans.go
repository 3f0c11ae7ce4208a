package intent

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/mqedge/mqedge/internal/records"
)

const (
	maxBans     = 1024
	maxBannedID = 256                 // Bytes. More do not fit into a record.
	maxBanTime  = 30 * 24 * time.Hour // Gossip carries no record for longer.
	// banMemory is how long a ban is remembered after its end, so that it also replaces an earlier and longer one that this edge has not seen yet.
	banMemory = time.Hour
)

// ErrNotBanned means that there is no ban to end.
var ErrNotBanned = errors.New("this client is not blocked")

// Ban keeps an MQTT client out until a time. Its JSON is part of the API and of [Handover].
type Ban struct {
	ClientID string    `json:"client_id"` // Any bytes.
	Until    time.Time `json:"until"`
	By       string    `json:"by"`    // The host where it was set. It is empty without gossip.
	Local    bool      `json:"local"` // It applies only to this edge, although there are others.

	Stamp  uint64 `json:"-"`
	pinned bool
}

type plainBan Ban

// banJSON also has the bytes of a client id that is not UTF-8.
type banJSON struct {
	plainBan
	ClientIDBase64 []byte `json:"client_id_base64,omitempty"`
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

// banValue is the value of a [KindBan] record, which applies as long as the ban does.
type banValue struct {
	ID []byte `json:"id"`
	pin
}

// banKey returns the key of a client's record. Keys are printable, and client ids may not be.
func banKey(clientID string) string {
	sum := sha256.Sum256([]byte(clientID))
	return hex.EncodeToString(sum[:16])
}

func banRecord(clientID string, until time.Time, local, pinned bool) records.Record {
	return records.Record{Kind: KindBan, Key: banKey(clientID), Local: local, Value: encode(banValue{[]byte(clientID), pin{pinned}}), Until: until}
}

// Ban keeps a client out for a time.
func (b *Book) Ban(clientID string, lasts time.Duration, local bool) error {
	bans := b.bans()
	switch _, known := bans[clientID]; {
	case clientID == "":
		return errors.New("the client id is empty")
	case len(clientID) > maxBannedID:
		return fmt.Errorf("the client id has %d bytes, but only ids of up to %d bytes can be blocked", len(clientID), maxBannedID)
	case lasts < time.Second || lasts > maxBanTime:
		return fmt.Errorf("the duration of a block must be from 1s to %dh", int(maxBanTime.Hours()))
	case !known && len(bans) >= maxBans:
		return fmt.Errorf("%d clients are blocked, which is the maximum: end a block with `mqedge kick --undo`, or ban clients in EMQX", maxBans)
	}
	local = b.isLocal(local)
	r := banRecord(clientID, b.Now.Add(lasts), local, local)
	r.Remembered = b.Now.Add(min(lasts+banMemory, maxBanTime))
	_, err := b.command(r)
	return withRemedy(err, "kick", local)
}

// Unban lets a client in again on all edges. It returns [ErrNotBanned] if this edge knows of no ban, but it still ends one that is on its way here.
func (b *Book) Unban(clientID string) error {
	_, banned := b.bans()[clientID]
	if !banned && !b.View.Shared {
		return ErrNotBanned
	}
	if _, err := b.command(deletion(KindBan, banKey(clientID), !b.View.Shared, b.Now.Add(banMemory))); err != nil {
		return err
	}
	if !banned {
		return ErrNotBanned
	}
	return nil
}

// bans returns the bans that are in force. Of a pinned and a shared one, the longer counts.
func (b *Book) bans() (bans map[string]Ban) {
	for _, r := range b.list(KindBan) {
		if !r.Applies(b.Now) {
			continue
		}
		v := decode[banValue](r)
		if len(v.ID) == 0 || r.Local && !v.Pinned && b.hasReplaced(r) {
			continue
		}
		ban := Ban{ClientID: string(v.ID), Until: r.Until, Local: v.Pinned && b.View.Member, Stamp: r.Stamp, pinned: v.Pinned}
		if !v.Pinned || b.View.Member {
			ban.By = r.Host()
		}
		if bans == nil {
			bans = make(map[string]Ban)
		}
		if ban.Until.After(bans[ban.ClientID].Until) {
			bans[ban.ClientID] = ban
		}
	}
	return bans
}

// hasReplaced reports whether a shared record has taken the place of a local copy.
func (b *Book) hasReplaced(local records.Record) bool {
	shared, found := b.Store.Get(local.Kind, local.Key, false, b.Now)
	return b.View.Shared && found && replaces(shared, local)
}
