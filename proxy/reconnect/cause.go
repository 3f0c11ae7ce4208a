package reconnect

import (
	"slices"

	"github.com/mqedge/mqedge/proxy/device"
	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/refused"
)

// Diagnose sets history.Diagnosis, if it is empty and r shows that several devices share the client id. Such devices keep taking over each
// other's session. Package device cannot detect that itself, because in MQTT 3 the broker closes the connection without a reason.
func (r Report) Diagnose(history *device.Report) {
	for _, c := range r.Clients {
		if c.Pattern == SharedID && history.Diagnosis == "" && c.explainsMostEnds(history.Events) {
			history.Diagnosis = c.Explanation
		}
	}
}

// explainsMostEnds reports whether most of the ended connections in events look like takeovers: the broker ended them, no later than
// the last end that c records (c.Time). Newer connections may have ended for other reasons, because c stays listed for the [Retention].
func (c *Client) explainsMostEnds(events []device.Event) bool {
	var ends, possibleTakeovers int
	for _, e := range events {
		if e.Kind != device.Ended {
			continue
		}
		ends++
		if e.EndedBy == mqtt.Broker.String() && !e.Time.After(c.Time) {
			possibleTakeovers++
		}
	}
	return 2*possibleTakeovers > ends
}

// explainCause replaces the general explanation of c's [Pattern] with a specific one, if most connections were lost in the same way, or
// were ended by the broker with the same reason code. connections must be sorted by their start.
func (c *Client) explainCause(connections []Connection) {
	if c.Pattern == SharedID {
		return
	}
	var losses []device.Loss
	codes := make(map[byte]int)
	for _, connection := range slices.Backward(connections) { // RepeatedLoss needs the latest first.
		losses = append(losses, connection.Loss)
		if connection.hasNonTakeoverCode() {
			codes[connection.BrokerCode]++
		}
	}
	if loss, found := device.RepeatedLoss(losses); found {
		c.Explanation = loss.Explain()
		if loss.WasIdle() {
			c.SameSilence = loss.Silence.Seconds() // The idle time after which they were lost.
		}
		return
	}
	for code, n := range codes {
		if 2*n > len(connections) {
			c.Explanation = refused.ExplainDisconnect("The broker", code).String() + "."
		}
	}
}

// hasNonTakeoverCode reports whether the broker's DISCONNECT gave a reason other than "Session taken over".
func (c *Connection) hasNonTakeoverCode() bool {
	return c.BrokerCode != 0 && c.BrokerCode != mqtt.SessionTakenOver
}
