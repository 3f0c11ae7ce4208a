package mqtt

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// Property identifies a property of MQTT 5.0 (section 2.2.2.2).
type Property byte

// The properties that mqedge reads or changes.
const (
	SessionExpiry           Property = 0x11
	AssignedClientID        Property = 0x12
	ServerKeepAlive         Property = 0x13
	AuthenticationMethod    Property = 0x15
	WillDelay               Property = 0x18
	ReceiveMaximum          Property = 0x21
	TopicAliasMaximum       Property = 0x22
	TopicAlias              Property = 0x23
	MaximumQoS              Property = 0x24
	RetainAvailable         Property = 0x25
	MaximumPacketSize       Property = 0x27
	WildcardsAvailable      Property = 0x28
	SubscriptionIDAvailable Property = 0x29
	SharedAvailable         Property = 0x2a
)

// Other properties, which Layout needs to know.
const (
	payloadFormat       Property = 0x01
	messageExpiry       Property = 0x02
	contentType         Property = 0x03
	responseTopic       Property = 0x08
	correlationData     Property = 0x09
	authenticationData  Property = 0x16
	requestProblemInfo  Property = 0x17
	requestResponseInfo Property = 0x19
	responseInfo        Property = 0x1a
	serverReference     Property = 0x1c
	reasonString        Property = 0x1f
	userProperty        Property = 0x26
)

// Layout describes the value of the property: either an integer of size bytes, or a number of length-prefixed strings. Both results are 0
// for an unknown property, and for the Subscription Identifier, which a client's CONNECT and PUBLISH never contain.
func (id Property) Layout() (size, strings int) {
	switch id {
	case payloadFormat, requestProblemInfo, requestResponseInfo,
		MaximumQoS, RetainAvailable, WildcardsAvailable, SubscriptionIDAvailable, SharedAvailable:
		return 1, 0
	case ServerKeepAlive, ReceiveMaximum, TopicAliasMaximum, TopicAlias:
		return 2, 0
	case messageExpiry, SessionExpiry, WillDelay, MaximumPacketSize:
		return 4, 0
	case contentType, responseTopic, correlationData, AssignedClientID, AuthenticationMethod, authenticationData,
		responseInfo, serverReference, reasonString:
		return 0, 1
	case userProperty:
		return 0, 2
	}
	return 0, 0
}

// Properties are the encoded properties of a packet, without their length. The methods stop at a property that is unknown or
// malformed, because the broker decides whether that is an error.
type Properties []byte

// Has reports whether the property is present.
func (p Properties) Has(id Property) bool {
	start, end := p.find(id)
	return start < end
}

// Int returns the value of an integer property, or fallback if the property is missing.
func (p Properties) Int(id Property, fallback uint32) uint32 {
	start, end := p.find(id)
	if start == end {
		return fallback
	}
	var value uint32
	for _, b := range p[start+1 : end] {
		value = value<<8 | uint32(b)
	}
	return value
}

// Without returns a copy that lacks the property.
func (p Properties) Without(id Property) Properties {
	start, end := p.find(id)
	return slices.Concat(p[:start], p[end:])
}

// With returns a copy in which id is set to value. id must be a four-byte integer property.
func (p Properties) With(id Property, value uint32) Properties {
	return binary.BigEndian.AppendUint32(append(p.Without(id), byte(id)), value)
}

// find returns the position of a property, including its identifier. start equals end if it is not present.
func (p Properties) find(id Property) (start, end int) {
	for r := (reader{p}); len(r.b) > 0; {
		start = len(p) - len(r.b)
		found, err := r.property()
		if err != nil {
			break
		}
		if found == id {
			return start, len(p) - len(r.b)
		}
	}
	return 0, 0
}

// property skips one property and returns its identifier.
func (r *reader) property() (Property, error) {
	b, err := r.byte()
	if err != nil {
		return 0, err
	}
	id := Property(b)
	size, strings := id.Layout()
	if size+strings == 0 {
		return 0, fmt.Errorf("unknown property %#02x", b)
	}
	_, err = r.take(size)
	for ; strings > 0 && err == nil; strings-- {
		_, err = r.bytes()
	}
	return id, err
}

// validProperties reads the properties of a packet. Each must be known, and only user properties may be repeated.
func (r *reader) validProperties() (Properties, error) {
	list, err := r.properties()
	all := list.b
	for seen := uint64(0); len(list.b) > 0 && err == nil; {
		var id Property
		id, err = list.property()
		_, strings := id.Layout()
		if isUserProperty := strings == 2; seen&(1<<id) != 0 && !isUserProperty {
			err = errTwice
		}
		seen |= 1 << id
	}
	return all, err
}
