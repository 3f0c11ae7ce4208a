package gossip

import (
	"encoding/binary"
	"math"
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// decode returns a message of type [delta], []wireSet, [request], []wireRecord, [state] or [direct]. The message shares no memory with b.
// The error is errMalformed.
func decode(b []byte) (any, error) {
	r := &reader{rest: b}
	if r.byte() != messageFormat {
		return nil, errMalformed
	}
	var message any
	switch r.byte() {
	case kindDelta:
		message = r.delta()
	case kindSets:
		message = list(r, maxSets, (*reader).set)
	case kindRequest:
		message = request{r.name(), list(r, maxSets, (*reader).digest)}
	case kindRecords:
		message = list(r, maxRecords, (*reader).record)
	case kindState:
		message = state{list(r, maxSets, (*reader).set), list(r, maxSets, (*reader).digest), list(r, maxRecords, (*reader).record)}
	case kindDirect:
		message = direct{r.name(), append([]byte(nil), r.bytes(MaxPayload)...)}
	default:
		return nil, errMalformed
	}
	if r.bad || len(r.rest) > 0 {
		return nil, errMalformed
	}
	return message, nil
}

// reader decodes a message. After the first error it returns zero values.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) fail() { r.bad, r.rest = true, nil }

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.fail()
		return nil
	}
	b := r.rest[:n]
	r.rest = r.rest[n:]
	return b
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) bool() bool {
	b := r.byte()
	if b > 1 {
		r.fail()
	}
	return b == 1
}

func (r *reader) number() uint64 {
	v, n := binary.Uvarint(r.rest)
	if n <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[n:]
	return v
}

func (r *reader) bytes(limit int) []byte {
	n := r.number()
	if n > uint64(limit) {
		r.fail()
		return nil
	}
	return r.take(int(n))
}

func (r *reader) text(limit int) string {
	s := string(r.bytes(limit))
	if !isText(s, limit) {
		r.fail()
	}
	return s
}

func (r *reader) name() string {
	s := r.text(maxName)
	if s == "" {
		r.fail()
	}
	return s
}

func (r *reader) duration() time.Duration {
	ms := r.number()
	if ms > math.MaxInt64/uint64(time.Millisecond) {
		r.fail()
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

// list allocates as items are decoded, so that a false length cannot make it allocate much.
func list[T any](r *reader, limit int, one func(*reader) T) []T {
	n := r.number()
	if n > uint64(limit) {
		r.fail()
		return nil
	}
	var items []T
	for range n {
		item := one(r)
		if r.bad {
			return nil
		}
		items = append(items, item)
	}
	return items
}

func (r *reader) addr() netip.AddrPort {
	ip, ok := netip.AddrFromSlice(r.bytes(16))
	port := r.take(2)
	if !ok || port == nil {
		r.fail()
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip.Unmap(), binary.BigEndian.Uint16(port))
}

func (r *reader) pairs() map[string]string {
	n := r.number()
	if n > maxPairs {
		r.fail()
	}
	var pairs map[string]string
	for i := uint64(0); i < n && !r.bad; i++ {
		if pairs == nil {
			pairs = make(map[string]string, n)
		}
		k := r.name()
		pairs[k] = r.text(maxValue)
	}
	return pairs
}

func (r *reader) announcement() announcement {
	a := announcement{service: r.name(), addr: r.addr()}
	weight := r.number()
	a.weight = uint32(min(max(weight, 1), math.MaxUint32))
	a.health = Health(r.byte())
	if a.health > Down {
		r.fail()
	}
	a.tags = r.pairs()
	a.facts = r.pairs()
	return a
}

func (r *reader) delta() delta {
	d := delta{origin: r.name(), from: r.number(), to: r.number(), left: r.bool()}
	d.changed = list(r, maxAnnouncements, (*reader).announcement)
	d.removed = list(r, maxAnnouncements, func(r *reader) endpointKey { return endpointKey{r.name(), r.addr()} })
	isVersionOnly := d.from == d.to
	hasChanges := len(d.changed)+len(d.removed) > 0
	if d.from > d.to || d.to == 0 || isVersionOnly && hasChanges {
		r.fail()
	}
	return d
}

func (r *reader) set() wireSet {
	s := wireSet{origin: r.name(), seq: r.number(), left: r.bool(), age: r.duration()}
	restBefore := len(r.rest)
	s.announcements = list(r, maxAnnouncements, (*reader).announcement)
	size := restBefore - len(r.rest)
	if s.seq == 0 || s.left && len(s.announcements) > 0 || size > maxSetSize {
		r.fail()
	}
	return s
}

func (r *reader) digest() digest { return digest{r.name(), r.number()} }

func (r *reader) record() wireRecord {
	w := wireRecord{kind: r.name(), key: r.text(records.MaxSharedKey)}
	w.value = append([]byte(nil), r.bytes(records.MaxSharedValue)...)
	w.owner, w.stamp, w.ttl = r.name(), r.number(), r.duration()
	w.deleted, w.secret = r.bool(), r.bool()
	return w
}
