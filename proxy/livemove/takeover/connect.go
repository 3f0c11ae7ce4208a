package takeover

import (
	"math"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// In a live move, mqedge sends the client's CONNECT to another node, which takes the session over while the client stays connected. This
// file decides which CONNECT packets allow that.

// addedWillDelay is the delay in seconds that [Prepare] gives to a will. A takeover would publish a will that has no delay.
const addedWillDelay = 1

// Classify returns why the client that sent this CONNECT can never move live (its obstacle), or None. webSocket says whether the node is
// reached over WebSocket. Classify does not allocate.
func Classify(connect []byte, webSocket bool) Reason {
	f, err := mqtt.SplitConnect(connect)
	if err != nil {
		return Malformed
	}
	if obstacle := classify(&f); obstacle != None {
		return obstacle
	}
	// Over WebSocket, no delay may be added: EMQX would drop the delayed will when the connection closes and ends the session.
	if webSocket && hasUndelayedWill(&f) {
		return WillWithoutDelay
	}
	return None
}

// classify returns the first obstacle in a CONNECT that applies whatever the transport is, or None.
func classify(f *mqtt.ConnectFields) Reason {
	beforeMQTT5 := f.Level != mqtt.Level5
	// A takeover has to clear the Clean Session flag, or the new node would discard the session. Before MQTT 5, that also makes the session
	// persistent. mqedge cannot safely delete the session later, because the device may have reconnected by then.
	cleanSession := beforeMQTT5 && f.Flags&mqtt.CleanStartFlag != 0
	switch {
	case f.Level == mqtt.Level31: // Its CONNACK has no Session Present.
		return Version31
	case cleanSession && hasWill(f):
		return CleanSessionWithWill
	case cleanSession:
		return CleanSession
	case f.Properties.Has(mqtt.AuthenticationMethod):
		return EnhancedAuthentication
	case hasUndelayedWill(f) && !mayAddWillDelay(f):
		return WillWithoutDelay
	case beforeMQTT5 && len(f.ClientID) == 0: // Only MQTT 5 tells the client which id it was assigned.
		return UnknownClientID
	}
	return None
}

func hasWill(f *mqtt.ConnectFields) bool { return f.Flags&mqtt.WillFlag != 0 }

func hasUndelayedWill(f *mqtt.ConnectFields) bool {
	return hasWill(f) && f.WillProperties.Int(mqtt.WillDelay, 0) == 0
}

// mayAddWillDelay reports whether a will delay would go unnoticed. With session expiry 0, the session ends when the client is lost. The
// broker then publishes the will at once, whatever its delay (MQTT 5.0 section 3.1.3.2.2).
func mayAddWillDelay(f *mqtt.ConnectFields) bool {
	return f.Level == mqtt.Level5 && f.Properties.Int(mqtt.SessionExpiry, 0) == 0
}

// Prepare returns the CONNECT to send to the client's first node, so that the client can move later. It adds a will delay if that is
// needed, and otherwise returns connect itself. Call it only if [Classify] has returned None.
func Prepare(connect []byte) []byte {
	f, err := mqtt.SplitConnect(connect)
	if err != nil {
		return connect
	}
	needsDelay := classify(&f) == None && hasUndelayedWill(&f)
	if !needsDelay {
		return connect
	}
	f.WillProperties = f.WillProperties.With(mqtt.WillDelay, addedWillDelay)
	return f.Append(nil)
}

// negotiatedParams are what the client and its first node agreed on. The client never sees another CONNACK, so every later node must honour
// them.
type negotiatedParams struct {
	Level         byte
	Will          bool
	KeepAlive     uint32
	SessionExpiry uint32
	Limits        [8]uint32 // The CONNACK properties listed in newNegotiatedParams. A higher value is more permissive.
}

// receiveMaximumIndex is the position of Receive Maximum in negotiatedParams.Limits.
const receiveMaximumIndex = 0

func newNegotiatedParams(connect *mqtt.ConnectFields, connack mqtt.Properties) negotiatedParams {
	return negotiatedParams{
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

// honours reports whether a new node that offers p can serve a client that relies on the agreed values: no limit is stricter, and the
// keepalive and session expiry are equal. Receive Maximum is ignored: EMQX sends it from 5.6 on, but does not enforce it.
func (p negotiatedParams) honours(agreed negotiatedParams) bool {
	for i, limit := range p.Limits {
		stricter := limit < agreed.Limits[i]
		if stricter && i != receiveMaximumIndex {
			return false
		}
	}
	return p.KeepAlive == agreed.KeepAlive && p.SessionExpiry == agreed.SessionExpiry
}
