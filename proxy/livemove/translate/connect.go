package translate

import (
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// In a live move, mqedge takes a client's session over at another EMQX node, while the client stays connected. The takeover must neither
// end the session nor publish the will. So this file raises the session expiry and the will delay in a client's CONNECT to a short time,
// the grace. MQTT 3 cannot express them, so an MQTT 3 CONNECT that needs them is translated to MQTT 5.

// Settings are an upstream's live_move configuration. The times are in seconds. The zero value changes nothing.
type Settings struct {
	Grace     uint32 // Session expiry and will delay are raised to at least this value. 0 turns off all changes.
	Translate bool   // MQTT 3 clients may be presented to the endpoint as MQTT 5 clients.
	// SessionExpiry is how long EMQX keeps the persistent sessions of MQTT 3 clients. If it is 0, such clients are not translated.
	SessionExpiry uint32
	// KeepZeroExpiry leaves a session expiry of 0 unchanged. EMQX before 6 can take such a session over without the grace.
	KeepZeroExpiry bool
}

// Client has the properties that decide whether a client's CONNECT is changed. The times are in seconds, and are 0 before MQTT 5.
type Client struct {
	Level        byte // The protocol level.
	CleanStart   bool
	Will         bool
	WillDelay    uint32
	Expiry       uint32 // The session expiry.
	EnhancedAuth bool   // CONNECT names an authentication method.
	WebSocket    bool
}

// Changes reports whether the settings change a client's CONNECT. It is false if the client needs no change to move, or can never move.
func (s Settings) Changes(c Client) bool {
	if s.Grace == 0 {
		return false
	}
	if c.EnhancedAuth { // Only the client itself can authenticate at another node.
		return false
	}
	if c.Level == mqtt.Level5 {
		sessionEndsEarly := c.Expiry < s.Grace
		return !s.exempts(c.Expiry) && (sessionEndsEarly || s.needsWillDelay(c))
	}
	return s.translates(c)
}

// Prepare returns the CONNECT packet that an endpoint gets in place of the client's, and the translator for all further bytes. It returns
// nil unless [Settings.Changes] holds for the client. It also returns nil for an invalid packet, which the endpoint has to judge as it is.
func (s Settings) Prepare(connect []byte, webSocket bool) ([]byte, *Translator) {
	f, err := mqtt.SplitConnect(connect)
	if err != nil {
		return nil, nil
	}
	c := describe(&f, webSocket)
	if !s.Changes(c) {
		return nil, nil
	}
	t := &Translator{terms: terms{Level: c.Level, Bridge: f.Bridge(), Expiry: c.Expiry}}
	if t.Translates() { // From MQTT 3 to 5. For an MQTT 5 client, t changes only DISCONNECT.
		if valid := f.ToLevel5(); !valid {
			return nil, nil
		}
		if !c.CleanStart {
			t.terms.Expiry = s.SessionExpiry
		}
	}
	if !s.exempts(t.terms.Expiry) {
		t.terms.Grace = s.Grace
		f.Properties = f.Properties.With(mqtt.SessionExpiry, max(t.terms.Expiry, s.Grace))
	}
	// A takeover would publish a will without a delay, so add the delay even if the expiry stays 0. With that expiry, a real disconnect
	// ends the session, which still publishes the will at once.
	if s.needsWillDelay(c) {
		f.WillProperties = f.WillProperties.With(mqtt.WillDelay, s.Grace)
	}
	if webSocket {
		const fromClient = true
		t.frames = ws.NewDecoder(fromClient)
	}
	return f.Append(nil), t
}

// translates reports whether an MQTT 3 client is presented as an MQTT 5 client. A client with a clean session cannot move otherwise. A
// client with a persistent session needs translation only if it has a will or uses MQTT 3.1, and gets it only if SessionExpiry is set.
func (s Settings) translates(c Client) bool {
	if !s.Translate || c.WebSocket {
		return false
	}
	if c.CleanStart {
		return true
	}
	movesAsItIs := c.Level == mqtt.Level311 && !c.Will
	return s.SessionExpiry > 0 && !movesAsItIs
}

// exempts reports whether this session expiry is not raised to Grace.
func (s Settings) exempts(expiry uint32) bool { return s.KeepZeroExpiry && expiry == 0 }

// needsWillDelay reports whether the client has a will whose delay is shorter than the grace.
func (s Settings) needsWillDelay(c Client) bool { return c.Will && c.WillDelay < s.Grace }

func describe(f *mqtt.ConnectFields, webSocket bool) Client {
	return Client{
		Level:        f.Level,
		CleanStart:   f.Flags&mqtt.CleanStartFlag != 0,
		Will:         f.Flags&mqtt.WillFlag != 0,
		WillDelay:    f.WillProperties.Int(mqtt.WillDelay, 0),
		Expiry:       f.Properties.Int(mqtt.SessionExpiry, 0),
		EnhancedAuth: f.Properties.Has(mqtt.AuthenticationMethod),
		WebSocket:    webSocket,
	}
}
