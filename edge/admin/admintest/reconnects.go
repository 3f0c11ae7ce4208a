package admintest

import (
	"net/netip"
	"strconv"
	"time"

	"github.com/mqedge/mqedge/proxy/reconnect"
)

// Fight adds devices at these addresses that have disconnected each other every two seconds, for two minutes until the given time.
func (s *Scene) Fight(clientID string, until time.Time, addresses ...string) {
	const connections, every = 60, 2 * time.Second
	for i := range connections {
		end := until.Add(time.Duration(i+1-connections) * every)
		s.Reconnects.Ended("emqx", clientID, reconnect.Connection{
			Address: netip.MustParseAddr(addresses[i%len(addresses)]), Listener: "mqtts", Username: "sensor", Version: "5", KeepAlive: 60,
			Start: end.Add(-every - 5*time.Millisecond), End: end, ByBroker: true, Node: "node" + strconv.Itoa(1+i%2),
		})
	}
}

// LoopWithRandomIDs adds a device at this address that has connected with a new client id every second, for 100 s until the given time.
func (s *Scene) LoopWithRandomIDs(address string, until time.Time) {
	const connections = 100
	origin := reconnect.Origin{Address: netip.MustParseAddr(address), Listener: "mqtts", Username: "camera", Version: "5", KeepAlive: 60}
	for i := range connections {
		end := until.Add(time.Duration(i+1-connections) * time.Second)
		s.Reconnects.Ended("emqx", address+"-"+strconv.Itoa(i), reconnect.Connection{Origin: origin, Start: end.Add(-time.Second), End: end})
	}
}

func (s source) Reconnects(clientID string) reconnect.Report {
	return s.Scene.Reconnects.Report(clientID, time.Now())
}

func (s source) Reconnecting() int { return s.Scene.Reconnects.Active(time.Now()) }
