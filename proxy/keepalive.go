package proxy

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// brokerMultiplier is after how many keep alives a broker closes a silent client (MQTT-3.1.2-22).
const brokerMultiplier = 1.5

// silenceTolerance allows for the resolution of the relay's clock, and for a broker that starts its timer before it sends CONNACK.
const silenceTolerance = 300 * time.Millisecond

// keepAliveTimeout returns how long a client with that keep alive, in seconds, may be silent. EMQX can lengthen the keep alive of a
// connected client without sending a packet, so by default this is only a last resort.
func (s *Settings) keepAliveTimeout(keepAlive uint16) time.Duration {
	if s.KeepAliveMultiplier != 0 {
		return keepAlives(keepAlive, s.KeepAliveMultiplier)
	}
	return max(keepAlives(keepAlive, brokerMultiplier), s.IdleTimeout)
}

// missedKeepAlive reports whether mqedge or the broker has closed the connection because its client was silent for too long.
func (c *conn) missedKeepAlive(res relay.Result) bool {
	if c.keepAlive == 0 {
		return false
	}
	multiplier := min(cmp.Or(c.listener.settings.Load().KeepAliveMultiplier, brokerMultiplier), brokerMultiplier)
	return res.Reason == relay.IdleTimeout ||
		res.Reason == relay.UpstreamClosed && res.ClientSilence+silenceTolerance >= keepAlives(c.keepAlive, multiplier)
}

func keepAlives(seconds uint16, n float64) time.Duration {
	return time.Duration(float64(seconds) * n * float64(time.Second))
}
