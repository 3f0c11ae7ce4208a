package mqtt

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
)

// This file has the packets with which mqedge acts as an MQTT client itself, as in health checks.

// First bytes of packets whose flags are all 0 (MQTT 5.0 section 2.1.2).
const (
	PublishType    = 0x30
	SubackType     = 0x90
	PingreqType    = 0xc0
	PingrespType   = 0xd0
	DisconnectType = 0xe0
)

// AppendConnect appends a CONNECT packet without a will. c.Level must be Level311 or Level5. An empty user name or password is omitted,
// except that a password is always sent with a user name, as 3.1.1 requires.
func AppendConnect(dst []byte, c Connect, password string) ([]byte, error) {
	var flags byte
	if c.CleanStart {
		flags |= CleanStartFlag
	}
	payload := []string{c.ClientID}
	if c.Username != "" || password != "" {
		flags |= hasUsername
		payload = append(payload, c.Username)
	}
	if password != "" {
		flags |= hasPassword
		payload = append(payload, password)
	}
	body := append([]byte("\x00\x04MQTT"), c.Level, flags)
	body = binary.BigEndian.AppendUint16(body, c.KeepAlive)
	switch {
	case c.Level == Level5 && c.SessionExpiry > 0:
		body = binary.BigEndian.AppendUint32(append(body, 5, byte(SessionExpiry)), c.SessionExpiry) // 5 bytes of properties
	case c.Level == Level5:
		body = append(body, 0) // no properties
	}
	for _, s := range payload {
		if len(s) > math.MaxUint16 {
			return dst, errors.New("cannot encode CONNECT: the client id, user name or password exceeds the maximum of 65535 bytes")
		}
		body = appendString(body, s)
	}
	return appendPacket(dst, connectType, body), nil
}

// AppendSubscribe appends a SUBSCRIBE packet of MQTT 5.0 for one topic with QoS 0.
func AppendSubscribe(dst []byte, id uint16, topic string) []byte {
	const subscribeType, noProperties, qos = 0x82, 0, 0
	body := append(binary.BigEndian.AppendUint16(nil, id), noProperties)
	return appendPacket(dst, subscribeType, append(appendString(body, topic), qos))
}

// AppendPublish appends a PUBLISH packet of MQTT 5.0 with QoS 0.
func AppendPublish(dst []byte, topic, payload string) []byte {
	return appendPacket(dst, PublishType, append(append(appendString(nil, topic), 0), payload...))
}

// Topic returns the topic in the body of a PUBLISH packet, or "" if the packet is malformed.
func Topic(body []byte) string {
	r := reader{body}
	topic, _ := r.bytes()
	return string(topic)
}

func appendString[S string | []byte](dst []byte, s S) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(s))), s...)
}

func appendPacket(dst []byte, first byte, body []byte) []byte {
	return appendSized(append(dst, first), body)
}

// ReadPacket reads a packet of any type. body is the part after the fixed header. For more than max bytes, it returns ErrTooLarge.
func ReadPacket(r *bufio.Reader, max int) (packet, body []byte, err error) {
	for have := 2; ; have++ {
		header, err := r.Peek(have)
		if err != nil {
			return nil, nil, err
		}
		length, n, err := varint(header[1:])
		switch {
		case err == ErrIncomplete:
			continue
		case err != nil:
			return nil, nil, err
		case 1+n+length > max:
			return nil, nil, fmt.Errorf("%w: %d bytes exceed the maximum of %d", ErrTooLarge, 1+n+length, max)
		}
		packet = make([]byte, 1+n+length)
		_, err = io.ReadFull(r, packet)
		return packet, packet[1+n:], err
	}
}
