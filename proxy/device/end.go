package device

import (
	"net/netip"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/relay"
)

// End describes how an accepted client has left a node: its connection has ended, or mqedge has moved it to another node.
type End struct {
	Labels
	Time       time.Time
	Lasted     time.Duration // The age of the connection.
	Silence    time.Duration // How long the client had sent nothing.
	Address    netip.Addr
	KeepAlive  uint16      // The keepalive in force, in seconds.
	By         mqtt.Sender // The side that has ended the connection. [mqtt.Nobody] means mqedge.
	Disconnect mqtt.Disconnect
	Moved      bool // The client has stayed connected, and is on another node now.
	Receiving  bool // Data was flowing to the client; see [WasReceiving].
	MQTT3      bool // The connection to the broker used MQTT 3, so the broker could not send DISCONNECT.
}

// Labels are the strings of an [End]. Clients do not choose them, so there are few combinations, and the [History] interns them.
type Labels struct {
	Listener string `json:"listener"`
	Upstream string `json:"upstream"`
	Endpoint string `json:"endpoint"`
	Node     string `json:"node"`   // The endpoint's node, or else its name, or empty.
	Reason   string `json:"reason"` // As in the access log.
}

// ClosedFirst returns the side that has closed or reset a connection which ended for this reason.
func ClosedFirst(why relay.Reason) mqtt.Sender {
	switch why {
	case relay.ClientClosed, relay.ClientReset:
		return mqtt.Client
	case relay.UpstreamClosed, relay.UpstreamReset:
		return mqtt.Broker
	}
	return mqtt.Nobody
}
