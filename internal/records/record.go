package records

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// The limits of one record, in bytes. The limits of shared records are part of the gossip protocol.
const (
	MaxName        = 128 // For Kind and Owner.
	MaxSharedKey   = 256
	MaxSharedValue = 512
	MaxLocalKey    = 4 << 10
	MaxLocalValue  = 4 << 10

	// MaxSharedLifetime is how far in the future a shared record may end. A record that must last longer has to be prolonged.
	MaxSharedLifetime = 30 * 24 * time.Hour
)

// Record is an entry of the store, such as an operator's drain command. It is either local, or shared by gossip with the other mqedge
// processes (members). The fields Local, Kind and Key identify the record, and Stamp and Owner identify its version.
type Record struct {
	Kind, Key  string
	Local      bool      // Local records are a separate namespace that gossip never carries.
	Value      []byte    // The store and its readers share the bytes, so do not change them.
	Owner      string    // The member that wrote the record.
	Stamp      uint64    // Orders the versions: Unix milliseconds << 16 | a counter.
	Until      time.Time // The record applies until then.
	Remembered time.Time // The record is kept until then, so that an older version cannot return. It is at least Until.
	Deleted    bool
	Secret     bool // A secret is never written to a file.
}

// Applies reports whether the record is in force: it is neither deleted nor has it ended.
func (r Record) Applies(now time.Time) bool { return !r.Deleted && now.Before(r.Until) }

// After reports whether r is a later version than other. The owner decides between equal stamps.
func (r Record) After(other Record) bool {
	return cmp.Or(cmp.Compare(r.Stamp, other.Stamp), strings.Compare(r.Owner, other.Owner)) > 0
}

// SameVersion reports whether both records stem from the same write.
func (r Record) SameVersion(other Record) bool {
	return r.Stamp == other.Stamp && r.Owner == other.Owner
}

// Written returns roughly when the record was written. A stamp normally exceeds all stamps that its writer has seen, so the result can be
// too late if any member's clock is ahead.
func (r Record) Written() time.Time { return timeOf(r.Stamp) }

// Host returns the owner's host name. A member's name has the form HOST~STARTTIME.
func (r Record) Host() string {
	host, _, _ := strings.CutLast(r.Owner, "~")
	return host
}

// merged returns the later of two versions of a record, with the later Remembered. If both are the same version, the later Until wins.
func merged(a, b Record) Record {
	if b.After(a) {
		a, b = b, a
	}
	if a.SameVersion(b) {
		a.Until = later(a.Until, b.Until)
	}
	a.Remembered = later(a.Remembered, b.Remembered)
	return a
}

// check returns an error that names the limit which the record exceeds.
func (r Record) check() error {
	maxKey, maxValue := MaxSharedKey, MaxSharedValue
	if r.Local {
		maxKey, maxValue = MaxLocalKey, MaxLocalValue
	}
	switch {
	case r.Kind == "" || len(r.Kind) > MaxName || !printable(r.Kind):
		return fmt.Errorf("the kind must be printable text of 1 to %d bytes", MaxName)
	case r.Owner == "" || len(r.Owner) > MaxName || !printable(r.Owner):
		return fmt.Errorf("the owner must be printable text of 1 to %d bytes", MaxName)
	case len(r.Key) > maxKey:
		return fmt.Errorf("the key has %d bytes, which exceeds the maximum of %d", len(r.Key), maxKey)
	case !printable(r.Key):
		return fmt.Errorf("the key must be printable text of up to %d bytes", maxKey)
	case len(r.Value) > maxValue:
		return fmt.Errorf("the value has %d bytes, which exceeds the maximum of %d", len(r.Value), maxValue)
	}
	return nil
}

func (r Record) size() int { return len(r.Key) + len(r.Value) }

// printable is as strict as the decoder of gossip messages, which rejects a whole message for one unprintable character.
func printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
