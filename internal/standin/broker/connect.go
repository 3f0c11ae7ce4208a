package broker

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/mochi-mqtt/server/v2/packets"

	"github.com/mqedge/mqedge/internal/standin/codec"
)

// errMalformed is a complete CONNECT that EMQX's parser rejects (emqx_frame.erl).
var errMalformed = errors.New("malformed CONNECT")

// readConnect reads the first packet. It fails at the first byte if that does not begin a CONNECT. With errMalformed, the packet has its
// protocol version if EMQX would have read that far.
func readConnect(s *socket, r *bufio.Reader) (packets.Packet, error) {
	if err := s.SetReadDeadline(time.Now().Add(connectTimeout)); err != nil {
		return packets.Packet{}, err
	}
	first, err := r.ReadByte()
	if err != nil {
		return packets.Packet{}, err
	}
	if first != packets.Connect<<4 {
		return packets.Packet{}, packets.ErrProtocolViolationRequireFirstConnect
	}
	length, _, err := packets.DecodeLength(r)
	if err != nil {
		return packets.Packet{}, err
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(r, body); err != nil {
		return packets.Packet{}, err
	}
	return decodeConnect(body)
}

func decodeConnect(body []byte) (packets.Packet, error) {
	pk := codec.New(packets.Connect, 0)
	err := pk.ConnectDecode(body)
	switch name := string(pk.Connect.ProtocolName); {
	case name != "MQTT" && name != "MQIsdp":
		return packets.Packet{}, fmt.Errorf("%w: the protocol name is %q", errMalformed, name)
	case err != nil:
		return pk, fmt.Errorf("%w: %w", errMalformed, err)
	case pk.ReservedBit != 0 || !validWillFlags(pk.Connect):
		return pk, fmt.Errorf("%w: invalid flags", errMalformed)
	case hasTrailingBytes(body):
		return pk, fmt.Errorf("%w: bytes follow the last field", errMalformed)
	}
	return pk, nil
}

func validWillFlags(p packets.ConnectParams) bool {
	if p.WillFlag {
		return p.WillQos <= 2
	}
	return p.WillQos == 0 && !p.WillRetain
}

// hasTrailingBytes reports whether a CONNECT still decodes without its last byte. The library does not report how much it has read.
func hasTrailingBytes(body []byte) bool {
	pk := codec.New(packets.Connect, 0)
	return pk.ConnectDecode(body[:len(body)-1]) == nil
}

// validate returns the CONNACK code that refuses an invalid CONNECT before authentication, or 0. It follows EMQX's emqx_packet.erl.
func validate(connect packets.Packet) byte {
	p := connect.Connect
	byVersion := func(mqtt5, older packets.Code) byte {
		if connect.ProtocolVersion == 5 {
			return mqtt5.Code
		}
		return older.Code
	}
	needsID := connect.ProtocolVersion == 3 || !p.Clean
	validWillTopic := p.WillTopic != "" && !strings.ContainsAny(p.WillTopic, "+#")
	switch {
	case connect.ConnectValidate() == packets.ErrProtocolViolationProtocolVersion:
		return byVersion(packets.ErrUnsupportedProtocolVersion, packets.Err3UnsupportedProtocolVersion)
	case needsID && p.ClientIdentifier == "":
		return byVersion(packets.ErrClientIdentifierNotValid, packets.Err3ClientIdentifierNotValid)
	case p.WillFlag && !validWillTopic:
		return byVersion(packets.ErrTopicNameInvalid, packets.Err3ServerUnavailable)
	}
	return 0
}

// refuse sends a CONNACK with an error code.
func refuse(stream io.Writer, version, code byte) {
	refusal := codec.New(packets.Connack, 0)
	refusal.ReasonCode = code
	_ = codec.Write(stream, version, refusal) // The connection is closed in any case.
}
