package logins

import (
	"testing"
	"time"
)

func TestWhichFailingClientsAreTakenForDevices(t *testing.T) {
	const recently, longAgo = persistentWithin - time.Second, persistentWithin
	for name, test := range map[string]struct {
		clients, attempts int
		over, silent      time.Duration // The time between the first and the latest attempt, and since the latest.
		doubt             Doubt
		wasServed         bool
		connected         int // The fleet had 100 connections.
		want              int
	}{
		"a device that was served":        {clients: 1, attempts: 1, silent: longAgo, wasServed: true, want: 1},
		"a stranger that keeps trying":    {clients: 1, attempts: 3, over: time.Minute, silent: recently, want: 1},
		"a stranger that gave up":         {clients: 1, attempts: 3, over: time.Minute, silent: longAgo},
		"a stranger that tried twice":     {clients: 1, attempts: 2, over: time.Minute},
		"a stranger with one burst":       {clients: 1, attempts: 50, over: persistentFor - time.Second},
		"scanners that keep trying":       {clients: minPersistent, attempts: 3, over: time.Minute, doubt: MayBeScanner, want: minPersistent},
		"scanners that gave up":           {clients: minPersistent, attempts: 3, over: time.Minute, silent: longAgo, doubt: MayBeScanner},
		"a few scanners that keep trying": {clients: minPersistent - 1, attempts: 3, over: time.Minute, doubt: MayBeScanner},
		"a crowd":                         {clients: minCrowd, attempts: 1, want: minCrowd},
		"less than a crowd":               {clients: minCrowd - 1, attempts: 1},
		"a former crowd":                  {clients: minCrowd, attempts: 1, silent: crowdWindow},
		"a crowd beside the fleet":        {clients: minCrowd, attempts: 1, connected: 100},
		"thousands beside the fleet":      {clients: maxAlarmThreshold, attempts: 1, connected: 100, want: maxAlarmThreshold},
		"a short exchange of a lost one":  {clients: 1, attempts: 1, doubt: MayBeComplete, wasServed: true, want: 1},
		"a short exchange without a loss": {clients: 1, attempts: 1, doubt: MayBeComplete, wasServed: true, connected: 100},
	} {
		var all failingClients
		for i := range test.clients {
			all = append(all, &Failing{
				Client: device(1 + i), Failure: &Failure{Doubt: test.doubt},
				Since: noon.Add(-test.over), Latest: noon, Attempts: test.attempts, WasServed: test.wasServed,
			})
		}
		h := History{Connected: test.connected, Fleet: [2]Fleet{{Peak: 100}}}
		if got := len(h.likelyDevices(all, noon.Add(test.silent))); got != test.want {
			t.Errorf("%s: %d are taken for devices, want %d", name, got, test.want)
		}
	}
}
