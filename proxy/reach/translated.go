package reach

import (
	"errors"
	"io"
	"time"

	"github.com/mqedge/mqedge/balancer"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/translate"
)

// logoutTimeout is how long an endpoint may take to close after a DISCONNECT.
const logoutTimeout = time.Second

// try logs in at the endpoint of the current attempt. The client has waited since began.
func (l *Login) try(began time.Time) (Response, error) {
	a := &l.current
	if l.Takeover != nil {
		return l.takeOver(began)
	}
	if l.Translated == nil || a.lease.Translation() == balancer.Untranslated {
		return l.logIn(l.Connect, l.Level, began)
	}
	r, err := l.logIn(l.Translated, mqtt.Level5, began)
	if !l.needsOriginal(r, err) {
		if r.Translated = err == nil; r.Translated && r.ReasonCode == 0 {
			a.lease.SetTranslation(balancer.Translated)
		}
		return r, err
	}
	if err == nil {
		l.logOut(r)
	}
	*a = attempt{lease: a.lease, client: a.client}
	// The endpoint is remembered only if that was the cause, and not this client.
	if r, err = l.logIn(l.Connect, l.Level, began); err == nil && r.ReasonCode == 0 {
		a.lease.SetTranslation(balancer.Untranslated)
	}
	return r, err
}

// needsOriginal reports whether the result of a translated login shows that the client might fare better with its own CONNECT.
func (l *Login) needsOriginal(r Response, err error) bool {
	switch {
	case err != nil: // Some brokers close the connection for a version that they do not know. EMQX does so when it is full.
		return errors.Is(err, errClosed) && l.current.lease.Translation() != balancer.Translated
	case r.ReasonCode != 0:
		return translate.ReturnCode(r.ReasonCode) == 1
	}
	connect, _ := mqtt.SplitConnect(l.Translated)
	return r.HasServerKeepAlive && r.ServerKeepAlive != connect.KeepAlive // The client could not be told.
}

// logOut ends a login so that no will is published. It discards a new session, or the next login would be told that its session is present.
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
		io.Copy(io.Discard, a.conn) // Otherwise the next login could take this connection over.
	}
}
