package convert

import (
	"slices"

	"github.com/mqedge/mqedge/configs"
)

// KeepWebSockets stops WebSockets from bypassing an http route. nginx and HAProxy use the first matching rule. But if a WebSocket offers
// the subprotocol mqtt, mqedge skips routes with protocol http and looks for a later route to a broker.
//
// So each such http route is followed by a refusing mqtt_ws route with the same conditions. That refusal does not close the connection.
// It ends the search for a broker, so mqedge treats the request as HTTP, and the earlier http route serves it.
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
