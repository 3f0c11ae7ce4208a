package gossip

import (
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/mqedge/mqedge/internal/records"
)

// Records returns the store whose shared records this node carries.
func (n *Node) Records() *records.Store { return n.o.Records }

// relayRecords broadcasts each new version of a record once, whether this node wrote the version or received it from another node.
func (n *Node) relayRecords(now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.broadcastChangedRecords(now)
}

// broadcastChangedRecords is relayRecords for a caller that holds n.mu.
func (n *Node) broadcastChangedRecords(now time.Time) {
	for _, r := range n.replica.takeChanges(now) {
		n.outbox.broadcast(&recordBroadcast{r})
	}
}

// wireForm returns the wire records that represent a record in messages and in a savedState. Both results are nil if there is nothing to
// send.
//
// Each write of a record has a version, the pair (Stamp, Owner), and the highest version wins. A record applies until r.Until, and is
// remembered until r.Remembered, so that a lower version cannot come back. A wire record has only one time to live (TTL), which carries
// Until. So Remembered travels in a second wire record, the shadow. The first one is the primary.
//
// The shadow is a deletion with a version just below the record's, so it defeats all lower versions but not the record. With a higher
// version, it would delete copies that other members have prolonged. With an equal version, a shadow that arrives alone would be
// taken for the record itself.
func wireForm(r records.Record, now time.Time) (primary, shadow *wireRecord) {
	remembered := min(r.Remembered.Sub(now), records.MaxSharedLifetime)
	if r.Local || remembered < time.Millisecond {
		return nil, nil
	}
	w := wireRecord{kind: r.Kind, key: r.Key, value: r.Value, owner: r.Owner, stamp: r.Stamp, deleted: r.Deleted, secret: r.Secret}
	if r.Deleted {
		w.ttl = remembered
		return &w, nil
	}
	if w.ttl = min(r.Until.Sub(now), records.MaxSharedLifetime); w.ttl >= time.Millisecond {
		primary = &w
	}
	if owner := ownerBefore(r.Owner); owner != "" && remembered > w.ttl {
		shadow = &wireRecord{kind: r.Kind, key: r.Key, owner: owner, stamp: r.Stamp, ttl: remembered, deleted: true, secret: r.Secret}
	}
	return primary, shadow
}

// ownerBefore returns a name that sorts immediately before a member's name, so that no other member's name lies between the two. It drops
// the last character of the name. A member's name ends with its start time, so that character is a digit of the nanoseconds.
func ownerBefore(owner string) string {
	runes := []rune(owner)
	return string(runes[:max(len(runes)-1, 0)])
}

// toWireRecords returns the wire form of a list of records. It skips local records.
//
// If one message cannot hold everything, the shadows of the records that apply are omitted first, and then the ended records that would be
// forgotten soonest.
func toWireRecords(list []records.Record, now time.Time) []wireRecord {
	var applying, ended []records.Record
	for _, r := range list {
		switch {
		case r.Local:
		case r.Applies(now):
			applying = append(applying, r)
		default:
			ended = append(ended, r)
		}
	}
	slices.SortStableFunc(ended, func(a, b records.Record) int { return b.Remembered.Compare(a.Remembered) })
	list = append(applying, ended...)
	list = list[:min(len(list), maxRecords)]
	wireRecords, spareSlots := make([]wireRecord, 0, len(list)), maxRecords-len(list)
	for _, r := range list {
		primary, shadow := wireForm(r, now)
		if primary != nil {
			wireRecords = append(wireRecords, *primary)
		}
		switch {
		case shadow == nil:
		case primary == nil: // The shadow takes the record's own slot.
			wireRecords = append(wireRecords, *shadow)
		case spareSlots > 0:
			wireRecords = append(wireRecords, *shadow)
			spareSlots--
		}
	}
	return wireRecords
}

// fromWireRecords is the inverse of toWireRecords. It joins a primary and the shadow that follows it into one record. A shadow without its
// primary becomes an ordinary deletion.
func fromWireRecords(wireRecords []wireRecord, now time.Time) []records.Record {
	list := make([]records.Record, 0, len(wireRecords))
	for _, w := range wireRecords {
		end := now.Add(w.ttl)
		if len(list) > 0 && w.isShadowOf(list[len(list)-1]) {
			list[len(list)-1].Remembered = end
			continue
		}
		r := records.Record{Kind: w.kind, Key: w.key, Value: w.value, Owner: w.owner, Stamp: w.stamp, Remembered: end, Deleted: w.deleted, Secret: w.secret}
		if !w.deleted {
			r.Until = end
		}
		list = append(list, r)
	}
	return list
}

func (w wireRecord) isShadowOf(r records.Record) bool {
	return w.deleted && w.stamp == r.Stamp && w.kind == r.Kind && w.key == r.Key && w.owner == ownerBefore(r.Owner)
}

// recordBroadcast is a record that waits in memberlist's queue to be sent to all members. It replaces a queued broadcast of a record with
// the same kind and key, because both have the same Name.
type recordBroadcast struct{ record records.Record }

func (b *recordBroadcast) Invalidates(memberlist.Broadcast) bool { return false }
func (b *recordBroadcast) Name() string                          { return "record " + b.record.Kind + " " + b.record.Key }
func (b *recordBroadcast) Finished()                             {}

// Message encodes the record anew for each transmission, because the message carries the remaining time to live. A broadcast waits in the
// queue for as long as there is no other member, and that wait must not be added to the record's life.
func (b *recordBroadcast) Message() []byte {
	wireRecords := toWireRecords([]records.Record{b.record}, time.Now())
	sizeWithShadow := len(b.record.Value) + 2*(len(b.record.Kind)+len(b.record.Key)+len(b.record.Owner)+recordOverhead)
	if sizeWithShadow > packetSize {
		wireRecords = wireRecords[:min(len(wireRecords), 1)] // The next exchange of states carries the shadow.
	}
	return encodeRecords(wireRecords)
}
