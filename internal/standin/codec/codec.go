// Package codec reads and writes MQTT packets for the clients and brokers of the demo and of end-to-end tests. It uses the codec of
// mochi-mqtt, so that the tests do not share a mistake with the parser of mqedge.
package codec

import (
	"bufio"
	"bytes"
	"fmt"
	"io"

	"github.com/mochi-mqtt/server/v2/packets"
)

// New returns an empty packet of a type, with the flags that this type must have.
func New(kind byte, id uint16) packets.Packet {
	pk := packets.Packet{FixedHeader: packets.FixedHeader{Type: kind}, PacketID: id}
	if kind == packets.Pubrel || kind == packets.Subscribe || kind == packets.Unsubscribe {
		pk.FixedHeader.Qos = 1
	}
	return pk
}

// Read returns the next packet of a connection with this protocol version. CONNECT states its own version.
func Read(r *bufio.Reader, version byte) (packets.Packet, error) {
	pk := packets.Packet{ProtocolVersion: version}
	first, err := r.ReadByte()
	if err != nil {
		return pk, err
	}
	if err := pk.FixedHeader.Decode(first); err != nil {
		return pk, err
	}
	if pk.FixedHeader.Remaining, _, err = packets.DecodeLength(r); err != nil {
		return pk, err
	}
	body := make([]byte, pk.FixedHeader.Remaining)
	if _, err := io.ReadFull(r, body); err != nil {
		return pk, err
	}
	if pk.FixedHeader.Type == packets.Disconnect && len(body) == 1 {
		pk.ReasonCode = body[0] // The library ignores a reason code without properties.
	}
	c, err := methodsOf(&pk)
	if err == nil {
		err = c.decode(body)
	}
	return pk, err
}

// Write sends a packet in a single write.
func Write(w io.Writer, version byte, pk packets.Packet) error {
	pk.ProtocolVersion = version
	c, err := methodsOf(&pk)
	if err != nil {
		return err
	}
	var buf bytes.Buffer
	if err := c.encode(&buf); err != nil {
		return err
	}
	_, err = w.Write(buf.Bytes())
	return err
}

// methods are the library's decoder and encoder for one packet's type.
type methods struct {
	decode func([]byte) error
	encode func(*bytes.Buffer) error
}

func methodsOf(pk *packets.Packet) (methods, error) {
	switch pk.FixedHeader.Type {
	case packets.Connect:
		return methods{pk.ConnectDecode, pk.ConnectEncode}, nil
	case packets.Connack:
		return methods{pk.ConnackDecode, pk.ConnackEncode}, nil
	case packets.Publish:
		return methods{pk.PublishDecode, pk.PublishEncode}, nil
	case packets.Puback, packets.Pubrec, packets.Pubrel, packets.Pubcomp: // They differ only in their fixed header.
		return methods{pk.PubackDecode, pk.PubackEncode}, nil
	case packets.Subscribe:
		return methods{pk.SubscribeDecode, pk.SubscribeEncode}, nil
	case packets.Suback:
		return methods{pk.SubackDecode, pk.SubackEncode}, nil
	case packets.Unsubscribe:
		return methods{pk.UnsubscribeDecode, pk.UnsubscribeEncode}, nil
	case packets.Unsuback:
		return methods{pk.UnsubackDecode, pk.UnsubackEncode}, nil
	case packets.Pingreq, packets.Pingresp:
		return methods{pk.PingreqDecode, pk.PingreqEncode}, nil
	case packets.Disconnect:
		return methods{pk.DisconnectDecode, pk.DisconnectEncode}, nil
	}
	return methods{}, fmt.Errorf("packet type %d is not supported", pk.FixedHeader.Type)
}
