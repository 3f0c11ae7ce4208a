package proxy

import (
	"time"

	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/reconnect"
	"github.com/mqedge/mqedge/proxy/relay"
	"github.com/mqedge/mqedge/proxy/ws"
)

// trackReconnect tells [Settings].Reconnects that the connection of an accepted MQTT client has ended for this reason.
func (c *conn) trackReconnect(why string) {
	tracker := c.listener.settings.Load().Reconnects
	if tracker == nil || !c.protocol().mqtt || c.connackCode != 0 {
		return
	}
	var byBroker bool
	switch relay.Reason(why) {
	case relay.UpstreamClosed, relay.UpstreamReset:
		byBroker = true
	case relay.ClientClosed, relay.ClientReset, relay.IdleTimeout, reason.KeepAlive:
	default:
		return // mqedge has closed it, for example in a drain, which says nothing about the client.
	}
	// After a DISCONNECT both sides close, and either may be faster.
	if packets := c.followedPackets(); packets != nil && why != reason.KeepAlive {
		byBroker = packets.ServerLeft() || byBroker && !packets.ClientLeft()
	}
	connect := c.connect.unpack()
	tracker.Ended(c.lease.Upstream(), c.connect.chosenID(), reconnect.Connection{
		Origin: reconnect.Origin{
			Address: c.from().Addr().WithZone(""), Listener: c.listener.name, Username: connect.Username, CommonName: c.commonName(),
			Version: connect.Version(), KeepAlive: connect.KeepAlive,
		},
		Start: c.since(), End: time.Now(), ByBroker: byBroker,
	})
}

// followedPackets returns the follower of an MQTT connection that has ended, or nil if it is not available.
func (c *conn) followedPackets() *mqtt.Follower {
	if c.protocol().name == MQTT {
		return &c.packets
	}
	if !c.mu.TryLock() { // The connection may end while handOver still holds the lock.
		return nil
	}
	defer c.mu.Unlock()
	f, _ := livemove.Unwrap(relay.FollowerOf(c.pair))
	if frames, ok := f.(*ws.Follower); ok {
		return frames.Packets()
	}
	return nil
}
