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
	var answer connack
	m.Level, m.SkipPing = mqtt.Level5, true
	for i := 0; i < 2 && err == nil; i++ {
		_, err = m.exchange(ctx, addr, packet, &answer)
	}
	return err == nil && !answer.present
}
