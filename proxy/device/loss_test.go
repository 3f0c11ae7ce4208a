package device

import (
	"strings"
	"testing"
	"time"

	"github.com/mqedge/mqedge/proxy/mqtt"
	"github.com/mqedge/mqedge/proxy/reason"
	"github.com/mqedge/mqedge/proxy/relay"
)

func TestTheDiagnosisOfRepeatedLossesFollowsTheEvidence(t *testing.T) {
	const idle, missed, busy = "of silence", "lose power", "cannot keep up"
	lost, receiving := End{By: mqtt.Client}, End{By: mqtt.Client, Receiving: true}
	expired := Labels{Reason: reason.KeepAlive}
	sent := func(by mqtt.Sender, code byte) End {
		return End{By: by, Disconnect: mqtt.Disconnect{Sender: by, Code: code}}
	}
	for name, tt := range map[string]struct {
		end     End
		seconds []int
		want    string
	}{
		"a load balancer closes":         {lost, []int{5, 60, 61, 60}, idle},
		"a NAT drops the ping":           {sent(mqtt.Broker, mqtt.SessionTakenOver), []int{305, 310, 306}, missed},
		"power cuts with MQTT 5":         {sent(mqtt.Broker, mqtt.KeepAliveTimeout), []int{450, 450, 450}, missed},
		"power cuts with MQTT 3":         {End{Labels: expired, By: mqtt.Broker}, []int{450, 600, 520}, missed},
		"mqedge ends the keepalive":      {End{Labels: expired, Receiving: true}, []int{600, 600, 600}, missed},
		"a slow subscriber":              {receiving, []int{300, 300, 300}, busy},
		"a crashing subscriber":          {receiving, []int{4, 90, 31}, busy},
		"one request per connection":     {receiving, []int{1, 1, 1}, ""},
		"a subscriber's node crashes":    {End{By: mqtt.Broker, Receiving: true}, []int{60, 60, 60}, ""},
		"two devices share an id":        {sent(mqtt.Broker, mqtt.SessionTakenOver), []int{10, 10, 10}, ""},
		"only twice":                     {lost, []int{60, 60}, ""},
		"three of many by chance":        {lost, []int{5, 20, 140, 60, 60, 60}, ""},
		"a bad network":                  {lost, []int{60, 20, 140, 60}, ""},
		"it has stopped":                 {lost, []int{60, 60, 60, 7}, ""},
		"one connection per message":     {lost, []int{0, 0, 0}, ""},
		"goodbyes":                       {sent(mqtt.Client, 0), []int{2, 2, 2}, ""},
		"the broker gives another cause": {sent(mqtt.Broker, mqtt.NotAuthorized), []int{310, 310, 310}, ""},
		"drains":                         {End{}, []int{60, 60, 60}, ""},
	} {
		h, end := new(History), tt.end
		for i, seconds := range tt.seconds {
			end.Time, end.KeepAlive, end.Silence = at(i), 300, time.Duration(seconds)*time.Second
			h.Add("dev", end)
		}
		got := h.Report("dev", nil, at(0)).Diagnosis
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: diagnosis = %q, want %q", name, got, tt.want)
		}
		if got != "" && !strings.Contains(got, "NAT") {
			t.Errorf("%s: diagnosis = %q, want a NAT as a possibility", name, got)
		}
	}
}

func TestEqualSilencesAreNotIdleIfOneConnectionWasReceiving(t *testing.T) {
	idle, busy := Loss{Silence: time.Minute}, Loss{Silence: time.Minute, Receiving: true}
	if got, _ := RepeatedLoss([]Loss{idle, busy, idle}); got != busy {
		t.Errorf("repeated loss = %+v, want %+v", got, busy)
	}
}

func TestOnlyRecentDataThatIsNoResponseCountsAsReceiving(t *testing.T) {
	for name, tt := range map[string]struct {
		client, upstream time.Duration
		want             bool
	}{
		"data waits":                  {time.Minute, 0, true},
		"a message every few seconds": {time.Minute, 3 * time.Second, true},
		"a response to the last ping": {3 * time.Second, 2900 * time.Millisecond, false},
		"a timeout after a message":   {4 * time.Minute, time.Minute, false},
	} {
		if got := WasReceiving(relay.Result{ClientSilence: tt.client, UpstreamSilence: tt.upstream}); got != tt.want {
			t.Errorf("%s: receiving = %v, want %v", name, got, tt.want)
		}
	}
}
