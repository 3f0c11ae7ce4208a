package reconnect

import (
	"strings"
	"testing"
	"time"
)

func TestAKnownCauseReplacesTheGuess(t *testing.T) {
	for want, c := range map[string]Connection{
		"tcp.keepalive":    {LostAfter: 10 * time.Second},
		"Packet too large": {ByBroker: true, BrokerCode: 0x95},
	} {
		var tracker Tracker
		c.End = time.Now()
		for range 2 * Threshold {
			c.Start, c.End = c.End, c.End.Add(10*time.Second)
			tracker.Ended("emqx", "dev-7", c)
		}
		if got := tracker.Report("", c.End).Clients; len(got) != 1 || !strings.Contains(got[0].Explanation, want) {
			t.Errorf("got %+v, want an explanation with %q", got, want)
		}
	}
}

func TestAnOverlapIsNoTakeoverIfTheBrokerGivesAnotherReason(t *testing.T) {
	var connections []Connection
	for i := range int64(Threshold) {
		connections = append(connections, Connection{Start: time.Unix(i, 0), End: time.Unix(i+2, 0), ByBroker: true, BrokerCode: 0x95})
	}
	if got := patternOf(connections); got != ClosedByBroker {
		t.Errorf("got the pattern %s, want %s", got, ClosedByBroker)
	}
}
