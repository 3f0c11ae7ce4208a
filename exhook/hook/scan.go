package hook

import (
	"google.golang.org/protobuf/encoding/protowire"
)

// Fields identify the client and the topic of a request. They are slices of the request. Missing ones are empty.
type Fields struct {
	ClientID []byte // for published and dropped messages: the sender
	Topic    []byte // of the message
	Node     []byte // the calling EMQX node
}

// Field numbers in ClientInfo and ConnInfo, Message, and RequestMeta.
const (
	clientNode, clientID                                            = 1, 2
	messageNode, messageFrom, messageTopic, messagePayload, headers = 1, 4, 5, 6, 8
	metaNode, metaVersion, metaDescr, metaCluster                   = 1, 2, 3, 4
)

// Scan reads a request without allocating, in time linear in its number of fields. It returns false for unknown methods
// and malformed protobuf. As in protobuf, the last of repeated fields counts, and repeated messages are merged. Strings
// are not checked for UTF-8.
func Scan(m Method, request []byte) (Fields, bool) {
	what := m.Hook.properties()
	if what.rpc == "" {
		return Fields{}, false
	}
	var who, msg sender
	var meta []byte
	for len(request) > 0 {
		f, rest, ok := nextField(request)
		if !ok {
			return Fields{}, false
		}
		request = rest
		if f.typ != protowire.BytesType {
			continue
		}
		switch {
		case f.num == what.message:
			ok = msg.readMessage(f.value)
		case f.num == 1 && what.subject == client:
			ok = who.readClient(f.value)
		case f.num == what.meta:
			meta, ok = lastValue(f.value, metaNode, meta)
		}
		if !ok {
			return Fields{}, false
		}
	}
	if what.subject == message {
		who = msg
	}
	out := Fields{ClientID: who.id, Topic: msg.topic, Node: meta}
	if len(meta) == 0 { // EMQX 4.3.0 to 4.3.13 and 4.4.0 to 4.4.2
		out.Node = who.node
	}
	return out, true
}

// sender has the fields that identify the client in ClientInfo, ConnInfo or Message.
type sender struct{ node, id, topic []byte }

func (p *sender) readClient(b []byte) bool {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return false
		}
		b = rest
		if f.typ != protowire.BytesType {
			continue
		}
		switch f.num {
		case clientNode:
			p.node = f.value
		case clientID:
			p.id = f.value
		}
	}
	return true
}

func (p *sender) readMessage(b []byte) bool {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return false
		}
		b = rest
		if f.typ != protowire.BytesType {
			continue
		}
		switch f.num {
		case messageNode:
			p.node = f.value
		case messageFrom:
			p.id = f.value
		case messageTopic:
			p.topic = f.value
		case headers:
			ok = wellFormed(f.value)
		}
		if !ok {
			return false
		}
	}
	return true
}

// field is a protobuf field. value is set for length-delimited fields; raw includes the tag.
type field struct {
	num        protowire.Number
	typ        protowire.Type
	value, raw []byte
}

// nextField splits the first field off a message.
func nextField(b []byte) (f field, rest []byte, ok bool) {
	// Fast path for short strings with a low field number, which nearly all fields are. It halves the time.
	if len(b) > 1 && b[0] > 7 && b[0] < 0x80 && b[0]&7 == byte(protowire.BytesType) && b[1] < 0x80 && int(b[1]) <= len(b)-2 {
		end := 2 + int(b[1])
		return field{protowire.Number(b[0] >> 3), protowire.BytesType, b[2:end], b[:end]}, b[end:], true
	}
	num, typ, tag := protowire.ConsumeTag(b)
	if tag < 0 || num > protowire.MaxValidNumber {
		return field{}, nil, false
	}
	f = field{num: num, typ: typ}
	var n int
	if typ == protowire.BytesType {
		f.value, n = protowire.ConsumeBytes(b[tag:])
	} else {
		n = protowire.ConsumeFieldValue(num, typ, b[tag:])
	}
	if n < 0 {
		return field{}, nil, false
	}
	f.raw = b[:tag+n]
	return f, b[tag+n:], true
}

// eachBytes visits the length-delimited fields of a message until visit returns false. It reports whether it has reached the end of a
// well-formed message. Scan has loops of its own, because it runs for every call.
func eachBytes(b []byte, visit func(field) bool) bool {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok || f.typ == protowire.BytesType && !visit(f) {
			return false
		}
		b = rest
	}
	return true
}

// varint returns the value of a varint field.
func (f field) varint() uint64 {
	_, _, tag := protowire.ConsumeTag(f.raw)
	v, _ := protowire.ConsumeVarint(f.raw[tag:])
	return v
}

// lastValue returns the last value of a field, or before if there is none.
func lastValue(b []byte, num protowire.Number, before []byte) ([]byte, bool) {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return nil, false
		}
		if f.num == num && f.typ == protowire.BytesType {
			before = f.value
		}
		b = rest
	}
	return before, true
}
