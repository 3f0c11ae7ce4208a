package e2e

import (
	"fmt"
	"io"
	"slices"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/internal/test/testmqtt"
)

// connectParts are the encoded parts of a CONNECT (MQTT 5.0 section 3.1).
type connectParts struct {
	protocol                               string
	first, level, flags                    byte
	properties, id                         []byte
	willProperties, willTopic, willPayload []byte
	username, password, trailer            []byte
}

// connectMistakes change a valid CONNECT that has a will and credentials. EMQX accepts some of them.
var connectMistakes = []struct {
	name  string
	rule  *documentedDifference
	apply func(*connectParts)
}{
	{"flags in the fixed header", nil, func(c *connectParts) { c.first |= 0x02 }},
	{"an unknown protocol name", nil, func(c *connectParts) { c.protocol = "AMQP" }},
	{"the name MQTT, whatever its level", nil, func(c *connectParts) { c.protocol = "MQTT" }},
	{"the name MQIsdp, whatever its level", nil, func(c *connectParts) { c.protocol = "MQIsdp" }},
	{"level 2", nil, func(c *connectParts) { c.level = 2 }},
	{"level 6", unknownProtocolVersion, func(c *connectParts) { c.level = 6 }},
	{"the reserved flag", nil, func(c *connectParts) { c.flags |= 0x01 }},
	{"will QoS 3", nil, func(c *connectParts) { c.flags |= 0x18 }},
	{"a will QoS without a will", nil, func(c *connectParts) { c.replaceWillByFlag(0x08) }},
	{"will retain without a will", nil, func(c *connectParts) { c.replaceWillByFlag(0x20) }},
	{"a will without its flag", nil, func(c *connectParts) { c.flags &^= 0xc4 }},
	{"an empty will topic", nil, func(c *connectParts) { c.willTopic = testmqtt.String("") }},
	{"a wildcard in the will topic", nil, func(c *connectParts) { c.willTopic = testmqtt.String("status/#") }},
	{"an empty will", nil, func(c *connectParts) { c.willPayload = testmqtt.String("") }},
	{"a will longer than the packet", unreadableConnect, func(c *connectParts) { c.willPayload[0] = 0xff }},
	{"an empty id", nil, func(c *connectParts) { c.id = testmqtt.String("") }},
	{"an id that is not UTF-8", nil, func(c *connectParts) { c.id[2] = 0xff }},
	{"a null character in the id", nil, func(c *connectParts) { c.id[2] = 0 }},
	{"an id longer than the packet", unreadableConnect, func(c *connectParts) { c.id[0] = 0xff }},
	{"a user name that is not UTF-8", nil, func(c *connectParts) { c.username[2] = 0xff }},
	{"a user name longer than the packet", unreadableConnect, func(c *connectParts) { c.username[0] = 0xff }},
	{"only the flags of its credentials", nil, func(c *connectParts) { c.username, c.password = nil, nil }},
	{"only the flag of its password", nil, func(c *connectParts) { c.password = nil }},
	{"a password without a user name", nil, func(c *connectParts) { c.flags, c.username = c.flags&^0x80, nil }},
	{"a password without its flag", nil, func(c *connectParts) { c.flags &^= 0x40 }},
	{"a password longer than the packet", nil, func(c *connectParts) { c.password[0] = 0xff }},
	{"a trailing byte", nil, func(c *connectParts) { c.trailer = []byte{0} }},
	{"an unknown property", nil, func(c *connectParts) { c.properties = []byte{2, 0x7f, 0} }},
	{"a truncated session expiry", nil, func(c *connectParts) { c.properties = []byte{2, 0x11, 0} }},
	{"a receive maximum of 0", nil, func(c *connectParts) { c.properties = []byte{3, 0x21, 0, 0} }},
	{"a truncated will delay", nil, func(c *connectParts) { c.willProperties = []byte{2, 0x18, 0} }},
}

// writeMalformedConnects sends each mistake in each version of MQTT, with and without a clean start.
func writeMalformedConnects(c *conversation) {
	for _, m := range connectMistakes {
		for _, level := range []byte{3, 4, 5} {
			for _, clean := range []bool{true, false} {
				id := fmt.Sprint(len(c.steps))
				c.add(fmt.Sprintf("a CONNECT (level=%d clean=%t) has %s", level, clean, m.name), m.rule, func(p *playback) {
					parts := validConnectParts(level, clean, p.clientID(id))
					m.apply(&parts)
					p.observed = append(p.observed, p.tryConnect(parts.encode()))
				})
			}
		}
	}
}

func validConnectParts(level byte, clean bool, id string) connectParts {
	c := connectParts{
		first: 0x10, protocol: "MQTT", level: level, flags: 0xc4, properties: []byte{0}, id: testmqtt.String(id),
		willProperties: []byte{0}, willTopic: testmqtt.String(id), willPayload: testmqtt.String(willPayload),
		username: testmqtt.String("device"), password: testmqtt.String(livePassword),
	}
	if level == 3 {
		c.protocol = "MQIsdp"
	}
	if clean {
		c.flags |= 0x02
	}
	return c
}

func (c *connectParts) replaceWillByFlag(flag byte) {
	c.flags = c.flags&^0x04 | flag
	c.willProperties, c.willTopic, c.willPayload = nil, nil, nil
}

// encode omits the properties unless the level is 5.
func (c *connectParts) encode() []byte {
	if c.level != 5 {
		c.properties, c.willProperties = nil, nil
	}
	header := slices.Concat(testmqtt.String(c.protocol), []byte{c.level, c.flags, 0, 0}, c.properties)
	return testmqtt.Packet(c.first, header, c.id, c.willProperties, c.willTopic, c.willPayload, c.username, c.password, c.trailer)
}

// tryConnect returns the response to a CONNECT. It does not decode it, because its version may not be the client's.
func (p *playback) tryConnect(connect []byte) observation {
	conn := p.dial(p.t)
	defer conn.Close()
	must.Value(conn.Write(connect))(p.t)
	var connack [4]byte // The type, the length, the flags and the code.
	_, err := io.ReadFull(conn, connack[:])
	if closedByPeer(err) {
		return observation{"client", connectionClosed, ""}
	}
	must.Succeed(p.t, err)
	if connack[3] == 0 {
		return observation{"client", connectAccepted, fmt.Sprintf("flags=%#x properties=%t", connack[2], connack[1] > 2)}
	}
	rest, err := io.ReadAll(conn)
	if !closedByPeer(err) {
		must.Succeed(p.t, err)
	}
	return observation{"client", connectRefused, fmt.Sprintf("% x", append(connack[:], rest...))}
}
