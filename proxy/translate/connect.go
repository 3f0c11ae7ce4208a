package translate

import (
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/ws"
)

// Settings are those of an upstream's live_move. The times are in seconds. The zero value changes nothing.
type Settings struct {
	Grace     uint32 // The minimum of session expiry and will delay. Without it nothing is changed.
	Translate bool   // Clients before MQTT 5 may be translated.
	// SessionExpiry is how long EMQX keeps the persistent sessions of clients before MQTT 5. Without it, they are not translated.
	SessionExpiry uint32
}

// Prepare returns the CONNECT packet that an endpoint gets in place of the client's, and the translator for all further bytes. It returns nil if
// the client can move as it is, or could not move anyway.
func (s Settings) Prepare(connect []byte, webSocket bool) ([]byte, *Translator) {
	f, err := mqtt.SplitConnect(connect)
	if err != nil || s.Grace == 0 || f.Properties.Has(mqtt.AuthenticationMethod) {
		return nil, nil
	}
	t := &Translator{terms: terms{Level: f.Level, Bridge: f.Bridge(), Grace: s.Grace, Expiry: f.Properties.Int(mqtt.SessionExpiry, 0)}}
	will, clean := f.Flags&mqtt.WillFlag != 0, f.Flags&mqtt.CleanStartFlag != 0
	early := will && f.WillProperties.Int(mqtt.WillDelay, 0) < s.Grace
	switch {
	case f.Level == mqtt.Level5 && t.terms.Expiry >= s.Grace && !early:
		return nil, nil
	case f.Level == mqtt.Level5:
	case !s.Translate || webSocket || !clean && (s.SessionExpiry == 0 || f.Level == mqtt.Level311 && !will) || !f.ToLevel5():
		return nil, nil
	case !clean:
		t.terms.Expiry = s.SessionExpiry
	}
	f.Properties = f.Properties.With(mqtt.SessionExpiry, max(t.terms.Expiry, s.Grace))
	if early {
		f.WillProperties = f.WillProperties.With(mqtt.WillDelay, s.Grace)
	}
	if webSocket {
		t.frames = ws.NewDecoder(true)
	}
	return f.Append(nil), t
}
