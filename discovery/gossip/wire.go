package gossip

import (
	"encoding/binary"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/mqedge/mqedge/internal/records"
)

// messageFormat is the version of the messages between gossip members. A message consists of the format, its kind and a body. Numbers are
// uvarints; texts and lists begin with their length. Decoding checks syntax and limits, but not whether an endpoint's address is allowed.
const messageFormat = 1

// stateFormat is the version of [savedState]. It does not follow messageFormat, because a state file of another version is ignored.
const stateFormat = 1

// The kinds of messages. A set is all endpoints that one member, its origin, announces. A sequence number identifies its version.
const (
	kindDelta   = 1 + iota // Changes to one set.
	kindSets               // Whole sets, as in the response to kindRequest.
	kindRequest            // A request for sets that the sender lacks.
	kindRecords            // Shared records, such as drains.
	kindState              // Sets, digests and records, which memberlist exchanges regularly.
	kindDirect             // A payload for one member.
)

const (
	maxSets        = 4096               // Sets in the catalog, or in one message.
	maxSetSize     = 1 << 20            // Bytes of one set.
	maxRecords     = records.MaxRecords // Wire records in one message.
	recordOverhead = 32                 // Maximum bytes of a wire record besides its texts.
	packetSize     = 1024               // Maximum bytes of a broadcast, which shares a UDP packet with memberlist's data.
)

var errMalformed = errors.New("malformed message")

// delta brings a set to version d.to. A receiver can apply it if it has version d.from or a later one. If d.from is 0, the delta is the
// whole set. If d.from equals d.to, it has no changes, and only says that this version exists.
type delta struct {
	origin   string
	from, to uint64
	left     bool // The origin has left the cluster.
	changed  []announcement
	removed  []endpointKey
}

// wireSet is a whole set.
type wireSet struct {
	origin        string
	seq           uint64
	left          bool          // The origin has left, so there are no announcements.
	age           time.Duration // How long the origin has been dead, as far as the sender knows.
	announcements []announcement
}

// digest names a version of a set, without its content.
type digest struct {
	origin string
	seq    uint64
}

// request asks for sets newer than those of the digests.
type request struct {
	from string // the sender
	have []digest
}

// state is what two members exchange when they join, and regularly after that.
type state struct {
	sets    []wireSet
	digests []digest
	records []wireRecord
}

// direct is a message from [Node.Send].
type direct struct {
	from    string
	payload []byte
}

// wireRecord is the form in which all releases of mqedge exchange a shared record. See wireForm.
type wireRecord struct {
	kind, key string
	value     []byte
	owner     string
	stamp     uint64
	ttl       time.Duration // The remaining time to live.
	deleted   bool
	secret    bool
}

func header(kind byte) []byte { return []byte{messageFormat, kind} }

func encodeDelta(d delta) []byte {
	b := header(kindDelta)
	b = appendText(b, d.origin)
	b = binary.AppendUvarint(b, d.from)
	b = binary.AppendUvarint(b, d.to)
	b = appendBool(b, d.left)
	b = appendList(b, d.changed, appendAnnouncement)
	return appendList(b, d.removed, func(b []byte, key endpointKey) []byte {
		return appendAddr(appendText(b, key.service), key.addr)
	})
}

func encodeSets(sets []wireSet) []byte { return appendList(header(kindSets), sets, appendSet) }

func encodeRequest(r request) []byte {
	return appendList(appendText(header(kindRequest), r.from), r.have, appendDigest)
}

func encodeRecords(list []wireRecord) []byte {
	return appendList(header(kindRecords), list, appendRecord)
}

func encodeDirect(m direct) []byte {
	return appendText(appendText(header(kindDirect), m.from), m.payload)
}

func encodeState(s state) []byte {
	b := appendList(header(kindState), s.sets, appendSet)
	b = appendList(b, s.digests, appendDigest)
	return appendList(b, s.records, appendRecord)
}

func appendList[T any](b []byte, list []T, one func([]byte, T) []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, item := range list {
		b = one(b, item)
	}
	return b
}

func appendText[T string | []byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendAddr(b []byte, a netip.AddrPort) []byte {
	return binary.BigEndian.AppendUint16(appendText(b, a.Addr().AsSlice()), a.Port())
}

func appendAnnouncement(b []byte, a announcement) []byte {
	b = appendAddr(appendText(b, a.service), a.addr)
	b = binary.AppendUvarint(b, uint64(a.weight))
	b = append(b, byte(a.health))
	for _, pairs := range []map[string]string{a.tags, a.facts} {
		b = appendList(b, slices.Sorted(maps.Keys(pairs)), func(b []byte, k string) []byte {
			return appendText(appendText(b, k), pairs[k])
		})
	}
	return b
}

func appendSet(b []byte, s wireSet) []byte {
	b = binary.AppendUvarint(appendText(b, s.origin), s.seq)
	b = appendBool(b, s.left)
	b = binary.AppendUvarint(b, uint64(s.age.Milliseconds()))
	return appendList(b, s.announcements, appendAnnouncement)
}

func appendDigest(b []byte, d digest) []byte {
	return binary.AppendUvarint(appendText(b, d.origin), d.seq)
}

func appendRecord(b []byte, w wireRecord) []byte {
	b = appendText(appendText(b, w.kind), w.key)
	b = appendText(b, w.value)
	b = binary.AppendUvarint(appendText(b, w.owner), w.stamp)
	b = binary.AppendUvarint(b, uint64(w.ttl.Milliseconds()))
	return appendBool(appendBool(b, w.deleted), w.secret)
}
