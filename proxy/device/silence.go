package device

import (
	"fmt"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
)

const (
	minRepeats   = 3                       // So many connections in a row must end after the same silence.
	minSilence   = 1500 * time.Millisecond // No idle timeout is shorter.
	minTolerance = 500 * time.Millisecond  // Silences are the same if they differ by this, or by a tenth.
)

// LostAfter returns the client's silence if an idle timeout in front of mqedge could have caused the end, and otherwise 0.
//
// A load balancer closes or resets an idle connection. A NAT only forgets it, so the next ping does not arrive, and the broker ends the
// connection when the device connects again or its keepalive expires.
func (e *End) LostAfter() time.Duration {
	d := e.Disconnect
	hasOtherCause := d.Sender != mqtt.Nobody && d.Code != mqtt.SessionTakenOver && d.Code != mqtt.KeepAliveTimeout
	if hasOtherCause {
		return 0
	}
	pingIsMissing := e.KeepAlive > 0 && e.Silence >= time.Duration(e.KeepAlive)*time.Second
	if e.By == mqtt.Client || e.Reason == reason.KeepAlive || e.By == mqtt.Broker && pingIsMissing {
		return e.Silence
	}
	return 0
}

// SameSilence returns the silence after which a device keeps losing its connection, or 0. It takes [End.LostAfter] of its connections, the
// latest first. Those with the same silence must be the latest ones, and the majority.
func SameSilence(lostAfter []time.Duration) time.Duration {
	repeats := 0
	for _, silence := range lostAfter {
		differs := (silence - lostAfter[0]).Abs() > max(minTolerance, silence/10)
		if differs || silence < minSilence {
			break
		}
		repeats++
	}
	if repeats < minRepeats || 2*repeats <= len(lostAfter) {
		return 0
	}
	return lostAfter[0].Round(time.Second)
}

// ExplainSilence explains a result of [SameSilence] other than 0.
func ExplainSilence(silence time.Duration) string {
	return fmt.Sprintf("The latest connections all ended after about %s of silence. Unless the device goes to sleep, a NAT or a load balancer "+
		"in front probably drops idle connections: set the listener's tcp.keepalive or the device's keepalive below that idle timeout.", silence)
}
