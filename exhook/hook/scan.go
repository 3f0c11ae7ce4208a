package hook

import (
	"google.golang.org/protobuf/encoding/protowire"
)

// Fields identify the client and the topic of a request. They are slices of the request. Missing ones are empty.
type Fields struct {
	ClientID []byte // for published and dropped messages: the sender
	Topic    []byte // only for message hooks
	Node     []byte // the calling EMQX node
}

// Field numbers in ClientInfo and ConnInfo, Message, and RequestMeta.
const (
	clientNode, clientID                                                   = 1, 2
	messageNode, messageFrom, messageTopic, messagePayload, messageHeaders = 1, 4, 5, 6, 8
	metaNode, metaVersion, metaDescr, metaCluster                          = 1, 2, 3, 4
)

// Scan extracts the Fields of a hook's request without allocating, in time linear in its number of fields. It returns false for unknown
// methods and malformed protobuf. As in protobuf, the last of repeated fields counts, and repeated messages are merged. Strings
// are not checked for UTF-8.
func Scan(m Method, request []byte) (Fields, bool) {
	props := m.Hook.properties()
	if props.rpc == "" {
		return Fields{}, false
	}
	var origin, msg sender
	var nodeInMeta []byte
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
		case f.num == props.message:
			ok = msg.readMessage(f.value)
		case f.num == 1 && props.subject == client:
			ok = origin.readClient(f.value)
		case f.num == props.meta:
			nodeInMeta, ok = lastValue(f.value, metaNode, nodeInMeta)
		}
		if !ok {
			return Fields{}, false
		}
	}
	if props.subject == message {
		origin = msg
	}
	out := Fields{ClientID: origin.id, Topic: msg.topic, Node: nodeInMeta}
	if len(nodeInMeta) == 0 { // EMQX 4.3.0 to 4.3.13 and 4.4.0 to 4.4.2 send no RequestMeta.
		out.Node = origin.node
	}
	return out, true
}

// sender has the fields that identify the client in ClientInfo, ConnInfo or Message.
type sender struct{ node, id, topic []byte }

func (s *sender) readClient(b []byte) bool {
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
			s.node = f.value
		case clientID:
			s.id = f.value
		}
	}
	return true
}

func (s *sender) readMessage(b []byte) bool {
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
			s.node = f.value
		case messageFrom:
			s.id = f.value
		case messageTopic:
			s.topic = f.value
		case messageHeaders: // Only validated.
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
	// Fast path for a length-delimited field whose tag and length have one byte each, as nearly all fields do. It halves the time.
	// A tag up to 7 has the invalid field number 0.
	if len(b) > 1 && b[0] > 7 && b[0] < 0x80 && b[0]&7 == byte(protowire.BytesType) && b[1] < 0x80 && int(b[1]) <= len(b)-2 {
		end := 2 + int(b[1])
		return field{protowire.Number(b[0] >> 3), protowire.BytesType, b[2:end], b[:end]}, b[end:], true
	}
	num, typ, tagLen := protowire.ConsumeTag(b)
	if tagLen < 0 || num > protowire.MaxValidNumber {
		return field{}, nil, false
	}
	f = field{num: num, typ: typ}
	var n int
	if typ == protowire.BytesType {
		f.value, n = protowire.ConsumeBytes(b[tagLen:])
	} else {
		n = protowire.ConsumeFieldValue(num, typ, b[tagLen:])
	}
	if n < 0 {
		return field{}, nil, false
	}
	f.raw = b[:tagLen+n]
	return f, b[tagLen+n:], true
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
	_, _, tagLen := protowire.ConsumeTag(f.raw)
	v, _ := protowire.ConsumeVarint(f.raw[tagLen:])
	return v
}

// lastValue returns the last value of a field, or fallback if there is none. The boolean is false if the message is malformed.
func lastValue(b []byte, num protowire.Number, fallback []byte) ([]byte, bool) {
	for len(b) > 0 {
		f, rest, ok := nextField(b)
		if !ok {
			return nil, false
		}
		if f.num == num && f.typ == protowire.BytesType {
			fallback = f.value
		}
		b = rest
	}
	return fallback, true
}
