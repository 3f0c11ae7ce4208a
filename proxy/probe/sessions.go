package probe

import (
	"context"

	"github.com/mqedge/mqedge/proxy/mqtt"
)

// This file has one-off tests of how a broker treats sessions. They are not health checks.

// KeepsNoSessions reports whether a broker lacks persistent sessions. It logs in twice with the same client id, and returns true if the
// second CONNACK has no Session Present. It returns false after any failure.
func (m MQTT) KeepsNoSessions(ctx context.Context, addr string) bool {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	const expirySeconds = 10
	connect := mqtt.Connect{
		Level: mqtt.Level5, KeepAlive: keepAlive, SessionExpiry: expirySeconds, ClientID: m.clientID(addr), Username: m.Username,
	}
	packet, err := mqtt.AppendConnect(nil, connect, m.Password)
	if err != nil {
		return false
	}
	var response connack
	m.Level, m.SkipPing = mqtt.Level5, true
	for range 2 {
		if _, err := m.exchange(ctx, addr, packet, &response); err != nil || !response.accepted() { // A refused password leaves err nil.
			return false
		}
	}
	return !response.sessionPresent
}

// SurvivesTakeover logs in at from, and then with the same client id at to, and reports whether the second login finds the session. expiry
// is the session expiry in seconds. The context must have a deadline.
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

// ErrNoSharing is the error of [Login.TrySubscription] if the broker does not support shared subscriptions with the given session expiry.
// A refusal by an ACL has another SUBACK code.
const ErrNoSharing = subscriptionRefused(0x9e)

// TrySubscription logs in, subscribes to filter and disconnects. expiry is the session expiry in seconds. The context must have a deadline.
func (l Login) TrySubscription(ctx context.Context, addr, filter string, expiry uint32) error {
	l.sessionExpiry, l.Topics = expiry, []string{filter}
	client, err := l.Open(ctx, addr)
	if err == nil {
		client.Close()
	}
	return err
}
