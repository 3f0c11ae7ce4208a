package balancer_test

import (
	"testing"
	"time"

	"github.com/mqedge/mqedge/balancer"
)

func TestWithTrialsOnlyTheCallerRestoresAnEndpointThatRefused(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, asked *prober) {
		p.Configure(balancer.Options{MaxFails: 3, FailTimeout: failTimeout, Trials: true})
		l := takeAt(t, p, "B")
		l.Eject(errProbe)
		mustBeEjected(t, p, "B", true)

		asked.answer("B", errProbe)
		time.Sleep(failTimeout + time.Second)
		if _, due := p.TakeTrial(l.ID()); due {
			t.Fatal("a trial is due after a failed probe")
		}
		asked.answer("B", nil)
		for _, outcome := range []balancer.Outcome{balancer.Refused, balancer.Served} {
			time.Sleep(failTimeout)
			mustBeEjected(t, p, "B", true)
			trial, due := p.TakeTrial(l.ID())
			if _, again := p.TakeTrial(l.ID()); !due || again {
				t.Fatalf("a trial is due: %v, and a second one: %v", due, again)
			}
			trial.Done(outcome)
		}
		mustBeEjected(t, p, "B", false)
	})
}

func TestWithTrialsAProbeRestoresAnEndpointThatWasUnreachable(t *testing.T) {
	verified(t, func(t *testing.T, p *balancer.Pool, _ *prober) {
		p.Configure(balancer.Options{MaxFails: 3, FailTimeout: failTimeout, Trials: true})
		failAt(t, p, "B", 3, nil)
		mustBeEjected(t, p, "B", true)
		time.Sleep(failTimeout + time.Second)
		mustBeEjected(t, p, "B", false)
	})
}
