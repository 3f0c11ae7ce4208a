package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// maxStallWithoutKeepAlive is long enough for a device to drive through a tunnel, or to write firmware to its flash.
const maxStallWithoutKeepAlive = 3 * time.Minute

// isOrphaned reports whether the endpoint has closed an MQTT connection, or must be assumed to have. c.mu is held.
//
// A client is stalled while data waits for it, and it neither reads nor sends. The endpoint's FIN is then stuck behind that data, so a
// stall of maxStall counts as a close.
func (c *conn) isOrphaned() bool {
	if relay.EndedByUpstream(c.pair) {
		return true
	}
	stall := relay.ClientStall(c.pair)
	return stall > 0 && stall >= c.maxStall() // A connection that is being set up has no stall, and no keepalive yet.
}

// maxStall returns how long an MQTT client may be stalled before it counts as dead, and no longer holds up a drain. c.mu is held.
func (c *conn) maxStall() time.Duration {
	if c.client.keepAlive == 0 {
		return maxStallWithoutKeepAlive
	}
	return keepAlives(c.client.keepAlive, max(c.listener.settings.Load().KeepAliveMultiplier, brokerMultiplier))
}
