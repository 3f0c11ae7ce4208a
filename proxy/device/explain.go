package device

import (
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/refused"
)

// explain describes for an operator why the connection has ended, and suggests a remedy. Each result is empty unless the evidence is clear.
func (e *End) explain() (what, remedy string) {
	switch {
	case e.Moved:
		return "mqedge moved the client to another node, and it stayed connected", ""
	case e.By == mqtt.Broker && e.Disconnect.Sender == mqtt.Broker:
		x := refused.ExplainDisconnect("the broker", e.Disconnect.Code)
		return x.What, x.Remedy
	case e.By == mqtt.Client && e.Disconnect.Sender == mqtt.Client:
		return "the client left with '" + e.Disconnect.Name() + "'", ""
	case e.Reason == reason.KeepAlive:
		return "the client missed its keepalive", refused.RemedyKeepAlive
	case e.By == mqtt.Broker && e.MQTT3:
		return "the node closed the connection, and MQTT 3 cannot carry a reason",
			"see EMQX's log and mqedge events: the cause may be another device with the same client id, an ACL, a kick, a crash or a stop"
	case e.By == mqtt.Broker:
		return "the node gave no reason", "see mqedge events for a crash or a stop, and otherwise EMQX's log"
	}
	return explainOwnClose(e.Reason)
}

// explainOwnClose explains the reasons for which mqedge closes a connection.
func explainOwnClose(why string) (what, remedy string) {
	switch why {
	case reason.EndpointDrained:
		return "its node was drained", ""
	case reason.Rebalanced:
		return "its node had too many connections", ""
	case reason.Rerouted:
		return "the share of its route was changed", ""
	case reason.Kicked:
		return "an operator kicked the client in mqedge", ""
	case reason.EndpointDown:
		return "its node failed the health check", "see mqedge events"
	case reason.OutsideCluster:
		return "its node failed the delivery check", "see mqedge events"
	case reason.Revoked:
		return "its certificate was revoked", "give the client a new certificate"
	}
	return "", ""
}
