package balancer_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestAPoolIsFailingWhileNoEndpointIsKnownToWork(t *testing.T) {
	withBackup := endpoints(1, 1)
	withBackup[1].Backup = true
	for name, c := range map[string]struct {
		set     []balancer.Endpoint
		history string // A = that endpoint fails, a = it works
		drained []string
		want    bool
	}{
		"it is empty":                     {want: true},
		"nothing was tried":               {set: endpoints(1, 1)},
		"one of two failed":               {set: endpoints(1, 1), history: "AAAA"},
		"both failed":                     {set: endpoints(1, 1), history: "abAB", want: true},
		"one works again":                 {set: endpoints(1, 1), history: "ABb"},
		"the other one is drained":        {set: endpoints(1, 1), history: "A", drained: []string{"B"}, want: true},
		"only the backup works":           {set: withBackup, history: "Ab", want: true},
		"three of many failed in a row":   {set: endpoints(1, 1, 1, 1, 1), history: "dABC", want: true},
		"another worked between failures": {set: endpoints(1, 1, 1, 1, 1), history: "ABdC"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPool(balancer.Options{}, c.set)
			drain(p, c.drained...)
			for _, event := range c.history {
				time.Sleep(time.Millisecond)
				if event < 'a' {
					failAt(t, p, string(event), 1, errRefused)
					continue
				}
				l := takeAt(t, p, string(event-'a'+'A'))
				l.Established(time.Millisecond)
				l.Done(balancer.Served)
			}
			if got := p.Failing(); got != c.want {
				t.Errorf("%s: failing is %v", name, got)
			}
		})
	}
}
