package reach

import (
	"errors"
	"io"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/livemove/translate"
	"github.com/mqedge/mqedge/proxy/mqtt"
)

// mqedge can translate an MQTT 3 client to MQTT 5, which allows moving the client to another node later without a disconnect (a live move).
// Not every endpoint accepts the translated CONNECT, so this file falls back to the client's original CONNECT.

// logoutTimeout is how long an endpoint may take to close after a DISCONNECT.
const logoutTimeout = time.Second

// try logs in at the endpoint of the current attempt. It prefers the translated CONNECT, unless the endpoint is known not to support it. If
// the translation may have caused a failure, try repeats the login with the client's own CONNECT.
func (l *Login) try() (Response, error) {
	a := &l.current
	if l.Takeover != nil {
		return l.takeOver()
	}
	translates := l.Translated != nil && a.lease.Translation() != balancer.Untranslated
	if !translates {
		return l.logIn(l.Connect, l.Level)
	}
	r, err := l.logIn(l.Translated, mqtt.Level5)
	responded := err == nil
	ruledOut := responded && l.rulesOutTranslation(r)
	if ruledOut || l.mayBeDueToTranslation(r, err) {
		if responded {
			l.logOut(r)
		}
		return l.fallBack(ruledOut)
	}
	r.Translated = responded
	if responded && r.ReasonCode == 0 {
		a.lease.SetTranslation(balancer.Translated)
	}
	return r, err
}

// rulesOutTranslation reports whether the response to a translated CONNECT states that the endpoint lacks MQTT 5, or sets a Server Keep
// Alive, which an MQTT 3 client cannot be told.
func (l *Login) rulesOutTranslation(r Response) bool {
	if r.ReasonCode != 0 {
		return translate.RefusesVersion(r.ReasonCode)
	}
	connect, _ := mqtt.SplitConnect(l.Translated)
	return r.HasServerKeepAlive && r.ServerKeepAlive != connect.KeepAlive
}

// mayBeDueToTranslation reports whether a translated login has failed in a way that the client's own CONNECT might avoid.
func (l *Login) mayBeDueToTranslation(r Response, err error) bool {
	if err == nil {
		// The endpoint has rejected the packet itself, but may accept the original.
		return translate.RefusesPacket(r.ReasonCode)
	}
	// Some brokers close the connection if they do not know the MQTT version. But EMQX also closes it while booting or full. If the endpoint
	// is known to speak MQTT 5, a second login would therefore only add to its load.
	speaksLevel5 := l.current.lease.Translation() == balancer.Translated
	return errors.Is(err, errClosed) && !speaksLevel5
}

// fallBack logs in at the same endpoint with the client's own CONNECT. Turning translation off would cost later clients their live moves,
// so fallBack does that only if the endpoint has explicitly ruled translation out. A close or an unspecific refusal may have any cause.
func (l *Login) fallBack(ruledOut bool) (Response, error) {
	a := &l.current
	*a = attempt{lease: a.lease, login: l}
	r, err := l.logIn(l.Connect, l.Level)
	// If the endpoint refuses both versions, the cause is this client.
	accepted := err == nil && r.ReasonCode == 0
	if ruledOut && accepted {
		a.lease.SetTranslation(balancer.Untranslated)
	}
	return r, err
}

// logOut ends a login with DISCONNECT, so that no will is published. With MQTT 5 it also ends a session that this login has created.
// Otherwise the next login would get Session Present.
func (l *Login) logOut(r Response) {
	a := &l.current
	defer a.conn.Close()
	if r.ReasonCode != 0 {
		return
	}
	packet := []byte{mqtt.DisconnectType, 0}
	if a.level == mqtt.Level5 && !r.SessionPresent {
		packet = mqtt.AppendDisconnectWith(nil, 0, mqtt.Properties(nil).With(mqtt.SessionExpiry, 0))
	}
	a.conn.SetDeadline(time.Now().Add(logoutTimeout))
	if _, err := a.Write(l.Frame(packet)); err == nil {
		io.Copy(io.Discard, a.conn) // Wait for the close, or the next login could take this connection over.
	}
}
