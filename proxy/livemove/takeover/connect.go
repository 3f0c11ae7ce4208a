package takeover

import (
	"math"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// addedWillDelay is the will delay in seconds that keeps a takeover from publishing the will. Any value above 0 does that.
const addedWillDelay = 1

// Classify returns what keeps the client that sent this CONNECT from moving, or None. webSocket says whether the node is reached over
// WebSocket. Classify does not allocate.
func Classify(connect []byte, webSocket bool) Reason {
	f, err := mqtt.SplitConnect(connect)
	if err != nil {
		return Malformed
	}
	obstacle := classify(&f)
	// When a WebSocket connection closes and ends its session, EMQX drops a will that has a delay. So none may be added.
	if obstacle == None && webSocket && hasUndelayedWill(&f) {
		return WillWithoutDelay
	}
	return obstacle
}

func classify(f *mqtt.ConnectFields) Reason {
	// Before MQTT 5, one flag both discards the previous session and ends the new one with its connection. A takeover has to clear
	// it, so the session would outlive the client. Discarding it afterwards could hit the device's next connection.
	clean := f.Level != mqtt.Level5 && f.Flags&mqtt.CleanStartFlag != 0
	switch {
	case f.Level == mqtt.Level31: // Its CONNACK has no Session Present.
		return Version31
	case clean && hasWill(f):
		return CleanSessionWithWill
	case clean:
		return CleanSession
	case f.Properties.Has(mqtt.AuthenticationMethod):
		return EnhancedAuthentication
	case hasUndelayedWill(f) && (f.Level != mqtt.Level5 || f.Properties.Int(mqtt.SessionExpiry, 0) > 0):
		return WillWithoutDelay
	case f.Level != mqtt.Level5 && len(f.ClientID) == 0:
		return UnknownClientID
	}
	return None
}

func hasWill(f *mqtt.ConnectFields) bool { return f.Flags&mqtt.WillFlag != 0 }

func hasUndelayedWill(f *mqtt.ConnectFields) bool {
	return hasWill(f) && f.WillProperties.Int(mqtt.WillDelay, 0) == 0
}

// Prepare returns the first CONNECT as it must be sent for the client to move later. That is connect itself, unless its will needs a
// delay. The will is still published as soon as the client is lost, because the session ends then (MQTT 5.0 section 3.1.3.2.2).
// Prepare is only for clients in which [Classify] has found no obstacle.
func Prepare(connect []byte) []byte {
	f, err := mqtt.SplitConnect(connect)
	if err != nil || classify(&f) != None || !hasUndelayedWill(&f) {
		return connect
	}
	f.WillProperties = f.WillProperties.With(mqtt.WillDelay, addedWillDelay)
	return f.Append(nil)
}

// terms are what the client and its first node agreed on. The client never sees another CONNACK, so every later node must honour them.
type terms struct {
	Level         byte
	Will          bool
	KeepAlive     uint32
	SessionExpiry uint32
	Limits        [8]uint32 // A higher value allows the client more.
}

func newTerms(connect *mqtt.ConnectFields, connack mqtt.Properties) terms {
	return terms{
		Level:         connect.Level,
		Will:          hasWill(connect),
		KeepAlive:     connack.Int(mqtt.ServerKeepAlive, uint32(connect.KeepAlive)),
		SessionExpiry: connack.Int(mqtt.SessionExpiry, connect.Properties.Int(mqtt.SessionExpiry, 0)),
		Limits: [...]uint32{ // with the defaults of MQTT 5.0 section 3.2.2.3
			connack.Int(mqtt.ReceiveMaximum, math.MaxUint16),
			connack.Int(mqtt.MaximumPacketSize, math.MaxUint32),
			connack.Int(mqtt.TopicAliasMaximum, 0),
			connack.Int(mqtt.MaximumQoS, 2),
			connack.Int(mqtt.RetainAvailable, 1),
			connack.Int(mqtt.WildcardsAvailable, 1),
			connack.Int(mqtt.SubscriptionIDAvailable, 1),
			connack.Int(mqtt.SharedAvailable, 1),
		},
	}
}

// honours reports whether a client that keeps to the agreed terms also keeps to t. Receive Maximum is left out: EMQX states it from 5.6 on,
// but does not enforce it.
func (t terms) honours(agreed terms) bool {
	for i, limit := range t.Limits {
		if i > 0 && limit < agreed.Limits[i] {
			return false
		}
	}
	return t.KeepAlive == agreed.KeepAlive && t.SessionExpiry == agreed.SessionExpiry
}
