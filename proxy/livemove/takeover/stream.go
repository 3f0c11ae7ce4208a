package takeover

import (
	"math"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// This file parses a connection's MQTT packets as they are relayed, to learn what a move to another node depends on: which messages the
// client has not acknowledged yet, and whether there is an obstacle, which is anything that rules the move out.

// Packet types (MQTT 5.0 section 2.1.2).
const (
	publish    = 3
	puback     = 4
	pubrec     = 5
	pubrel     = 6
	subscribe  = 8
	pingreq    = 12
	pingresp   = 13
	disconnect = 14
)

// Flags in the first byte of a PUBLISH (MQTT 5.0 section 3.3.1).
const (
	dupFlag  = 0x08
	qosFlags = 0x06
)

// hasPacketID reports whether a PUBLISH with this first byte has QoS 1 or 2.
func hasPacketID(first byte) bool { return first&qosFlags != 0 }

type direction uint8

const (
	clientToNode direction = iota
	nodeToClient
)

// parserState belongs to an incremental MQTT parser for one direction of a [Session]. The parser buffers nothing, and looks only for packet
// boundaries, packet identifiers, and topic aliases in a client's PUBLISH. The fields are exported because they are saved for an upgrade.
type parserState struct {
	Left       uint32 // Remaining bytes of the packet. Within the fixed header, the part of the length decoded so far.
	Properties uint32 // The value that Left will have at the end of the properties. Within their length field, the part decoded so far.
	Value      uint16 // The two-byte integer that is being read, or the remaining bytes of a field that is being skipped.
	First      byte   // The first byte of the packet.
	Step       step
}

// step says what the next byte is. The suffixes High and Low name the two bytes of a packet identifier or a string's length. The values are
// saved for an upgrade, so they must not change.
type step uint8

const (
	firstByte step = iota
	length1        // The first byte of the Remaining Length field.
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
	keyHigh // Only a user property has a key.
	keyLow
	key
	valueHigh
	valueLow
	value
	lost // Packet boundaries are unknown from now on.
)

// skippable returns how many of the next bytes are of no interest.
func (st parserState) skippable() int {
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
func (st *parserState) advance(n int) {
	st.Left -= uint32(n)
	st.Value -= uint16(n)
	st.nextStepIfDone()
}

// nextStepIfDone moves on to the next step if the packet or a skipped field has ended.
func (st *parserState) nextStepIfDone() {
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

// follow parses p up to the end of the current packet at most, and returns the number of bytes consumed.
func (s *Session) follow(dir direction, st *parserState, p []byte) int {
	for i := 0; i < len(p); {
		switch st.Step {
		case lost:
			return len(p)
		case firstByte:
			*st = parserState{First: p[i], Step: length1}
			s.notePacketStart(dir, st.First)
			i++
		case length1, length2, length3, length4:
			s.readLength(dir, st, p[i])
			i++
		case remainder, topic, key, value:
			n := min(st.skippable(), len(p)-i)
			st.advance(n)
			i += n
		default:
			st.Left--
			s.readField(dir, st, p[i])
			st.nextStepIfDone()
			i++
		}
		if st.Step == firstByte {
			return i
		}
	}
	return len(p)
}

// readLength reads a byte of the packet's length. After the last one it decides which fields are of interest.
func (s *Session) readLength(dir direction, st *parserState, b byte) {
	st.Left |= uint32(b&0x7f) << (7 * (st.Step - length1))
	continues := b >= 0x80
	switch {
	case continues && st.Step == length4: // A length has at most four bytes.
		s.setObstacle(Malformed)
		st.Step = lost
	case continues:
		st.Step++
	case st.Left == 0:
		st.Step = firstByte
	case dir == clientToNode:
		st.Step = firstStepOfClient(st.First, s.level)
	default:
		st.Step = firstStepOfServer(st.First)
	}
}

// firstStepOfClient returns the step after the fixed header of a client's packet. A PUBLISH of MQTT 5 is searched for a topic alias, and
// a PUBACK or PUBREC is read for its identifier.
func firstStepOfClient(first, level byte) step {
	switch kind := first >> 4; {
	case kind == publish && level == mqtt.Level5:
		return topicHigh
	case kind == puback, kind == pubrec:
		return idHigh
	}
	return remainder
}

// firstStepOfServer returns the step after the fixed header of a server's packet. Only a PUBLISH of QoS 1 or 2 is read, for its identifier.
func firstStepOfServer(first byte) step {
	needsResponse := first>>4 == publish && hasPacketID(first)
	if needsResponse {
		return topicHigh
	}
	return remainder
}

// readField reads a byte of the variable header.
func (s *Session) readField(dir direction, st *parserState, b byte) {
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
		case dir == nodeToClient:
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
func (s *Session) readPropertiesLength(st *parserState, b byte) {
	st.Properties |= uint32(b&0x7f) << (7 * (st.Step - propertiesLength1))
	continues := b >= 0x80
	tooManyBytes := continues && st.Step == propertiesLength4
	exceedsPacket := st.Properties > st.Left
	switch {
	case exceedsPacket, tooManyBytes:
		s.setObstacle(Malformed)
		st.Step = remainder
	case continues:
		st.Step++
	default:
		st.Properties = st.Left - st.Properties
		st.Step = value // Pretend that a value has ended, so that nextStepIfDone checks whether a property follows.
	}
}

// readPropertyID decides how to skip the value of a property in a client's PUBLISH. A topic alias or an unknown property rules out a move.
func (s *Session) readPropertyID(st *parserState, id mqtt.Property) {
	switch intSize, stringCount := id.Layout(); {
	case id == mqtt.TopicAlias: // Aliases belong to the connection, so the next node would not know them.
		s.setObstacle(TopicAliases)
		st.Step = remainder
	case intSize > 0:
		st.Value = uint16(intSize)
		st.Step = value
	case stringCount == 1:
		st.Step = valueHigh
	case stringCount == 2:
		st.Step = keyHigh
	default:
		s.setObstacle(Malformed)
		st.Step = remainder
	}
}
