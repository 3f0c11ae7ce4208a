package mqtt

import (
	"errors"
	"fmt"
	"io"

	"github.com/mqedge/mqedge/proxy/proxyheader"
)

// Protocol levels of the CONNECT packet (MQTT 3.1.1 section 3.1.2.2, MQTT 5.0
// section 3.1.2.2).
const (
	Level31  = 3
	Level311 = 4
	Level5   = 5
)

// Connect has the fields of a CONNECT packet that an edge needs. The strings are as the client sent them: up to
// 65,535 bytes long, and not necessarily valid UTF-8.
type Connect struct {
	Level      byte   // Level31, Level311 or Level5
	CleanStart bool   // clean session before 5.0
	KeepAlive  uint16 // seconds; 0 means none
	ClientID   string
	Username   string // "" if there is none
	Size       int    // packet size in bytes

	SessionExpiry uint32 // seconds for which the session outlives the connection; only with 5.0
}

// Persistent reports whether the client asks for a session that outlives the connection (MQTT 3.1.1 section 3.1.2.4, MQTT 5.0
// section 3.1.2.11.2).
func (c *Connect) Persistent() bool {
	if c.Level == Level5 {
		return c.SessionExpiry > 0
	}
	return !c.CleanStart
}

// Version returns the protocol version, such as 3.1.1.
func (c *Connect) Version() string {
	switch c.Level {
	case Level31:
		return "3.1"
	case Level311:
		return "3.1.1"
	case Level5:
		return "5"
	}
	return ""
}

var (
	// ErrIncomplete is returned if the packet continues after the given bytes.
	ErrIncomplete = errors.New("the packet is not complete yet")
	// ErrTooLarge is returned if the packet is larger than allowed.
	ErrTooLarge = errors.New("the packet is larger than allowed")
	// ErrNotConnect is returned if the bytes do not begin with a CONNECT of MQTT.
	ErrNotConnect = errors.New("the first packet is not CONNECT")
	// ErrMalformed is returned for an invalid length field, or a CONNECT whose fields cannot be read unambiguously.
	ErrMalformed = errors.New("malformed CONNECT packet")
)

// LevelError is the ErrMalformed of a CONNECT with a protocol level that is not known.
type LevelError struct {
	Protocol string
	Level    byte
}

func (e *LevelError) Error() string {
	return fmt.Sprintf("%v: protocol %q level %d is not known", ErrMalformed, e.Protocol, e.Level)
}

func (e *LevelError) Unwrap() error { return ErrMalformed }

// packet type 1 with the reserved flags 0 (MQTT 5.0 section 2.1)
const connectType = 0x10

// tlsHandshake is the first byte of a TLS connection (RFC 8446 section 5.1). As MQTT, it would be a CONNECT with the flags of QoS 3.
const tlsHandshake = 0x16

// BeginsConnect reports whether a byte can be the first of a CONNECT. MQTT 3.1 and EMQX ignore its flags.
func BeginsConnect(first byte) bool { return first&0xf0 == connectType && first != tlsHandshake }

// ParseConnect parses a CONNECT packet at the start of b, and returns its length; more packets may follow. It returns
// ErrTooLarge for a packet of more than max bytes, and ErrIncomplete if the packet is not complete. Errors in an
// incomplete packet are returned as soon as they can be seen.
//
// Brokers accept many packets that violate the specification, so ParseConnect leaves that decision to the broker. It only refuses a
// packet from which a broker might read a different client id or user name, because routes and blocks depend on those fields.
func ParseConnect(b []byte, max int) (Connect, int, error) {
	var c Connect
	if len(b) == 0 {
		return c, 0, ErrIncomplete
	}
	if !BeginsConnect(b[0]) {
		return c, 0, fmt.Errorf("%w: %w", ErrNotConnect, guessProtocol(b))
	}
	length, n, err := varint(b[1:])
	if err != nil {
		return c, 0, err
	}
	size := 1 + n + length
	if size > max {
		return c, 0, fmt.Errorf("%w: %d bytes exceed the maximum of %d", ErrTooLarge, size, max)
	}
	r := reader{b: b[1+n : min(len(b), size)]}
	complete := len(b) >= size
	c, err = r.connect()
	switch {
	case err == errShort && complete:
		return Connect{}, 0, fmt.Errorf("%w: a field is longer than the packet", ErrMalformed)
	case err == errShort:
		return Connect{}, 0, ErrIncomplete
	case err != nil:
		return Connect{}, 0, err
	case !complete:
		return Connect{}, 0, ErrIncomplete
	}
	c.Size = size
	return c, size, nil
}

// ReadConnect reads from r until a complete CONNECT packet of at most max bytes has arrived. It returns all bytes
// that it read: the packet and what followed it. They are in buf if it is large enough; buf may be nil. Memory is
// allocated for the bytes that have arrived, not for the length that the packet announces.
func ReadConnect(r io.Reader, buf []byte, max int) (Connect, []byte, error) {
	var c Connect
	b, err := readFirst(r, buf, func(b []byte) (err error) {
		c, _, err = ParseConnect(b, max)
		return err
	})
	return c, b, err
}

// connect parses the variable header and payload (MQTT 5.0 section 3.1.2, 3.1.3).
func (r *reader) connect() (Connect, error) {
	var c Connect
	name, err := r.bytes()
	if err != nil {
		return c, err
	}
	level, err := r.byte()
	if err != nil {
		return c, err
	}
	c.Level = level & levelBits
	switch {
	case string(name) != "MQTT" && string(name) != "MQIsdp":
		return c, fmt.Errorf("%w: protocol name is not MQTT", ErrNotConnect)
	case c.Version() == "": // With an unknown level, the position of the client id is unknown too.
		return c, &LevelError{Protocol: string(name), Level: level &^ 0x80}
	}
	flags, err := r.byte()
	if err != nil {
		return c, err
	}
	const username = 0x80
	c.CleanStart = flags&CleanStartFlag != 0
	if c.KeepAlive, err = r.uint16(); err != nil {
		return c, err
	}
	if c.Level == Level5 {
		properties, err := r.properties()
		if err != nil {
			return c, err
		}
		c.SessionExpiry = Properties(properties.b).Int(SessionExpiry, 0)
	}
	id, err := r.bytes()
	if err != nil {
		return c, err
	}
	c.ClientID = string(id)
	if flags&username != 0 {
		c.Username, err = r.username(flags&WillFlag != 0, c.Level)
	}
	return c, err
}

// username skips the will, if there is one, and returns the user name. The packet may end before the name in spite of its flag
// (MQTT 3.1 section 3.1).
func (r *reader) username(hasWill bool, level byte) (string, error) {
	if hasWill && len(r.b) > 0 {
		if level == Level5 {
			if _, err := r.properties(); err != nil {
				return "", err
			}
		}
		for range 2 { // topic and payload
			if _, err := r.bytes(); err != nil {
				return "", err
			}
		}
	}
	if len(r.b) == 0 {
		return "", nil
	}
	name, err := r.bytes()
	return string(name), err
}

// guessProtocol describes what a stream that is not MQTT seems to be, to help operators.
func guessProtocol(b []byte) error {
	mayStartWith := func(s string) bool { // b may be shorter than s, but at least three bytes must match.
		return len(b) >= min(len(s), 3) && string(b[:min(len(b), len(s))]) == s[:min(len(b), len(s))]
	}
	switch {
	case mayStartWith("PROXY "), mayStartWith("\r\n\r\n\x00\r\nQUIT\n"):
		return proxyheader.ErrUnexpected
	case b[0] == tlsHandshake && (len(b) == 1 || b[1] == 0x03):
		return errors.New("it looks like TLS on a listener without tls")
	case mayStartWith("GET "), mayStartWith("POST "), mayStartWith("HEAD "), mayStartWith("OPTIONS "):
		return errors.New("it looks like HTTP")
	}
	return fmt.Errorf("it begins with %#02x", b[0])
}
