package e2e

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/mochi-mqtt/server/v2/packets"
)

// These are the subjects of observations besides topics and types of packets.
const (
	connectAccepted  = "accepted"
	connectRefused   = "refused"
	connectionClosed = "closed"
)

// observation is something that a client of a conversation has noticed.
type observation struct {
	client  string
	subject string // Such as the topic of a message, or the type of another packet.
	details string
}

// observations are those of one step.
type observations []observation

func (o observation) isWill() bool { return strings.HasPrefix(o.details, `"`+willPayload+`"`) }

// sort keeps only the order that MQTT guarantees, which is that of one client's messages on one topic.
func (all observations) sort() {
	slices.SortStableFunc(all, func(a, b observation) int {
		return cmp.Or(cmp.Compare(a.client, b.client), cmp.Compare(a.subject, b.subject))
	})
}

func (all observations) String() string {
	var b strings.Builder
	for _, o := range all {
		fmt.Fprintf(&b, "    %s: %s %s\n", o.client, o.subject, o.details)
	}
	return b.String()
}

// observePacket describes a packet without the identifiers that a broker chooses freely.
func observePacket(client string, pk packets.Packet) observation {
	h := pk.FixedHeader
	o := observation{client: client, subject: strings.ToUpper(packets.PacketNames[h.Type])}
	switch h.Type {
	case packets.Publish:
		_, o.subject, _ = strings.Cut(pk.TopicName, "/") // The first level is the namespace of the playback.
		o.details = fmt.Sprintf("%q qos=%d retain=%t dup=%t", pk.Payload, h.Qos, h.Retain, h.Dup)
	case packets.Connack:
		o.details = fmt.Sprintf("code=%#x present=%t", pk.ReasonCode, pk.SessionPresent)
	case packets.Suback, packets.Unsuback:
		o.details = fmt.Sprintf("codes=%v", pk.ReasonCodes)
	default:
		o.details = fmt.Sprintf("code=%#x", pk.ReasonCode)
	}
	if pk.ProtocolVersion == 5 {
		o.details += describeProperties(pk.Properties)
	} else {
		o.details += fmt.Sprint(" length=", h.Remaining) // The decoder would overlook a remainder of MQTT 5.
	}
	return o
}

func describeProperties(p packets.Properties) string {
	if p.AssignedClientID != "" {
		p.AssignedClientID = "any"
	}
	var b strings.Builder
	for field, value := range reflect.ValueOf(p).Fields() {
		if !value.IsZero() {
			fmt.Fprintf(&b, " %s=%v", field.Name, value)
		}
	}
	return b.String()
}
