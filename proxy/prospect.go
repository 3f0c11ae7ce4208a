package proxy

import (
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/served"
	"github.com/mqedge/mqedge/proxy/takeover"
	"github.com/mqedge/mqedge/proxy/translate"
)

// Prospect implements [served.Conn]. It foresees [translate.Settings.Prepare] from what a connection knows anyway.
func (c *conn) Prospect() (p served.Prospect) {
	c.mu.Lock()
	defer c.mu.Unlock()
	connect, obstacle := &c.client.connect, c.obstacle()
	switch takeover.ReasonNamed(obstacle) {
	case takeover.CleanSession, takeover.CleanSessionWithWill, takeover.WillWithoutDelay, takeover.Version31:
	default:
		if p.Transient = obstacle == "" && connect.expiry == 0 && livemove.TranslatorOf(relay.FollowerOf(c.pair)) == nil; !p.Transient {
			return p
		}
	}
	var keys translate.Settings
	if route := c.liveRoute(); route != nil {
		keys = route.LiveMove
	}
	_, webSocket := c.client.protocol().framing.(webSocketFraming)
	clean := connect.flags&cleanStart != 0
	switch {
	case !canSplit(c.listener.relay, &c.client):
	case connect.level == mqtt.Level5:
		if keys.Grace == 0 {
			p.Remedy = served.Grace
		}
	case webSocket:
	case clean && !keys.Translate:
		p.Remedy = served.Translate
	case !clean && (!keys.Translate || keys.SessionExpiry == 0):
		p.Remedy = served.SessionExpiry
	}
	return p
}
