package probe

import (
	"context"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// KeepsNoSessions reports whether an endpoint accepts the same client twice, and has no session for it the second time. It is false after any
// failure. The session that it asks for expires within seconds.
func (m MQTT) KeepsNoSessions(ctx context.Context, addr string) bool {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	connect := mqtt.Connect{Level: mqtt.Level5, KeepAlive: keepAlive, SessionExpiry: keepAlive, ClientID: m.clientID(addr), Username: m.Username}
	packet, err := mqtt.AppendConnect(nil, connect, m.Password)
	if err != nil {
		return false
	}
	var answer connack
	m.Level, m.SkipPing = mqtt.Level5, true
	for range 2 {
		if _, err := m.exchange(ctx, addr, packet, &answer); err != nil || !answer.accepted() { // A refused password is no error.
			return false
		}
	}
	return !answer.present
}

// SurvivesTakeover reports whether a session with this expiry, in seconds, passes from an open connection to a second one, which may be to
// another address. The context must have a deadline.
func (l Login) SurvivesTakeover(ctx context.Context, from, to string, expiry uint32) (bool, error) {
	l.sessionExpiry = expiry
	first, err := l.Open(ctx, from)
	if err != nil {
		return false, err
	}
	defer first.Close()
	l.resume = true
	second, err := l.Open(ctx, to)
	if err != nil {
		return false, err
	}
	defer second.Close()
	return second.sessionPresent, nil
}

// ErrNoSharing is the response of a broker that does not support shared subscriptions for a session. An ACL refuses with another code.
const ErrNoSharing = subscriptionRefused(0x9e)

// TrySubscription subscribes in a new session with this expiry, in seconds, and disconnects. The context must have a deadline.
func (l Login) TrySubscription(ctx context.Context, addr, filter string, expiry uint32) error {
	l.sessionExpiry, l.Topics = expiry, []string{filter}
	client, err := l.Open(ctx, addr)
	if err == nil {
		client.Close()
	}
	return err
}
