package device

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

const (
	minRepeats   = 3                       // The number of connections in a row that must be lost in the same way.
	minSilence   = 1500 * time.Millisecond // A shorter silence is no loss, because no idle timeout is that short.
	minTolerance = 500 * time.Millisecond  // Two silences count as equal if they differ by at most this, or by a tenth.
	maxFlowPause = 10 * time.Second        // After a longer pause, data is not flowing any more.
)

// Loss describes a lost connection: one that ended after the client had sent nothing for a while. The zero value stands for any other
// end. Its JSON is part of the handover state.
type Loss struct {
	Silence         time.Duration `json:"lost_after,omitempty"`
	MissedKeepAlive bool          `json:"missed_keepalive,omitempty"`
	Receiving       bool          `json:"receiving,omitempty"` // Data was flowing to the client, or waiting for it.
}

// WasReceiving reports whether data was flowing to the client, or waiting for it, when a connection ended. The endpoint must have sent
// something well after the client's last packet. A mere response to that packet does not count, because an idle connection has that too.
func WasReceiving(res relay.Result) bool {
	return res.UpstreamSilence < min(res.ClientSilence/2, maxFlowPause)
}

// Loss returns how the connection was lost, or the zero value if it has ended in another way.
func (e *End) Loss() Loss {
	d := e.Disconnect
	disconnectExplainsEnd := d.Sender != mqtt.Nobody && d.Code != mqtt.SessionTakenOver && d.Code != mqtt.KeepAliveTimeout
	// If the device reconnects before the broker's keepalive timeout, the broker reports a takeover instead. So check the silence too.
	pingIsOverdue := e.KeepAlive > 0 && e.Silence >= time.Duration(e.KeepAlive)*time.Second
	brokerClosedSilentClient := e.By == mqtt.Broker && (pingIsOverdue || d.Code == mqtt.KeepAliveTimeout)
	switch {
	case disconnectExplainsEnd:
		return Loss{}
	case e.Reason == reason.KeepAlive || brokerClosedSilentClient:
		// Ignore e.Receiving, because the broker's own DISCONNECT counts as data flowing to the client.
		return Loss{Silence: e.Silence, MissedKeepAlive: true}
	case e.By == mqtt.Client && e.Silence >= minSilence:
		return Loss{Silence: e.Silence, Receiving: e.Receiving}
	}
	return Loss{}
}

// RepeatedLoss reports whether a device keeps losing its connection in the same way, and returns a summary of those losses. losses has one
// entry for each connection, the latest first. found is true if it begins with a run of at least minRepeats similar losses, and that run is
// more than half of the list. A flag is set in the summary if any loss of the run has it.
func RepeatedLoss(losses []Loss) (repeated Loss, found bool) {
	repeats := 0
	for _, l := range losses {
		if !l.resembles(losses[0]) {
			break
		}
		repeats++
		repeated.MissedKeepAlive = repeated.MissedKeepAlive || l.MissedKeepAlive
		repeated.Receiving = repeated.Receiving || l.Receiving
	}
	if repeats < minRepeats || 2*repeats <= len(losses) {
		return Loss{}, false
	}
	repeated.Silence = losses[0].Silence.Round(time.Second)
	return repeated, true
}

// WasIdle reports whether the connection was lost while no data was flowing, and not because of a missed keepalive.
func (l Loss) WasIdle() bool { return !l.MissedKeepAlive && !l.Receiving }

// Explain lists the possible causes for a result of [RepeatedLoss]. A NAT is always among them. It drops a connection silently, and the
// loss shows only later, as a missing ping or as a reset after a message.
func (l Loss) Explain() string {
	const remedyForNAT = "To rule that out, lower the listener's tcp.keepalive or the device's keepalive."
	switch {
	case l.MissedKeepAlive:
		return "The device keeps missing its keepalive. It may lose power or its network, hang, send no pings, or be a slow subscriber " +
			"that is stuck on its messages. A NAT or a load balancer that drops idle connections is one more possibility. " + remedyForNAT
	case l.Receiving:
		return "The latest connections ended while data was flowing to the device or waiting for it. It may be a slow subscriber that " +
			"cannot keep up, crash on a message, restart, or have a bad network. If its messages are rare, a NAT may also have " +
			"dropped the connection between two of them."
	}
	return fmt.Sprintf("The latest connections all ended after about %s of silence. The device may go to sleep, or hang, crash or be too "+
		"slow at the same point each time. A NAT or a load balancer may also drop idle connections, and its timeout can be much shorter "+
		"than this silence. %s", l.Silence, remedyForNAT)
}

func (l Loss) resembles(other Loss) bool {
	haveCommonFlag := l.MissedKeepAlive && other.MissedKeepAlive || l.Receiving && other.Receiving
	sameSilence := l.Silence >= minSilence && (l.Silence-other.Silence).Abs() <= max(minTolerance, l.Silence/10)
	return haveCommonFlag || sameSilence
}
