package proxy

import (
	"cmp"
	"time"

	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/livemove"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
)

// addToDeviceHistory adds the end of an accepted MQTT client's connection to [Settings].Devices, and counts its DISCONNECT. It
// returns the entry. For any other connection, it does nothing and returns the zero value.
func (c *conn) addToDeviceHistory(res relay.Result, why string) device.End {
	if !c.client.protocol().mqtt() || !c.client.connackAccepted() {
		return device.End{}
	}
	end := c.describeEnd(why)
	end.Silence, end.By = res.ClientSilence, device.ClosedFirst(res.Reason)
	end.Receiving, end.MQTT3 = device.WasReceiving(res), c.brokerSpokeMQTT3()
	if packets := c.packetFollower(); packets != nil {
		end.Disconnect = packets.Disconnect()
	}
	if end.Disconnect.Sender != mqtt.Nobody {
		c.listener.disconnects.add(end.Disconnect)
	}
	if frames := c.frameFollower(); end.By == mqtt.Client && frames != nil && frames.ClosedByServer() {
		end.By = mqtt.Broker // An MQTT 3 broker sends no DISCONNECT, so only its WebSocket close frame shows that it closed first.
	}
	if end.By != mqtt.Nobody { // After a DISCONNECT either side may close first, so the sender of the DISCONNECT takes precedence.
		end.By = cmp.Or(end.Disconnect.Sender, end.By)
	}
	c.listener.settings.Load().Devices.Add(c.client.connect.chosenID(), end)
	return end
}

// brokerSpokeMQTT3 reports whether the client spoke MQTT 3, and mqedge did not translate it to MQTT 5. The connection must have ended.
func (c *conn) brokerSpokeMQTT3() bool {
	return c.client.connect.level < mqtt.Level5 && livemove.RewritersOf(c.followerAtEnd()).Translator == nil
}

// recordMove records in the device history that the client has moved to another endpoint without reconnecting. It must be called while
// c.endpoint is still the old endpoint.
func (c *conn) recordMove(why string) {
	end := c.describeEnd(why)
	end.Moved = true
	c.listener.settings.Load().Devices.Add(c.client.connect.chosenID(), end)
}

func (c *conn) describeEnd(why string) device.End {
	now, lease := time.Now(), c.endpoint.lease
	return device.End{
		Listener: c.listener.name, Upstream: lease.Upstream(), Endpoint: lease.Addr(), Node: cmp.Or(lease.Node(), lease.Name()), Reason: why,
		Time: now, Lasted: now.Sub(c.acceptedAt()), Address: c.client.realAddr().Addr(), KeepAlive: c.client.keepAlive,
	}
}
