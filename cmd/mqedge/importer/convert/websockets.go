package convert

import (
	"slices"

	"github.com/mqedge/mqedge/configs"
)

// KeepWebSockets makes each route with protocol http keep the WebSockets that offer MQTT, as nginx and HAProxy do. Otherwise they would go on
// to a later route to a broker, which the original does not let them reach.
func KeepWebSockets(l *configs.Listener) {
	brokerFollows := false
	for i, r := range slices.Backward(l.Routes) {
		brokerFollows = brokerFollows || r.Protocol == "mqtt_ws" && !r.Refuse
		if brokerFollows && r.Protocol == "http" {
			r.Protocol, r.Refuse = "mqtt_ws", true
			r.Upstream, r.Redirect, r.StripPath, r.AddPath, r.RequestHeaders = "", "", false, "", nil
			l.Routes = slices.Insert(slices.Clone(l.Routes), i+1, r)
		}
	}
}
