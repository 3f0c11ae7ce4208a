package docker

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/mqedge/mqedge/internal/test/must"
)

const (
	notYet  = " its Docker health check has not succeeded yet"
	longAgo = "2020-01-01T00:00:00Z"
)

func startedAt(at string) func(map[string]any) {
	return func(state map[string]any) { state["StartedAt"] = at }
}

func TestOnlyContainersThatOutliveTheEngineKeepTheirEndpointsWhileStarting(t *testing.T) {
	f := newFake(t)
	f.has("kept", labels, health("healthy"))
	f.has("restarted", labels, health("healthy"))
	f.start()
	w := follow(t, f, time.Hour)
	w.sees("name-kept"+announced, "name-restarted"+announced)
	f.stop()
	f.has("kept", labels, health("starting"))
	f.has("new", labels, health("starting"), startedAt(longAgo)) // Age does not count for a container that the agent has watched.
	f.has("restarted", labels, health("starting"), startedAt(longAgo))
	f.start()
	w.sees("name-kept"+announced+notYet, "name-new:"+notYet, "name-restarted:"+notYet)
}

func TestTheNextAgentKnowsWhichContainersHaveBooted(t *testing.T) {
	f := newFake(t)
	f.has("a", labels, health("healthy"))
	f.start()
	first := follow(t, f, 50*time.Millisecond)
	first.sees("name-a" + announced)
	f.has("a", labels, health("starting"))
	f.has("b", labels, health("starting"), startedAt(longAgo))
	first.sees("name-a"+announced+notYet, "name-b:"+notYet)
	first.mu.Lock()
	last := first.last
	first.mu.Unlock()
	var handed []Container
	if err := json.Unmarshal(must.Value(json.Marshal(last))(t), &handed); err != nil {
		t.Fatal(err)
	}
	follow(t, f, time.Hour, handed...).sees("name-a"+announced+notYet, "name-b:"+notYet)

	withoutHandover := follow(t, f, time.Hour)
	withoutHandover.sees("name-a:"+notYet, "name-b"+announced+notYet)
}

func TestThePhaseOfAContainerThatNoAgentHasWatched(t *testing.T) {
	started := must.Value(time.Parse(time.RFC3339, longAgo))(t)
	logged := func(after time.Duration, code int) []healthResult {
		return []healthResult{{Start: started.Add(after).Format(time.RFC3339), ExitCode: code}}
	}
	for name, c := range map[string]struct {
		health           healthcheck
		age, startPeriod time.Duration
		want             Phase
	}{
		"no HEALTHCHECK":            {want: Booted},
		"just started":              {health: healthcheck{"starting", logged(time.Second, 1)}, want: Booting},
		"healthy in an earlier run": {health: healthcheck{"starting", logged(-time.Second, 0)}, want: Booting},
		"the Engine has restarted":  {health: healthcheck{"starting", logged(time.Second, 0)}, want: Booted},
		"young and unhealthy":       {health: healthcheck{"unhealthy", logged(time.Second, 1)}, age: time.Minute, want: Uncertain},
		"old and unhealthy":         {health: healthcheck{Status: "unhealthy"}, age: time.Hour, want: Booted},
		"in a long start period":    {health: healthcheck{Status: "starting"}, age: time.Hour, startPeriod: time.Hour, want: Booting},
	} {
		var d details
		d.State.Running, d.State.StartedAt, d.State.Health = true, longAgo, c.health
		d.Config.Healthcheck.StartPeriod = c.startPeriod
		if got := d.phase("", started.Add(c.age)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyAnUncertainContainerIsAssumedToHaveBootedInTheEnd(t *testing.T) {
	started := must.Value(time.Parse(time.RFC3339, longAgo))(t)
	var d details
	d.State.Running, d.State.StartedAt, d.State.Health.Status = true, longAgo, "starting"
	for _, c := range []struct {
		known Phase
		age   time.Duration
		want  Phase
	}{{Uncertain, time.Minute, Uncertain}, {Uncertain, time.Hour, Booted}, {Booting, time.Hour, Booting}} {
		if got := d.phase(c.known, started.Add(c.age)); got != c.want {
			t.Errorf("%s after %v: %s, want %s", c.known, c.age, got, c.want)
		}
	}
}
