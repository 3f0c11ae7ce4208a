package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// A client is stalled if data waits for it, but it neither reads nor sends. If its endpoint (broker) then closes the connection, mqedge may
// never notice, because the FIN is stuck behind that data. So mqedge assumes such a close once a client has been stalled for too long.

// maxStallWithoutKeepAlive is maxStall for a client with keepalive 0. It lets a device drive through a tunnel, or write firmware to flash.
const maxStallWithoutKeepAlive = 3 * time.Minute

// isOrphaned reports whether the endpoint has closed an MQTT connection, or the client has been stalled for maxStall. c.mu is held.
func (c *conn) isOrphaned() bool {
	if relay.EndedByUpstream(c.pair) {
		return true
	}
	stall := relay.ClientStall(c.pair)
	return stall > 0 && stall >= c.maxStall() // The first test skips connections in setup, whose keepalive is not known yet.
}

// maxStall returns how long an MQTT client may be stalled before it counts as dead. c.mu is held.
func (c *conn) maxStall() time.Duration {
	if c.client.keepAlive == 0 {
		return maxStallWithoutKeepAlive
	}
	return scaledKeepAlive(c.client.keepAlive, max(c.listener.settings.Load().KeepAliveMultiplier, brokerMultiplier))
}
