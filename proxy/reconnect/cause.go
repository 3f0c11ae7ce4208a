package reconnect

import (
	"slices"

	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/refused"
)

// explainCause replaces the general explanation of the pattern if the connections, which are sorted by their start, show a cause.
func (c *Client) explainCause(connections []Connection) {
	if c.Pattern == SharedID {
		return
	}
	var losses []device.Loss
	codes := make(map[byte]int)
	for _, connection := range slices.Backward(connections) {
		losses = append(losses, connection.Loss)
		if connection.rulesOutTakeover() {
			codes[connection.BrokerCode]++
		}
	}
	if loss, found := device.RepeatedLoss(losses); found {
		c.Explanation = loss.Explain()
		if loss.WasIdle() {
			c.SameSilence = loss.Silence.Seconds()
		}
		return
	}
	for code, n := range codes {
		if 2*n > len(connections) {
			c.Explanation = refused.ExplainDisconnect("The broker", code).String() + "."
		}
	}
}

// rulesOutTakeover reports whether the broker has given another reason than a newer connection.
func (c *Connection) rulesOutTakeover() bool {
	return c.BrokerCode != 0 && c.BrokerCode != mqtt.SessionTakenOver
}
