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

// format is the version of the messages between nodes. A message consists of the format, its kind and a body. Numbers are uvarints; texts and
// lists begin with their length. Decoding checks everything that does not depend on the sender.
const format = 1

const (
	kindDelta   = 1 + iota // changes in the set of a node
	kindSets               // whole sets, the answer to kindRequest
	kindRequest            // sets that the sender lacks
	kindFacts              // shared records
	kindState              // all of these, which memberlist exchanges regularly
	kindDirect             // a payload for one member
)

const (
	maxSets      = 4096               // of all nodes
	maxSetSize   = 1 << 20            // bytes of one set
	maxFacts     = records.MaxRecords // in one message
	factOverhead = 32                 // bytes of a fact besides its texts, at most
	packetSize   = 1024               // bytes of a message that has to fit into one UDP packet together with memberlist's own
)

var errMalformed = errors.New("malformed message")

// delta updates a set with a sequence number from from up to to. From 0 it contains all announcements.
type delta struct {
	origin   string
	from, to uint64 // equal: it only announces that to exists
	left     bool
	changed  []announcement
	removed  []endpointKey
}

// wireSet is a whole set.
type wireSet struct {
	origin        string
	seq           uint64
	left          bool          // its node left; then there are no announcements
	age           time.Duration // how long the node has not been alive, as far as the sender knows
	announcements []announcement
}

// digest announces that a set exists.
type digest struct {
	origin string
	seq    uint64
}

// request asks for sets newer than those of the digests.
type request struct {
	from string // the sender
	have []digest
}

// state is what two nodes exchange when they join, and regularly after that.
type state struct {
	sets    []wireSet
	digests []digest
	facts   []wireFact
}

// direct is a message from [Node.Send].
type direct struct {
	from    string
	payload []byte
}

// wireFact is the form in which all versions exchange a record. See wireForm.
type wireFact struct {
	kind, key string
	value     []byte
	owner     string
	stamp     uint64
	ttl       time.Duration // remaining
	deleted   bool
	secret    bool
}

func header(kind byte) []byte { return []byte{format, kind} }

func encodeDelta(d delta) []byte {
	b := header(kindDelta)
	b = appendText(b, d.origin)
	b = binary.AppendUvarint(b, d.from)
	b = binary.AppendUvarint(b, d.to)
	b = appendBool(b, d.left)
	b = appendList(b, d.changed, appendAnnouncement)
	return appendList(b, d.removed, func(b []byte, p endpointKey) []byte {
		return appendAddr(appendText(b, p.service), p.addr)
	})
}

func encodeSets(sets []wireSet) []byte { return appendList(header(kindSets), sets, appendSet) }

func encodeRequest(w request) []byte {
	return appendList(appendText(header(kindRequest), w.from), w.have, appendDigest)
}

func encodeFacts(facts []wireFact) []byte { return appendList(header(kindFacts), facts, appendFact) }

func encodeDirect(m direct) []byte {
	return appendText(appendText(header(kindDirect), m.from), m.payload)
}

func encodeState(s state) []byte {
	b := appendList(header(kindState), s.sets, appendSet)
	b = appendList(b, s.digests, appendDigest)
	return appendList(b, s.facts, appendFact)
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

func appendAnnouncement(b []byte, o announcement) []byte {
	b = appendAddr(appendText(b, o.service), o.addr)
	b = binary.AppendUvarint(b, uint64(o.weight))
	b = append(b, byte(o.health))
	for _, pairs := range []map[string]string{o.tags, o.facts} {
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

func appendFact(b []byte, f wireFact) []byte {
	b = appendText(appendText(b, f.kind), f.key)
	b = appendText(b, f.value)
	b = binary.AppendUvarint(appendText(b, f.owner), f.stamp)
	b = binary.AppendUvarint(b, uint64(f.ttl.Milliseconds()))
	return appendBool(appendBool(b, f.deleted), f.secret)
}
