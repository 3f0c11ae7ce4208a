package convert

import (
	"slices"

	"github.com/mqedge/mqedge/configs"
)

// KeepWebSockets keeps WebSockets that offer MQTT on a matching http route, which they would skip for a later route to a broker. nginx and
// HAProxy stop at the first matching rule, so they never let such a client reach that broker.
//
// It inserts a refusing mqtt_ws route with the same conditions after the http route. That refuses the WebSocket only as MQTT: without
// a route to a broker, mqedge treats it as HTTP, and the http route serves it.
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
