package mqtt

import (
	"errors"
	"fmt"
	"io"
	"strings"
)

// Connack has the fields of a CONNACK packet that an edge needs. Before 5.0 only ReasonCode and SessionPresent exist.
type Connack struct {
	ReasonCode     byte // the return code before 5.0; see CodeName
	SessionPresent bool

	ServerKeepAlive    uint16 // In seconds; 0 means none. It overrides the client's value if HasServerKeepAlive.
	HasServerKeepAlive bool
	AssignedClientID   string // "" if the client chose its id
	ServerReference    string // "" when there is none

	SessionExpiry    uint32 // In seconds. It overrides the client's value if HasSessionExpiry.
	HasSessionExpiry bool
}

var (
	// ErrNotConnack is returned if the bytes do not begin with a valid CONNACK.
	ErrNotConnack = errors.New("the endpoint's first packet is not a CONNACK")
	// ErrAuthFirst is returned if the endpoint starts an exchange of AUTH packets before its CONNACK (MQTT 5.0
	// section 4.12). It is not a failure: the client and the endpoint must continue the exchange.
	ErrAuthFirst = errors.New("the endpoint asks for enhanced authentication before its CONNACK")
)

// packet types 2 and 15 with the reserved flags 0 (MQTT 5.0 section 2.1)
const (
	connackType = 0x20
	authType    = 0xf0
)

// ParseConnack parses the CONNACK packet at the start of b, and returns its length; more packets may follow. level is the protocol level
// of the CONNECT. It returns ErrTooLarge for a packet of more than max bytes, and ErrIncomplete if the packet is not complete. Servers
// that do not know 5.0 refuse with a CONNACK of 3.1.1, so that format is accepted at every level.
func ParseConnack(b []byte, level byte, max int) (Connack, int, error) {
	var c Connack
	switch {
	case len(b) == 0:
		return c, 0, ErrIncomplete
	case b[0] == authType && level == Level5:
		return c, 0, ErrAuthFirst
	case b[0] != connackType:
		return c, 0, fmt.Errorf("%w: %s", ErrNotConnack, guessServer(b))
	}
	length, n, err := varint(b[1:])
	size := 1 + n + length
	switch {
	case err == ErrIncomplete:
		return c, 0, err
	case err != nil:
		return c, 0, fmt.Errorf("%w: its length field is longer than four bytes", ErrNotConnack)
	case length < 2 || length > 2 && level != Level5:
		return c, 0, fmt.Errorf("%w: its remaining length of %d bytes is invalid", ErrNotConnack, length)
	case size > max:
		return c, 0, fmt.Errorf("%w: %d bytes exceed the maximum of %d", ErrTooLarge, size, max)
	case len(b) < size:
		return c, 0, ErrIncomplete
	}
	body := b[1+n : size]
	c.SessionPresent, c.ReasonCode = body[0]&1 != 0 && level != Level31, body[1]
	if length > 2 {
		r := reader{b: body[2:]}
		if err := r.connackProperties(&c); err != nil {
			return Connack{}, 0, fmt.Errorf("%w: %v", ErrNotConnack, err)
		}
	}
	return c, size, nil
}

// ReadConnack reads from r until [ParseConnack] has a complete packet. It returns all bytes that it read, even after an error: the packet
// and what followed it. They are in buf if it is large enough; buf may be nil. io.EOF means that the endpoint closed without sending
// anything.
func ReadConnack(r io.Reader, buf []byte, level byte, max int) (Connack, []byte, error) {
	var c Connack
	b, err := readFirst(r, buf, func(b []byte) (err error) {
		c, _, err = ParseConnack(b, level, max)
		return err
	})
	return c, b, err
}

// connackProperties parses the properties of a CONNACK (MQTT 5.0 section 3.2.2.3), which end the packet.
func (r *reader) connackProperties(c *Connack) error {
	length, n, err := varint(r.b)
	if err != nil || length != len(r.b)-n {
		return errors.New("the length of its properties does not match the length of the packet")
	}
	r.b = r.b[n:]
	for len(r.b) > 0 {
		id, _ := r.byte()
		if err := r.connackProperty(id, c); err != nil {
			return fmt.Errorf("property %#02x: %w", id, err)
		}
	}
	return nil
}

var errTwice = errors.New("the property appears twice")

func (r *reader) connackProperty(id byte, c *Connack) (err error) {
	switch id {
	case 0x24, 0x25, 0x28, 0x29, 0x2a: // maximum QoS, and the four "available" flags
		_, err = r.byte()
	case 0x21, 0x22: // receive maximum, topic alias maximum
		_, err = r.uint16()
	case 0x27: // maximum packet size
		_, err = r.uint32()
	case byte(SessionExpiry):
		c.HasSessionExpiry = true
		c.SessionExpiry, err = r.uint32()
	case 0x15, 0x16, 0x1a, 0x1f: // authentication method and data, response information, reason string
		_, err = r.bytes()
	case 0x26: // user property
		if _, err = r.bytes(); err == nil {
			_, err = r.bytes()
		}
	case 0x12: // assigned client identifier
		err = r.stringOnce(&c.AssignedClientID)
	case 0x1c: // server reference
		err = r.stringOnce(&c.ServerReference)
	case 0x13: // server keep alive
		if c.HasServerKeepAlive {
			return errTwice
		}
		c.HasServerKeepAlive = true
		c.ServerKeepAlive, err = r.uint16()
	default:
		return errors.New("the property is not allowed in a CONNACK")
	}
	return err
}

func (r *reader) stringOnce(s *string) error {
	if *s != "" {
		return errTwice
	}
	b, err := r.bytes()
	*s = string(b)
	return err
}

// guessServer describes what an endpoint that does not speak MQTT seems to be.
func guessServer(b []byte) string {
	switch {
	case b[0] == 0x15:
		return "it looks like a TLS alert; does the upstream need tls settings?"
	case strings.HasPrefix("HTTP/", string(b[:min(len(b), 5)])):
		return "it looks like HTTP"
	}
	return fmt.Sprintf("it begins with %#02x", b[0])
}
