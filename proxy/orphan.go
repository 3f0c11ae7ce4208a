package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/relay"
)

// maxStallWithoutKeepAlive leaves a device the time to pass a tunnel, or to write firmware to its flash.
const maxStallWithoutKeepAlive = 3 * time.Minute

// isOrphaned reports whether the endpoint has given an MQTT client up. For a stalled client that has to be inferred, because the endpoint's
// close waits behind the bytes that the client does not take. c.mu is held.
func (c *conn) isOrphaned() bool {
	if relay.EndedByUpstream(c.pair) {
		return true
	}
	stall := relay.ClientStall(c.pair)
	return stall > 0 && stall >= c.maxStall() // A connection that is being set up has no stall, and no keepalive yet.
}

// maxStall returns how long a stalled MQTT client may hold up a drain. c.mu is held.
func (c *conn) maxStall() time.Duration {
	if c.client.keepAlive == 0 {
		return maxStallWithoutKeepAlive
	}
	return keepAlives(c.client.keepAlive, max(c.listener.settings.Load().KeepAliveMultiplier, brokerMultiplier))
}
