package takeover

import (
	"math"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// Packet types (MQTT 5.0 section 2.1.2).
const (
	publish    = 3
	puback     = 4
	pubrec     = 5
	pubrel     = 6
	pingreq    = 12
	pingresp   = 13
	disconnect = 14
)

// Flags in the first byte of a PUBLISH (MQTT 5.0 section 3.3.1).
const (
	dupFlag  = 0x08
	qosFlags = 0x06
)

// hasPacketID reports whether a PUBLISH with this first byte has a packet identifier, which it has with QoS 1 and 2.
func hasPacketID(first byte) bool { return first&qosFlags != 0 }

// side is the sender of a stream.
type side uint8

const (
	client side = iota
	server
)

// stream is the position in the packets of one direction. It reads only packet identifiers and the identifiers of a client's PUBLISH
// properties, and buffers nothing. The fields are exported because they are saved for an upgrade.
type stream struct {
	Left       uint32 // bytes of the packet to come; within the fixed header, the length as far as it is read
	Properties uint32 // the value of Left at which the properties end; within their length, that length as far as it is read
	Value      uint16 // the two-byte integer that is being read, or the bytes of a field that remain to be skipped
	First      byte   // The first byte of the packet.
	Step       step
}

// step says what the next byte is. The values are saved for an upgrade, so they must not change.
type step uint8

const (
	firstByte step = iota
	length1
	length2
	length3
	length4
	remainder // The rest of the packet, which is of no interest.
	topicHigh
	topicLow
	topic
	idHigh
	idLow
	propertiesLength1
	propertiesLength2
	propertiesLength3
	propertiesLength4
	propertyID
	keyHigh // The high byte of the length of a user property's key.
	keyLow
	key
	valueHigh
	valueLow
	value
	lost
)

// skippable returns how many of the next bytes are of no interest.
func (st stream) skippable() int {
	switch st.Step {
	case remainder:
		return int(st.Left)
	case topic, key, value:
		return min(int(st.Value), int(st.Left))
	case lost:
		return math.MaxInt32
	}
	return 0
}

// advance passes over n skippable bytes.
func (st *stream) advance(n int) {
	st.Left -= uint32(n)
	st.Value -= uint16(n)
	st.settle()
}

// settle moves on to the next step if the packet or a skipped field has ended.
func (st *stream) settle() {
	switch {
	case st.Left == 0:
		st.Step = firstByte
	case st.Value > 0: // The field has more bytes.
	case st.Step == topic && hasPacketID(st.First):
		st.Step = idHigh
	case st.Step == topic:
		st.Step = propertiesLength1
	case st.Step == key:
		st.Step = valueHigh
	case st.Step == value && st.Left > st.Properties: // The properties go on.
		st.Step = propertyID
	case st.Step == value:
		st.Step = remainder
	}
}

// follow reads p as far as the end of one packet, and returns how many bytes that were.
func (s *Session) follow(from side, st *stream, p []byte) int {
	for i := 0; i < len(p); {
		switch st.Step {
		case lost:
			return len(p)
		case firstByte:
			*st = stream{First: p[i], Step: length1}
			s.began(from, st.First)
			i++
		case length1, length2, length3, length4:
			s.readLength(from, st, p[i])
			i++
		case remainder, topic, key, value:
			n := min(st.skippable(), len(p)-i)
			st.advance(n)
			i += n
		default:
			st.Left--
			s.readField(from, st, p[i])
			st.settle()
			i++
		}
		if st.Step == firstByte {
			return i
		}
	}
	return len(p)
}

// readLength reads a byte of the packet's length. After the last one it decides which fields are of interest.
func (s *Session) readLength(from side, st *stream, b byte) {
	st.Left |= uint32(b&0x7f) << (7 * (st.Step - length1))
	continues := b >= 0x80
	switch {
	case continues && st.Step == length4: // A length has at most four bytes.
		s.block(Malformed)
		st.Step = lost
	case continues:
		st.Step++
	case st.Left == 0:
		st.Step = firstByte
	case from == client:
		st.Step = firstStepOfClient(st.First, s.level)
	default:
		st.Step = firstStepOfServer(st.First)
	}
}

// firstStepOfClient returns the step after the fixed header of a client's packet. A PUBLISH of MQTT 5 is searched for a topic alias, and
// the response to a message is read for its identifier.
func firstStepOfClient(first, level byte) step {
	switch kind := first >> 4; {
	case kind == publish && level == mqtt.Level5:
		return topicHigh
	case kind == puback, kind == pubrec:
		return idHigh
	}
	return remainder
}

// firstStepOfServer returns the step after the fixed header of a server's packet. Only a message that needs a response is read, for its
// identifier.
func firstStepOfServer(first byte) step {
	needsResponse := first>>4 == publish && hasPacketID(first)
	if needsResponse {
		return topicHigh
	}
	return remainder
}

// readField reads a byte of the variable header.
func (s *Session) readField(from side, st *stream, b byte) {
	switch st.Step {
	case topicHigh, idHigh, keyHigh, valueHigh:
		st.Value = uint16(b) << 8
		st.Step++
	case topicLow, keyLow, valueLow:
		st.Value |= uint16(b)
		st.Step++
	case idLow:
		id := st.Value | uint16(b)
		st.Value = 0
		st.Step = remainder
		switch {
		case from == server:
			s.delivered(id)
		case st.First>>4 == publish: // Of a client's PUBLISH, only the properties matter.
			st.Step = propertiesLength1
		default:
			s.acknowledged(id)
		}
	case propertyID:
		s.readPropertyID(st, mqtt.Property(b))
	default:
		s.readPropertiesLength(st, b)
	}
}

// readPropertiesLength reads a byte of the length of the properties. After the last one it notes where the properties end.
func (s *Session) readPropertiesLength(st *stream, b byte) {
	st.Properties |= uint32(b&0x7f) << (7 * (st.Step - propertiesLength1))
	continues := b >= 0x80
	tooManyBytes := continues && st.Step == propertiesLength4
	exceedsPacket := st.Properties > st.Left
	switch {
	case exceedsPacket, tooManyBytes:
		s.block(Malformed)
		st.Step = remainder
	case continues:
		st.Step++
	default:
		st.Properties = st.Left - st.Properties
		st.Step = value // As after a value, settle looks whether a property follows.
	}
}

// readPropertyID decides how the value of a property in a client's PUBLISH is skipped. A topic alias or an unknown property is an obstacle.
func (s *Session) readPropertyID(st *stream, id mqtt.Property) {
	switch size, strings := id.Layout(); {
	case id == mqtt.TopicAlias: // Aliases belong to the connection, so the next node would not know them.
		s.block(TopicAliases)
		st.Step = remainder
	case size > 0:
		st.Value = uint16(size)
		st.Step = value
	case strings == 1:
		st.Step = valueHigh
	case strings == 2:
		st.Step = keyHigh
	default:
		s.block(Malformed)
		st.Step = remainder
	}
}
