package proxy

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
)

// recordEnd counts and remembers how the connection of an accepted MQTT client has ended. For other connections it returns the zero value.
func (c *conn) recordEnd(res relay.Result, why string) device.End {
	if !c.client.protocol().mqtt() || c.client.connackCode != 0 {
		return device.End{}
	}
	end := c.describeEnd(why)
	end.Silence, end.By = res.ClientSilence, device.ClosedFirst(res.Reason)
	end.Receiving, end.MQTT3 = device.WasReceiving(res), c.brokerSpokeMQTT3()
	if packets := c.followedPackets(); packets != nil {
		end.Disconnect = packets.Disconnect()
	}
	if end.Disconnect.Sender != mqtt.Nobody {
		c.listener.disconnects.add(end.Disconnect)
	}
	if frames := c.followedFrames(); end.By == mqtt.Client && frames != nil && frames.ClosedByServer() {
		end.By = mqtt.Broker // MQTT 3 has no DISCONNECT from the broker, so its close frame is the only evidence.
	}
	if end.By != mqtt.Nobody { // After a DISCONNECT both sides close, and either may be faster.
		end.By = cmp.Or(end.Disconnect.Sender, end.By)
	}
	c.listener.settings.Load().Devices.Add(c.client.connect.chosenID(), end)
	return end
}

// brokerSpokeMQTT3 reports whether a connection that has ended was that of an MQTT 3 client which mqedge did not translate.
func (c *conn) brokerSpokeMQTT3() bool {
	return c.client.connect.level < mqtt.Level5 && livemove.RewritersOf(c.followerAtEnd()).Translator == nil
}

// recordMove remembers that the client is leaving its endpoint in a live move.
func (c *conn) recordMove(why string) {
	end := c.describeEnd(why)
	end.Moved = true
	c.listener.settings.Load().Devices.Add(c.client.connect.chosenID(), end)
}

// describeEnd returns what an end and a live move have in common.
func (c *conn) describeEnd(why string) device.End {
	now, lease := time.Now(), c.endpoint.lease
	return device.End{
		Labels: device.Labels{
			Listener: c.listener.name, Upstream: lease.Upstream(), Endpoint: lease.Addr(), Node: cmp.Or(lease.Node(), lease.Name()), Reason: why,
		},
		Time: now, Lasted: now.Sub(c.since()), Address: c.client.from().Addr(), KeepAlive: c.client.keepAlive,
	}
}
