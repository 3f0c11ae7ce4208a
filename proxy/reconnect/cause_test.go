package reconnect

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
	"github.com/mqedge/mqedge/proxy/device"
)

func TestAKnownCauseReplacesTheGuess(t *testing.T) {
	for want, c := range map[string]Connection{
		"10s of silence":   {Loss: device.Loss{Silence: 10 * time.Second}},
		"lose power":       {Loss: device.Loss{Silence: 10 * time.Second, MissedKeepAlive: true}},
		"cannot keep up":   {Loss: device.Loss{Silence: 10 * time.Second, Receiving: true}},
		"Packet too large": {ByBroker: true, BrokerCode: 0x95},
	} {
		var tracker Tracker
		c.End = time.Now()
		for range 2 * Threshold {
			c.Start, c.End = c.End, c.End.Add(10*time.Second)
			tracker.Ended("emqx", "dev-7", c)
		}
		got := tracker.Report("", c.End).Clients
		if len(got) != 1 || !strings.Contains(got[0].Explanation, want) {
			t.Fatalf("got %+v, want an explanation with %q", got, want)
		}
		if wasIdle := want == "10s of silence"; (got[0].SameSilence > 0) != wasIdle {
			t.Errorf("%s: same silence = %v, want one only for idle connections", want, got[0].SameSilence)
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

func TestTheSilenceOfAConnectionIsHandedOverAsLostAfter(t *testing.T) {
	var c Connection
	must.Succeed(t, json.Unmarshal([]byte(`{"lost_after": 60000000000}`), &c))
	if want := (device.Loss{Silence: time.Minute}); c.Loss != want {
		t.Errorf("loss = %+v, want %+v", c.Loss, want)
	}
}

func TestTheHistoryGetsAVerdictOnlyForTheTakeoversThatItShows(t *testing.T) {
	now := time.Now()
	for name, tt := range map[string]struct {
		pattern   Pattern
		endedBy   string
		ended     time.Time
		own, want string
	}{
		"two addresses":            {SharedID, "broker", now, "", "verdict"},
		"one address":              {Takeover, "broker", now, "", ""},
		"a node in a crash loop":   {ClosedByBroker, "broker", now, "", ""},
		"later crashes":            {SharedID, "broker", now.Add(time.Minute), "", ""},
		"the client closes by now": {SharedID, "client", now, "", ""},
		"missed keepalives by now": {SharedID, "broker", now, "own", "own"},
	} {
		history := device.Report{Diagnosis: tt.own, Events: []device.Event{{Kind: device.Refused}, {Kind: device.Ended, EndedBy: tt.endedBy, Time: tt.ended}}}
		Report{Clients: []Client{{Pattern: tt.pattern, Time: now, Explanation: "verdict"}}}.Diagnose(&history)
		if history.Diagnosis != tt.want {
			t.Errorf("%s: diagnosis = %q, want %q", name, history.Diagnosis, tt.want)
		}
	}
}
