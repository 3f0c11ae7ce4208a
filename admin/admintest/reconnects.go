package admintest

import (
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/proxy/reconnect"
)

// Fight adds devices at these addresses that have disconnected each other every two seconds, for two minutes until the given time.
func (s *Scene) Fight(clientID string, until time.Time, addresses ...string) {
	const connections, every = 60, 2 * time.Second
	for i := range connections {
		end := until.Add(time.Duration(i+1-connections) * every)
		s.Reconnects.Ended("emqx", clientID, reconnect.Connection{
			Origin: reconnect.Origin{
				Address: netip.MustParseAddr(addresses[i%len(addresses)]), Listener: "mqtts", Username: "sensor", Version: "5", KeepAlive: 60,
			},
			Start: end.Add(-every - 5*time.Millisecond), End: end, ByBroker: true,
		})
	}
}

func (s source) Reconnects(clientID string) reconnect.Report {
	return s.Scene.Reconnects.Report(clientID, time.Now())
}

func (s source) Reconnecting() int { return s.Scene.Reconnects.Active(time.Now()) }
