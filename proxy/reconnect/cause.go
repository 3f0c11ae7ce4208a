package reconnect

import (
	"slices"
	"time"

	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/refused"
)

// explainCause replaces the general explanation of the pattern if the connections, which are sorted by their start, show a cause.
func (c *Client) explainCause(connections []Connection) {
	if c.Pattern == SharedID {
		return
	}
	var lostAfter []time.Duration
	codes := make(map[byte]int)
	for _, connection := range slices.Backward(connections) {
		lostAfter = append(lostAfter, connection.LostAfter)
		if connection.rulesOutTakeover() {
			codes[connection.BrokerCode]++
		}
	}
	if silence := device.SameSilence(lostAfter); silence > 0 {
		c.SameSilence, c.Explanation = silence.Seconds(), device.ExplainSilence(silence)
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
