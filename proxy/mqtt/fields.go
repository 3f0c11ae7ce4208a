package mqtt

import (
	"encoding/binary"
	"fmt"
)

// Connect flags (MQTT 5.0 section 3.1.2.3).
const (
	CleanStartFlag = 0x02
	WillFlag       = 0x04
)

// ConnectFields is a CONNECT packet that is split so that it can be changed and encoded again. The slices point into the packet.
type ConnectFields struct {
	Level          byte // read only
	Flags          byte
	KeepAlive      uint16
	Properties     Properties
	ClientID       []byte
	WillProperties Properties

	first    byte
	protocol []byte // name and level, as the client sent them
	rest     []byte // will topic, will payload, user name and password
}

// SplitPacket returns the packet at the start of b, and the part of it that follows the length. The error is ErrIncomplete if b ends
// before the packet does.
func SplitPacket(b []byte) (packet, body []byte, err error) {
	if len(b) == 0 {
		return nil, nil, ErrIncomplete
	}
	length, n, err := varint(b[1:])
	if err != nil {
		return nil, nil, err
	}
	size := 1 + n + length
	if len(b) < size {
		return nil, nil, ErrIncomplete
	}
	return b[:size], b[1+n : size], nil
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
	header, err := r.take(4)
	if err != nil {
		return err
	}
	f.protocol = body[:2+len(name)+1]
	f.Level, f.Flags, f.KeepAlive = header[0]&0x0f, header[1], binary.BigEndian.Uint16(header[2:])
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

// Append appends the packet. It makes no garbage for a short one, because garbage between the small objects of long-lived connections
// keeps their pages from being released.
func (f *ConnectFields) Append(dst []byte) []byte {
	body := append(make([]byte, 0, 512), f.protocol...)
	body = binary.BigEndian.AppendUint16(append(body, f.Flags), f.KeepAlive)
	if f.Level == Level5 {
		body = appendSized(body, f.Properties)
	}
	body = append(binary.BigEndian.AppendUint16(body, uint16(len(f.ClientID))), f.ClientID...)
	if f.Level == Level5 && f.Flags&WillFlag != 0 {
		body = appendSized(body, f.WillProperties)
	}
	return appendSized(append(dst, f.first), append(body, f.rest...))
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
