// Package testmqtt builds MQTT packets for tests. It validates nothing, so that tests can build invalid packets too. It shares no code with
// mqedge's parser, so that the same mistake cannot hide in both.
package testmqtt

import (
	"encoding/binary"
	"slices"
)

// Login describes a CONNECT packet (MQTT 5.0 section 3.1).
type Login struct {
	Level              byte // 3 for MQTT 3.1, 4 for 3.1.1, or 5.
	KeepAlive          uint16
	Persistent         bool // Clears the flag for a clean session.
	ClientID           string
	Username, Password string // Each is omitted if it is empty.
	Will               bool   // Adds a will with the topic "status" and the payload "offline".

	Properties, WillProperties []byte // Without their length. Only level 5 has them.
}

// Connect returns a CONNECT of MQTT 3.1.1 with a clean session.
func Connect(clientID string, keepAlive uint16) []byte {
	return Login{Level: 4, KeepAlive: keepAlive, ClientID: clientID}.Packet()
}

// Packet encodes the CONNECT.
func (l Login) Packet() []byte {
	name, flags, payload := "MQTT", byte(0x02), slices.Concat(l.properties(l.Properties), String(l.ClientID))
	if l.Level == 3 {
		name = "MQIsdp"
	}
	if l.Persistent {
		flags = 0
	}
	if l.Will {
		flags, payload = flags|0x04, slices.Concat(payload, l.properties(l.WillProperties), String("status"), String("offline"))
	}
	if l.Username != "" {
		flags, payload = flags|0x80, append(payload, String(l.Username)...)
	}
	if l.Password != "" {
		flags, payload = flags|0x40, append(payload, String(l.Password)...)
	}
	return Packet(0x10, String(name), binary.BigEndian.AppendUint16([]byte{l.Level, flags}, l.KeepAlive), payload)
}

func (l Login) properties(encoded []byte) []byte {
	if l.Level != 5 {
		return nil
	}
	return append(binary.AppendUvarint(nil, uint64(len(encoded))), encoded...)
}

// Packet returns a packet of any type: its first byte, the length of the parts, and the parts.
func Packet(first byte, parts ...[]byte) []byte {
	body := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{first}, uint64(len(body))), body...)
}

// String returns s preceded by its length.
func String(s string) []byte { return append(binary.BigEndian.AppendUint16(nil, uint16(len(s))), s...) }
