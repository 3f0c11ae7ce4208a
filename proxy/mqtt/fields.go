package mqtt

import (
	"encoding/binary"
	"fmt"
)

// Connect flags (MQTT 5.0 section 3.1.2.3).
const (
	CleanStartFlag = 0x02
	WillFlag       = 0x04

	hasPassword = 0x40
	hasUsername = 0x80
)

// MaxLength is the largest length of a packet without its fixed header (MQTT 5.0 section 1.5.5).
const MaxLength = 1<<28 - 1

// bridgeBit is set in the protocol level by a broker that connects to another one.
const bridgeBit = 0x80

// levelBits are the bits of the protocol level that EMQX reads. It ignores the others, including the bridgeBit that Mosquitto sets.
const levelBits = 0x0f

// ConnectFields is a CONNECT packet that is split so that it can be changed and encoded again. The slices point into the packet.
type ConnectFields struct {
	Level          byte // Append ignores changes to it; use ToLevel5.
	Flags          byte
	KeepAlive      uint16
	Properties     Properties
	ClientID       []byte
	WillProperties Properties

	first    byte   // packet type and flags
	protocol []byte // name and level, as the client sent them
	rest     []byte // will topic, will payload, user name and password
}

// SplitPacket returns the packet at the start of b, and its body, which follows the fixed header. The error is ErrIncomplete if b ends
// before the packet does.
func SplitPacket(b []byte) (packet, body []byte, err error) {
	header, size, err := Sizes(b)
	if err != nil {
		return nil, nil, err
	}
	if len(b) < size {
		return nil, nil, ErrIncomplete
	}
	return b[:size], b[header:size], nil
}

// Sizes reads the fixed header at the start of b. It returns the size of that header, and the size of the whole packet, which need not be
// in b. The error is ErrIncomplete if b ends before the fixed header does.
func Sizes(b []byte) (header, packet int, err error) {
	if len(b) == 0 {
		return 0, 0, ErrIncomplete
	}
	length, n, err := varint(b[1:])
	if err != nil {
		return 0, 0, err
	}
	return 1 + n, 1 + n + length, nil
}

// SplitConnect splits the CONNECT at the start of b. Unlike [ParseConnect], it refuses properties that it does not understand.
func SplitConnect(b []byte) (ConnectFields, error) {
	_, body, err := SplitPacket(b)
	if err != nil {
		return ConnectFields{}, err
	}
	f := ConnectFields{first: b[0]}
	if err := f.split(body); err != nil {
		return ConnectFields{}, fmt.Errorf("%w: %v", ErrMalformed, err)
	}
	return f, nil
}

func (f *ConnectFields) split(body []byte) error {
	r := reader{body}
	name, err := r.bytes()
	if err != nil {
		return err
	}
	header, err := r.take(4) // level, flags and keepalive
	if err != nil {
		return err
	}
	f.protocol = body[:2+len(name)+1]
	f.Level, f.Flags, f.KeepAlive = header[0]&levelBits, header[1], binary.BigEndian.Uint16(header[2:])
	if f.Level == Level5 {
		if f.Properties, err = r.validProperties(); err != nil {
			return err
		}
	}
	if f.ClientID, err = r.bytes(); err != nil {
		return err
	}
	if f.Level == Level5 && f.Flags&WillFlag != 0 {
		f.WillProperties, err = r.validProperties()
	}
	f.rest = r.b
	return err
}

// Bridge reports whether the client says that it is a broker.
func (f *ConnectFields) Bridge() bool { return f.protocol[len(f.protocol)-1]&bridgeBit != 0 }

// ToLevel5 converts a CONNECT of MQTT 3.1 or 3.1.1 to MQTT 5.0. It changes nothing and returns false if the packet is invalid in its own
// version, such as a password without a user name, because the conversion could make a broker accept it.
func (f *ConnectFields) ToLevel5() bool {
	last := len(f.protocol) - 1
	name, level := string(f.protocol[2:last]), f.protocol[last]&^bridgeBit
	hasID := len(f.ClientID) > 0
	valid31 := level == Level31 && name == "MQIsdp" && hasID
	valid311 := level == Level311 && name == "MQTT" && (hasID || f.Flags&CleanStartFlag != 0)
	passwordWithoutUsername := f.Flags&(hasUsername|hasPassword) == hasPassword
	if !(valid31 || valid311) || passwordWithoutUsername {
		return false
	}
	f.protocol, f.Level = append([]byte("\x00\x04MQTT"), Level5|f.protocol[last]&bridgeBit), Level5
	return true
}

// Append appends the encoded packet. A short body stays on the stack, because heap garbage between the small objects of
// long-lived connections keeps their memory pages from being released.
func (f *ConnectFields) Append(dst []byte) []byte {
	body := append(make([]byte, 0, 512), f.protocol...)
	body = binary.BigEndian.AppendUint16(append(body, f.Flags), f.KeepAlive)
	if f.Level == Level5 {
		body = appendSized(body, f.Properties)
	}
	body = appendString(body, f.ClientID)
	if f.Level == Level5 && f.Flags&WillFlag != 0 {
		body = appendSized(body, f.WillProperties)
	}
	return appendPacket(dst, f.first, append(body, f.rest...))
}

// appendSized appends the length of b as a variable byte integer, and then b.
func appendSized(dst, b []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(b))), b...)
}

// ConnackProperties returns the properties of the CONNACK at the start of b. A CONNACK before 5.0 has none.
func ConnackProperties(b []byte) (Properties, error) {
	_, body, err := SplitPacket(b)
	if err != nil || len(body) <= 2 {
		return nil, err
	}
	r := reader{body[2:]}
	return r.validProperties()
}

// SplitDisconnect parses the body of a DISCONNECT of MQTT 5.0. Both fields are optional (section 3.14.2). ok is false if it is malformed.
func SplitDisconnect(body []byte) (code byte, properties Properties, ok bool) {
	r := reader{body}
	code, _ = r.byte()
	if len(r.b) == 0 {
		return code, nil, true
	}
	properties, err := r.validProperties()
	return code, properties, err == nil && len(r.b) == 0
}

// AppendDisconnectWith appends a whole DISCONNECT packet of MQTT 5.0 with this reason code and these properties.
func AppendDisconnectWith(dst []byte, code byte, properties Properties) []byte {
	return appendPacket(dst, DisconnectType, appendSized([]byte{code}, properties))
}
